"""The click options that several commands share, so that they are spelled and behave alike everywhere.

Three decorators build on each other: `add_report_options` adds `--json` and the result files, `add_limit_options` also the
limits of time and memory, and `add_engine_options` also `--require`. Instead of all these values, the command receives one
Report (output.py). Result files are opened before the work starts, so that an unwritable path fails early.
"""

from __future__ import annotations

import os
import re
import tempfile
from collections.abc import Callable, Iterable, Sequence
from contextlib import ExitStack
from functools import wraps
from pathlib import Path
from typing import TYPE_CHECKING, Any, BinaryIO

import click
from click.shell_completion import CompletionItem

from kubeproof.conformance.cli.annotations import annotate
from kubeproof.conformance.cli.completion import make_completer
from kubeproof.conformance.cli.output import Report
from kubeproof.conformance.cli.sarif import write_sarif
from kubeproof.conformance.report import require_extra, write_report
from kubeproof.conformance.run.files import write_atomically
from kubeproof.conformance.run.releases import read_release
from kubeproof.conformance.run.verdict import InvalidInput, Result
from kubeproof.impl.release import SUPPORTED, Release

if TYPE_CHECKING:
    from kubeproof.conformance.workers.cluster import Cluster


class OneOf(click.ParamType):  # type: ignore[type-arg] # generic only since click 8.4
    """One of several names. They are computed only when needed, so that other commands start fast."""

    name = "name"

    def __init__(self, names: Callable[[], Iterable[str]]) -> None:
        self._names = names

    def get_metavar(self, param: click.Parameter, ctx: click.Context | None = None) -> str:  # noqa: ARG002
        return f"[{'|'.join(self._names())}]"

    def convert(self, value: str, param: click.Parameter | None, ctx: click.Context | None) -> str:
        if value not in self._names():
            self.fail(f"expected {' or '.join(self._names())}, got {value!r}", param, ctx)
        return value

    def shell_complete(self, ctx: click.Context, param: click.Parameter, incomplete: str) -> list[CompletionItem]:
        return make_completer(self._names)(ctx, param, incomplete)


_result_file = click.Path(dir_okay=False)


def _skip_annotation(*_results: Result) -> None:
    """Outside of CI the results are all that is printed."""


def add_report_options(command: Callable[..., int]) -> Callable[..., int]:
    """Add the options for reporting results. The command receives a Report."""

    @click.option("--json", "as_json", is_flag=True, help="JSON Lines on stdout, one result object for each input.")
    @click.option("--junit", type=_result_file, metavar="FILE", help="Also write the results to FILE, as JUnit XML.")
    @click.option("--sarif", type=_result_file, metavar="FILE", help="Also write what does not hold to FILE, as SARIF.")
    @click.option("--report", "page", type=_result_file, metavar="FILE", help="Also write the results to FILE, as an HTML page.")
    @click.option("--verbose", "-v", is_flag=True, help="Print everything: all findings, figures and unchecked properties.")
    @wraps(command)
    def reporting(
        as_json: bool,
        junit: str | None,
        sarif: str | None,
        page: str | None,
        verbose: bool,
        time_limit: float | None = None,
        memory_limit: float | None = None,
        required: tuple[str, ...] = (),
        **arguments: Any,
    ) -> int:
        if page is not None:
            require_extra()
        with ExitStack() as stack:
            writers = ("--junit", junit, _write_junit), ("--sarif", sarif, write_sarif), ("--report", page, write_report)
            files = []
            for option, path, write in writers:
                if path is not None:
                    files.append((write, stack.enter_context(write_atomically(path, option))))
            annotator = annotate if os.environ.get("GITHUB_ACTIONS") == "true" else _skip_annotation
            report = Report(as_json, tuple(files), annotator, time_limit, memory_limit, required, verbose=verbose)
            return command(report=report, **arguments)

    return reporting


def _write_junit(file: BinaryIO, results: Sequence[Result]) -> None:
    from kubeproof.conformance.cli.junit import write_junit  # It needs XML, and the wording of all engines.

    write_junit(file, results)


def add_engine_options(command: Callable[..., int]) -> Callable[..., int]:
    """Add the options of every engine that checks properties."""
    help_ = "The verdict is `unknown` unless this property was checked. Repeatable."
    return click.option("--require", "required", multiple=True, metavar="PROPERTY", help=help_)(add_limit_options(command))


def add_limit_options(command: Callable[..., int]) -> Callable[..., int]:
    """Add the options for limits, and those for reporting results."""
    command = add_report_options(command)
    for option in (
        click.option(
            "--memory-limit", type=click.FloatRange(min=1), metavar="MB", help="Stop with `unknown` above this resident size."
        ),
        click.option(
            "--time-limit", type=click.FloatRange(min=0), metavar="S", help="Stop with `unknown` after S seconds for an input."
        ),
    ):
        command = option(command)
    return command


def create_out_folder(folder: Path | None) -> None:
    """Create the folder of `--out`, if there is one."""
    if folder is not None:
        try:
            folder.mkdir(parents=True, exist_ok=True)
        except OSError as error:
            raise InvalidInput("--out", None, f"cannot create {folder}: {error.strerror}") from error


def keep_runs_in(folder: Path | None) -> None:
    """Create the folder of `--out`, if there is one, and make the engines write their Runs into new folders there."""
    create_out_folder(folder)
    if folder is not None:
        tempfile.tempdir = str(folder)


def parse_pattern(_context: click.Context, _parameter: click.Parameter, text: str | None) -> re.Pattern[str] | None:
    """Compile the regular expression of an option."""
    try:
        return None if text is None else re.compile(text)
    except re.error as error:
        raise click.BadParameter(f"expected a regular expression: {error}") from None


def _connect_to_ray(_context: click.Context, _parameter: click.Parameter, address: str | None) -> Cluster | None:
    if address is None:
        return None
    from kubeproof.conformance.workers.cluster import Cluster

    return Cluster(address)


def _parse_release(_context: click.Context, _parameter: click.Parameter, text: str | None) -> Release | None:
    return None if text is None else read_release(text, "--release")


release_option = click.option(
    "--release",
    metavar="VERSION",
    callback=_parse_release,
    shell_complete=make_completer(lambda: SUPPORTED),
    help=f"Let the reference behave as this Kubernetes: {SUPPORTED[0]} to {SUPPORTED[-1]}. Default: a mix of them.",
)
cluster_option = click.option(
    "--ray",
    "cluster",
    metavar="ADDRESS",
    callback=_connect_to_ray,
    help="Distribute the work over a ray cluster: HOST:PORT or `auto`.",
)
out_option = click.option(
    "--out",
    type=click.Path(file_okay=False, path_type=Path),
    metavar="DIR",
    help="Keep a Run of each violation and hazard in DIR.",
)
set_option = click.option(
    "--set", "settings", multiple=True, metavar="KEY=VALUE", help="Change a size, bound or option. Repeatable."
)
keep_steps_option = click.option(
    "--keep-steps", is_flag=True, help="Cache the steps of custom models until a Python file in their folder changes."
)
threads_option = click.option(
    "--threads",
    "--jobs",
    "threads",
    type=click.IntRange(1, 1024),
    metavar="N",
    help="Search with N threads. Default: one for each processor.",
)
