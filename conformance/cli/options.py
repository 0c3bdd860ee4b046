"""The click options that several commands share, so that they are spelled and behave alike everywhere.

`add_common_options` declares those of every command with a verdict: its output and its limits. Instead of all these values, the
command receives one Report (output.py). Result files are opened before the work starts, so that an unwritable path fails early.
"""

from __future__ import annotations

import json
import os
import re
from collections.abc import Callable, Iterable, Mapping, Sequence
from contextlib import ExitStack, suppress
from functools import partial, wraps
from pathlib import Path
from typing import TYPE_CHECKING, Any, BinaryIO

import click
from click.shell_completion import CompletionItem
from msgspec import Struct

from kubeproof.conformance.cli import manual
from kubeproof.conformance.cli.annotations import annotate
from kubeproof.conformance.cli.command import Option
from kubeproof.conformance.cli.completion import Complete, complete_setting, make_completer, make_id_completer
from kubeproof.conformance.cli.durations import Seconds
from kubeproof.conformance.cli.output import Report
from kubeproof.conformance.cli.sarif import write_sarif
from kubeproof.conformance.cli.table import print_table
from kubeproof.conformance.commands.execution import connect_to_ray
from kubeproof.conformance.commands.requirements import Requirements
from kubeproof.conformance.report import require_extra, write_report
from kubeproof.conformance.report.presenter import AnyPresenter
from kubeproof.conformance.run.disk.output_kinds import ACCEPTED, JUNIT, PAGE, SARIF
from kubeproof.conformance.run.settings.names import explain_unknown_value
from kubeproof.conformance.run.settings.releases import check_release
from kubeproof.impl.release import DEFAULT_RELEASE, SUPPORTED

if TYPE_CHECKING:
    from kubeproof.conformance.workers.cluster import Cluster

MEBIBYTES = {"K": 1 / 1024, "M": 1, "G": 1024, "T": 1024**2}
Decorator = Callable[[Callable[..., int]], Callable[..., int]]


class OneOf(click.ParamType[str]):
    """One of several names. They are computed only when needed, so that other commands start fast."""

    name = "name"

    def __init__(self, names: Callable[[], Iterable[str]]) -> None:
        self._names = names

    def get_metavar(self, param: click.Parameter, ctx: click.Context) -> str:  # noqa: ARG002
        return f"[{'|'.join(self._names())}]"

    def convert(self, value: str, param: click.Parameter | None, ctx: click.Context | None) -> str:
        if value not in self._names():
            self.fail(explain_unknown_value(value, self._names()), param, ctx)
        return value

    def shell_complete(self, ctx: click.Context, param: click.Parameter, incomplete: str) -> list[CompletionItem]:
        return make_completer(self._names)(ctx, param, incomplete)


class Mebibytes(click.ParamType[float]):
    """An amount of memory. As in Docker, 2G, 2GB and 2Gi all count in powers of 1024. A number without a unit counts MiB."""

    name = "size"

    def convert(self, value: str, param: click.Parameter | None, ctx: click.Context | None) -> float:
        parts = re.fullmatch(r"(.*)([KMGT])I?B?", value.upper())
        number, unit = parts.groups() if parts else (value, "M")
        with suppress(ValueError):
            if (size := float(number) * MEBIBYTES[unit]) >= 1:
                return size
        raise click.BadParameter(f"expected a size of at least 1Mi, such as 500Mi or 2Gi, got {value!r}", ctx, param)


_common_option = partial(click.option, cls=Option, is_common=True)
_file_option = partial(_common_option, type=click.Path(dir_okay=False), metavar="FILE")
json_option = _common_option("--json", "as_json", is_flag=True, help="Print only JSON Lines: an object for each result or row.")
forbid_option = click.option(
    "--forbid",
    multiple=True,
    metavar="HAZARD",
    shell_complete=make_id_completer("hazard", manual.HAZARDS),
    help="Count this hazard as a violation. Repeatable.",
)


def _skip_annotation(*_presenters: AnyPresenter) -> None:
    """Outside of CI the results are all that is printed."""


def add_common_options(command: Callable[..., int]) -> Callable[..., int]:
    """Add the options of every command with a verdict. The command receives a Report."""

    @_common_option(
        "--time-limit", type=Seconds(), help="Extend undecided searches, but stop with `unknown` after this time, such as 5m."
    )
    @_common_option(
        "--memory-limit", type=Mebibytes(), help="Stop with `unknown` if a process exceeds this resident size, such as 2Gi."
    )
    @json_option
    @_file_option("--junit", writes=JUNIT, help="Also write the results to FILE, as JUnit XML.")
    @_file_option("--sarif", writes=SARIF, help="Also write what does not hold to FILE, as SARIF.")
    @_file_option("--report", "page", writes=PAGE, help="Also write the results to FILE, as an HTML page.")
    @_common_option("--verbose", "-v", is_flag=True, help="Print all findings and figures, and why properties were not checked.")
    @wraps(command)
    def reporting(
        as_json: bool,
        junit: str | None,
        sarif: str | None,
        page: str | None,
        verbose: bool,
        time_limit: float | None,
        memory_limit: float | None,
        required: tuple[str, ...] = (),
        **arguments: Any,
    ) -> int:
        from kubeproof.conformance.run.disk.files import write_atomically

        if page is not None:
            require_extra()
        with ExitStack() as stack:
            writers = ("--junit", junit, _write_junit), ("--sarif", sarif, write_sarif), ("--report", page, write_report)
            files = []
            for option, path, write in writers:
                if path is not None:
                    files.append((write, stack.enter_context(write_atomically(path, option))))
            annotator = annotate if os.environ.get("GITHUB_ACTIONS") == "true" else _skip_annotation
            report = Report(as_json, tuple(files), annotator, time_limit, memory_limit, Requirements(required), verbose=verbose)
            return command(report=report, **arguments)

    return reporting


def _write_junit(file: BinaryIO, presenters: Sequence[AnyPresenter]) -> None:
    from kubeproof.conformance.cli.junit import write_junit  # XML is slow to import.

    write_junit(file, presenters)


def add_engine_options(command: Callable[..., int]) -> Callable[..., int]:
    """Add the common options and `--require`, for a command whose results name their properties."""
    help_ = "The verdict is `unknown` unless this property was checked. Repeatable."
    require = _common_option(
        "--require", "required", multiple=True, metavar="PROPERTY", shell_complete=make_id_completer("property"), help=help_
    )
    return require(add_common_options(command))


def add_acceptance_options(command: Callable[..., int]) -> Callable[..., int]:
    """Add `--accepted` and `--update-accepted`."""
    accepted = click.option(
        "--accepted", cls=Option, writes=ACCEPTED, metavar="FILE", help="Fail only for differences that FILE does not list."
    )
    update = click.option("--update-accepted", is_flag=True, help="Afterwards, write this run's differences to that file.")
    return accepted(update(command))


def make_jobs_option(default: str = "one for each processor") -> Decorator:
    """Return `--jobs`, for a command whose work is parallel. Without it, the command receives None."""
    help_ = f"Do N parts of the work at a time. Default: {default}."
    return _common_option("--jobs", type=click.IntRange(1, 1024), metavar="N", help=help_)


def make_list_option(flag: str, help_: str, complete: Complete) -> Decorator:
    """Return an option such as `--faults`, whose names may be separated by commas or given one by one."""

    def split(_context: click.Context, _parameter: click.Parameter, texts: Sequence[str]) -> tuple[str, ...]:
        return tuple(name.strip() for text in texts for name in text.split(",") if name.strip())

    return click.option(flag, multiple=True, metavar="NAME,...", callback=split, shell_complete=complete, help=help_)


pairs_option = click.option("--pairs", is_flag=True, help="Also try pairs of faults.")


def print_listing(rows: Iterable[Mapping[str, str]], *, as_json: bool) -> None:
    """Print the rows of `--list` or `doctor`: as a table, or each as a JSON object."""
    if as_json:
        for row in rows:
            click.echo(json.dumps(row))
    else:
        print_table([*row.values()] for row in rows)


def fill_options[OptionsT: Struct](type_: type[OptionsT], values: Mapping[str, object]) -> OptionsT:
    """Return the options of a command from click's values, whose parameters are named like the fields."""
    return type_(**{name: [*value] if isinstance(value, tuple) else value for name, value in values.items() if value is not None})


def _connect_to_ray(context: click.Context, _parameter: click.Parameter, address: str | None) -> Cluster | None:
    if context.resilient_parsing:  # A press of Tab must not connect.
        return None
    return connect_to_ray(address)


def _parse_release(_context: click.Context, _parameter: click.Parameter, text: str | None) -> str | None:
    return check_release(text, "--release")


def make_release_option(default: str = DEFAULT_RELEASE) -> Decorator:
    """Return `--release`. Without it, the command receives None."""
    return click.option(
        "--release",
        metavar="VERSION",
        callback=_parse_release,
        shell_complete=make_completer(lambda: SUPPORTED),
        help=f"Your version of Kubernetes. The nearest of {SUPPORTED[0]} to {SUPPORTED[-1]} is modelled. Default: {default}.",
    )


release_option = make_release_option()
cluster_option = _common_option(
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
    help="Save the steps to each violation and hazard in DIR, for `replay`.",
)
set_option = click.option(
    "--set",
    "settings",
    multiple=True,
    metavar="KEY=VALUE",
    shell_complete=complete_setting,
    help="Change a size, bound or option. Repeatable.",
)
keep_steps_option = click.option(
    "--keep-steps", is_flag=True, help="Cache the steps of custom models until a Python file in their folder changes."
)
jobs_option = make_jobs_option()
