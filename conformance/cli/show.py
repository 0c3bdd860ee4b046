"""The commands for looking at a trace: `kubeproof report`, `show` and `export`.

`report` is `check` with an HTML page and, for the logs of a control plane, the timeline of the incident. `show` prints a Run,
kubeproof's trace file, as text, and `export` converts one for other viewers. The formatting is in report/.
"""

from __future__ import annotations

import json
from contextlib import ExitStack
from dataclasses import replace
from functools import partial
from pathlib import Path
from typing import Any

import click
import msgspec

from kubeproof.conformance.cli.command import Command, Option
from kubeproof.conformance.cli.options import OneOf, json_option
from kubeproof.conformance.cli.output import Report
from kubeproof.conformance.cli.table import print_text
from kubeproof.conformance.commands.check.cli import add_check_options, check_paths
from kubeproof.conformance.commands.job import CheckInput
from kubeproof.conformance.report.results import make_printable
from kubeproof.conformance.run.files import write_atomically
from kubeproof.conformance.run.limits import Limits
from kubeproof.conformance.run.run import peek_header
from kubeproof.conformance.run.verdict import InvalidInput, Result, Verdict


@click.command(cls=Command, manual="after-a-failover.md")
@click.option("--out", cls=Option, stands_for="--report", metavar="FILE")
@add_check_options
def report(out: str | None, report: Report, **options: Any) -> int:
    """Check traces and logs, and write an HTML report.

    Every Run, also a counterexample, has a diagram, and logs of a control plane a time axis. The page needs no network, and
    works from a file. It is report.html, or the FILE of --report, with which every command with a verdict writes such a page.

    \b
    Examples:
      kubeproof report logs-of-the-failover/
      kubeproof report traces/*.ndjson --report traces.html
    """
    from kubeproof.conformance.commands.check.time_axis import complete_incident, format_incident_report
    from kubeproof.conformance.report import require_extra, write_report

    require_extra("kubeproof report")
    model = options["model"]
    if any(header and header.is_counterexample for header in map(peek_header, options["paths"])):
        options["extend"] = lambda check: partial(_check_or_replay, check, model)
        if model and ".py" in model:  # The file is that of the counterexamples, and has no model of a client history.
            options["model"] = None
    page = click.get_current_context().params["page"]
    with ExitStack() as stack:
        if out or not page:
            page = out or "report.html"
            report = replace(report, files=(*report.files, (write_report, stack.enter_context(write_atomically(page)))))
        code = check_paths(format_incident_report, report=replace(report, complete=complete_incident), **options)
    click.echo(f"{page}: open it in a browser", err=report.as_json)
    return code


def _check_or_replay(check: CheckInput, model: str | None, path: str, limits: Limits) -> Result:
    """Check a trace, or replay a counterexample."""
    from kubeproof.conformance.scenarios.counterexamples import check_counterexample, needs_model

    header = peek_header(path)
    if model and ".py" in model and not (header and needs_model(header)):
        raise InvalidInput(path, None, "expected only counterexamples of a custom model with this --model")
    if header is None or not header.is_counterexample:
        return check(path, limits)
    # Raft's counterexamples are also traces, but no trace shows a violation of liveness.
    if header.system == "raft" and (checked := check(path, limits)).verdict is not Verdict.HOLDS:
        return checked
    return check_counterexample(path, header, limits, model)


@click.command(cls=Command, manual="run-format.md")
@click.argument("run", metavar="RUN")
@click.option("--line", type=click.IntRange(min=1), metavar="N", help="Of a long Run, print the part around this line.")
@json_option
def show(run: str, line: int | None, as_json: bool) -> int:
    """Print a Run, an event a line.

    Of each state, only the changes are printed. With --json each event is whole, and has its line and its sentence.

    \b
    Example:
      kubeproof show counterexample.ndjson
    """
    from kubeproof.conformance.report.history import read_history
    from kubeproof.conformance.report.text import format_trace

    history = read_history(run, line, whole=as_json and line is None)
    if as_json:
        for number, event in zip(history.lines, history.events, strict=True):
            click.echo(json.dumps({"line": number, **msgspec.to_builtins(event), "sentence": history.sentence(event)}))
        return 0
    for each in format_trace(history):
        print_text([make_printable(each)])
    return 0


def _list_export_formats() -> list[str]:
    from kubeproof.conformance.report.exports import FORMATS

    return list(FORMATS)


@click.command(cls=Command, manual="run-format.md")
@click.argument("run", metavar="RUN")
@click.option(
    "--format", "format_", type=OneOf(_list_export_formats), required=True, help="Apalache's and Quint's traces, or ShiViz' logs."
)
@click.option("--out", type=click.Path(dir_okay=False, path_type=Path), metavar="FILE", help="Default: standard output.")
def export(run: str, format_: str, out: Path | None) -> int:
    """Write a Run in the format of another viewer.

    \b
    Example:
      kubeproof export counterexample.ndjson --format itf --out counterexample.itf.json
    """
    from kubeproof.conformance.report.exports import FORMATS
    from kubeproof.conformance.report.history import read_history

    lines = FORMATS[format_](read_history(run, whole=True))
    if out is None:
        for each in lines:
            click.echo(each)
        return 0
    with write_atomically(str(out)) as file:
        file.writelines(f"{each}\n".encode() for each in lines)
    return 0
