"""`kubeproof show`, which prints a Run as text, and `kubeproof export`, which converts one for other viewers."""

import json
from pathlib import Path

import click
import msgspec

from kubeproof.conformance.cli.command import Command, Option
from kubeproof.conformance.cli.options import OneOf, json_option
from kubeproof.conformance.cli.table import print_text
from kubeproof.conformance.report.lines import make_printable
from kubeproof.conformance.run.disk.files import write_atomically
from kubeproof.conformance.run.disk.output_kinds import EXPORT


@click.command(cls=Command, manual="run-format.md")
@click.argument("run", metavar="RUN")
@click.option("--line", type=click.IntRange(min=1), metavar="N", help="Of a long trace, print the part around this line.")
@json_option
def show(run: str, line: int | None, as_json: bool) -> int:
    """Print the events of a trace that kubeproof has saved.

    RUN is such a file, for example one that --out has written. Only what changes in each state is printed. With --json, each
    event is printed whole, with its line number and a sentence that describes it.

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
@click.option(
    "--out",
    cls=Option,
    writes=EXPORT,
    type=click.Path(dir_okay=False, path_type=Path),
    metavar="FILE",
    help="Default: standard output.",
)
def export(run: str, format_: str, out: Path | None) -> int:
    """Convert a saved trace for another viewer.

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
