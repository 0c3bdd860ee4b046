"""The commands for looking at a trace: `kubeproof report`, `show` and `export`.

`report` is `check` with an HTML page and, for the logs of a control plane, the timeline of the incident. `show` prints a Run,
kubeproof's trace file, as text, and `export` converts one for other viewers. The formatting is in report/.
"""

from __future__ import annotations

import json
from contextlib import ExitStack
from dataclasses import replace
from pathlib import Path
from typing import Any

import click
import msgspec

from kubeproof.conformance.cli.check import add_check_options, check_paths
from kubeproof.conformance.cli.command import Command, Option
from kubeproof.conformance.cli.options import OneOf, json_option
from kubeproof.conformance.cli.output import Report
from kubeproof.conformance.cli.table import print_text
from kubeproof.conformance.report.results import make_printable
from kubeproof.conformance.run.files import write_atomically


@click.command(cls=Command, manual="after-a-failover.md")
@click.option("--out", cls=Option, stands_for="--report", metavar="FILE")
@add_check_options
def report(out: str | None, report: Report, **options: Any) -> int:
    """Check traces and logs, and write an HTML report.

    Runs have a space-time diagram, and logs of a control plane a time axis with their leaders. The page needs no network, and
    works from a file. It is report.html, or the FILE of --report, with which every command with a verdict writes such a page.

    \b
    Examples:
      kubeproof report logs-of-the-failover/
      kubeproof report traces/*.ndjson --report traces.html
    """
    from kubeproof.conformance.report import require_extra, write_report
    from kubeproof.conformance.report.time_axis import complete_incident, format_incident_report

    require_extra("kubeproof report")
    page = click.get_current_context().params["page"]
    with ExitStack() as stack:
        if out or not page:
            page = out or "report.html"
            report = replace(report, files=(*report.files, (write_report, stack.enter_context(write_atomically(page)))))
        code = check_paths(format_incident_report, report=replace(report, complete=complete_incident), **options)
    click.echo(f"{page}: open it in a browser", err=report.as_json)
    return code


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
