"""The entry point of the `kubeproof` program: dispatches to a command, and turns every exception into an exit code.

Scripts rely on 1 meaning a violation, so neither a usage error, a closed pipe nor a crash may exit with Python's or click's
default codes. Each command is in a module of this folder, which is imported when it is needed. Engines are imported only when
their command runs, so that `kubeproof --help` starts fast.
"""

from __future__ import annotations

import atexit
import difflib
import errno
import gc
import io
import os
import sys
from collections import UserDict
from importlib import import_module
from itertools import chain
from typing import Any

import click

from kubeproof.conformance.cli.command import point_to_manual
from kubeproof.conformance.cli.completion import register_shells
from kubeproof.conformance.cli.output import INTERNAL_ERROR
from kubeproof.conformance.cli.progress import open_command_progress
from kubeproof.conformance.cli.table import print_text
from kubeproof.conformance.report.results import COLOURED, make_printable
from kubeproof.conformance.run.collector import pause_collector
from kubeproof.conformance.run.internal_errors import report_internal_error
from kubeproof.conformance.run.terminal import escape_standard_streams
from kubeproof.conformance.run.verdict import InvalidInput

INVALID_USE = 3
INTERRUPTED = 130
READER_GONE = 141
"""The exit code that shells report after SIGPIPE. With 1 it would look like a violation."""
WRITE_FAILURES = (
    errno.ENOSPC,
    errno.EDQUOT,
    errno.EFBIG,
    errno.EIO,
    errno.EROFS,
    errno.EACCES,
    errno.EPERM,
    errno.EBADF,
    errno.EPIPE,
)
"""These errors come from the machine, such as a full disk, and are no bugs."""
GROUPS = {
    "Your system": (
        *("init", "verify", "failover", "manifests", "operator", "conform", "check", "report", "record", "schedule"),
        *("failover-time", "replay", "show", "doctor", "help"),
    ),
    "The reference": ("explore", "simulate", "prove", "bugs", "serve", "envtest"),
    "Advanced": ("spec", "export", "recorder", "compare", "adapters", "interaction"),
}
"""The commands, as `--help` lists them."""
MODULES = {"spec": "prove", "report": "show", "export": "show"}
"""The other commands have a module of their own name."""


def main() -> None:
    """Entry point. Exit codes: 0 holds, 1 violated, 2 unknown, 3 invalid, 4 internal error."""
    register_shells()
    if _is_only_describing(sys.argv[1:]):
        gc.disable()
        atexit.register(gc.freeze)  # Otherwise Python takes all modules apart before it exits.
    with escape_standard_streams(trusted=COLOURED.values()):
        sys.exit(_run())


def _is_only_describing(words: list[str]) -> bool:
    """Return whether the process only prints help or completions, and so makes no garbage worth collecting."""
    if "_KUBEPROOF_COMPLETE" in os.environ or words[:1] == ["help"]:
        return True
    return "--" not in words and ("--help" in words or "-h" in words)


def _run() -> int | None:
    code: int | None
    try:
        code = cli.main(standalone_mode=False)
    except click.ClickException as error:
        usage = io.StringIO()
        error.show(usage)
        print_text(usage.getvalue().removesuffix("\n").split("\n"), sys.stderr)
        code = INVALID_USE
    except InvalidInput as error:
        print_text([f"Error: {make_printable(str(error))}"], sys.stderr)
        code = INVALID_USE
    except (click.Abort, KeyboardInterrupt):
        code = INTERRUPTED
    except _ReaderGone:
        code = READER_GONE
    except Exception as error:
        if isinstance(error, OSError) and error.errno in WRITE_FAILURES:
            message = f"cannot write the results: {error}"
        else:
            message = report_internal_error(error)
        print_text([f"kubeproof: {make_printable(message)}"], sys.stderr)
        code = INTERNAL_ERROR
    return code


class _ReaderGone(Exception):
    """The reader of the output has closed it, as in `kubeproof check ... | head`."""


class _ImportedOnUse(UserDict[str, Any]):
    """The commands by their names. Looking one up imports its module."""

    def __getitem__(self, name: str) -> click.Command:
        if name not in self.data:
            raise KeyError(name)
        function = name.replace("-", "_")
        with pause_collector():
            module = import_module(f"{__package__}.{MODULES.get(name, function)}")
        command: click.Command = getattr(module, "help_" if name == "help" else function)
        return command


class _Commands(click.Group):
    """click's group, with sections in the help, suggestions for typos, and a quiet end on a closed pipe."""

    def invoke(self, ctx: click.Context) -> object:
        try:
            result = super().invoke(ctx)
            if sys.stdout is not None:
                sys.stdout.flush()
        except BrokenPipeError:
            # otherwise click would exit with 1, and Python would report an error when it flushes the output
            os.dup2(os.open(os.devnull, os.O_WRONLY), sys.stdout.fileno())
            raise _ReaderGone from None
        return result

    def format_commands(self, ctx: click.Context, formatter: click.HelpFormatter) -> None:  # noqa: ARG002
        widest = max(map(len, self.commands))
        for title, names in GROUPS.items():
            with formatter.section(title):
                formatter.write_dl([(f"{name:{widest}}", self.commands[name].get_short_help_str(sys.maxsize)) for name in names])

    def resolve_command(self, ctx: click.Context, args: list[str]) -> tuple[str | None, click.Command | None, list[str]]:
        if args[0] not in self.commands and (close := difflib.get_close_matches(args[0], self.commands, 1)):
            ctx.fail(f"No such command {args[0]!r}. Did you mean {close[0]}?")
        if not ctx.resilient_parsing:
            ctx.with_resource(open_command_progress(args[0]))
        return super().resolve_command(ctx, args)


@click.group(
    cls=_Commands,
    commands=_ImportedOnUse(dict.fromkeys(chain(*GROUPS.values()))),
    epilog=point_to_manual("README.md"),
    context_settings={"help_option_names": ["-h", "--help"], "max_content_width": 120},
)
@click.version_option(package_name="kubeproof")
def cli() -> None:
    """A model checker and conformance harness for Kubernetes: workloads, operators, control planes and Raft.

    \b
    Examples:
      helm template . | kubeproof manifests -      what can a rollout, a drain or a lost zone do to this chart?
      kubeproof operator plan.yaml -- ./manager    does this operator survive crashes, stale caches and failovers?
      kubeproof conform controller-manager         does this build of Kubernetes survive them?
      kubeproof report logs/                       what happened in this cluster?
      kubeproof check trace.ndjson                 does this trace follow Raft?
      kubeproof failover cluster.yaml              what does each failure do to this control plane, and for how long?
      kubeproof init && kubeproof verify           check this repository, also in CI
      kubeproof help explore                       the options of a command

    Exit codes: 0 holds, 1 violated, 2 unknown (a limit, or too little data), 3 invalid input, 4 internal error.
    """
