"""Writes a Diagnosis as Markdown for `kubeproof verify --summary`, which a pull request shows as the summary of its job."""

from collections.abc import Callable, Iterable, Sequence
from typing import BinaryIO

import click
from msgspec import structs

from kubeproof.conformance.report.diagnosis import Diagnosis
from kubeproof.conformance.report.headings import Heading
from kubeproof.conformance.report.lines import make_printable
from kubeproof.conformance.report.presenter import AnyPresenter
from kubeproof.conformance.report.screen import format_last_line, format_problem, format_screen
from kubeproof.conformance.report.together import has_failed

SUMMARY_BYTES_MAX = 1_000_000
"""GitHub drops a summary of more than 1 MiB."""


def write_summary(
    file: BinaryIO, presenters: Sequence[AnyPresenter], diagnose: Callable[[Sequence[AnyPresenter]], Diagnosis]
) -> None:
    """Write whether the job fails, the text of the terminal, and all warnings in a folded part."""
    diagnosis = diagnose(presenters)
    failed = has_failed(presenters)
    warnings = [problem for problem in diagnosis.problems if problem.heading is Heading.WARNING]
    others = tuple(problem for problem in diagnosis.problems if problem.heading is not Heading.WARNING)
    title = click.unstyle(format_last_line(Diagnosis(diagnosis.problems), has_failed=failed))
    text = f"### kubeproof {title}\n\n"
    text += _make_block(format_screen(structs.replace(diagnosis, problems=others, notes=()), has_failed=failed))
    if warnings:
        folded = "\n".join(_make_block(format_problem(warning)) for warning in warnings)
        text += f"\n<details><summary>Warnings: {len(warnings)}</summary>\n\n{folded}\n</details>\n"
    data = text.encode()
    if len(data) > SUMMARY_BYTES_MAX:
        data = data[:SUMMARY_BYTES_MAX].rpartition(b"\n")[0] + b"\n\nThe log of the job has the rest.\n"
    file.write(data)


def _make_block(lines: Iterable[str]) -> str:
    """In an indented block, no text of the input is markup."""
    return "".join(f"    {make_printable(click.unstyle(line))}\n" for line in lines)
