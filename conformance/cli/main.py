"""The entry point of the `kubeproof` program: dispatches to a command, and turns every exception into an exit code.

Scripts rely on 1 meaning a violation, so neither a usage error, a closed pipe nor a crash may exit with Python's or click's
default codes. Each command has a module, which is imported when it is needed. Engines are imported only when
their command runs, so that `kubeproof --help` starts fast.
"""

import difflib
import errno
import io
import os
import sys
from collections import UserDict
from importlib import import_module
from itertools import chain
from typing import Any

import click
from click.shell_completion import CompletionItem

from kubeproof.conformance.cli.command import Group, shows_all
from kubeproof.conformance.cli.completion import register_shells
from kubeproof.conformance.cli.output import INTERNAL_ERROR
from kubeproof.conformance.cli.progress import open_command_progress
from kubeproof.conformance.cli.table import print_text
from kubeproof.conformance.report.headings import COLOURED
from kubeproof.conformance.report.lines import make_printable
from kubeproof.conformance.run.limits import LimitReached
from kubeproof.conformance.run.process.collector import postpone_collector
from kubeproof.conformance.run.process.internal_errors import report_internal_error
from kubeproof.conformance.run.results.machine import explain_exception, reject_long_names
from kubeproof.conformance.run.results.result import InvalidInput
from kubeproof.conformance.run.text.terminal import escape_standard_streams

INCOMPLETE = 2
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
    "The three jobs": {
        "verify": "Verify invariants in CI. Check that your manifests survive rollouts, drains and the loss of a node "
        "or a zone, or run all the checks that kubeproof.toml names.",
        "check": "Check traces and logs. Learn what happened in the audit logs, component logs or etcd logs of a "
        "cluster, or in the trace of a Raft library or a Jepsen test, and whether it was allowed.",
        "failover": "Explore failovers. Learn how long the API and your pods are down when a control-plane node, etcd or "
        "a zone fails, what a change of leader can do to your workloads, and whether your lease timers are "
        "safe.",
    },
    "More for your cluster and workloads": {
        "init": "Set up kubeproof in your repository. It finds your charts and manifests, and writes the "
        "configuration for `verify`.",
        "manifests": "Check manifests as `verify` does, with options. Choose the events, such as a drain, the nodes, the "
        "Helm values, the deployed version or an invariant of your own.",
        "schedule": "Predict where kube-scheduler places a pod, or explain why the pod stays Pending.",
        "record": "Record what a running cluster or etcd does, as a trace for `check`.",
        "replay": "Repeat a counterexample that kubeproof has saved, on its model or on real Kubernetes components.",
    },
    "Test your own components": {
        "operator": "Test your operator or controller with crashes, stale caches and changes of leader.",
        "conform": "Test whether a scheduler, controller manager, API server, etcd replacement, leader election library "
        "or running cluster behaves as Kubernetes requires.",
        "serve": "Serve a small test cluster without containers, for kubectl and other clients. It can inject faults.",
        "envtest": "Run the envtest suites of controller-runtime on kubeproof's API server.",
    },
    "Models and proofs": {
        "simulate": "Run a built-in cluster, etcd or Raft under random faults, and check what it does.",
        "explore": "Model-check a small system by trying every order of its steps. It can be a built-in scenario, a "
        "controller of Kubernetes against your design, your own model in Python, or your implementation of Raft.",
        "prove": "Prove the properties of a specification for clusters of any size.",
        "spec": "Print a specification in readable form.",
        "bugs": "Check that kubeproof finds each documented bug of Raft, etcd and Kubernetes.",
    },
    "Tools for Raft libraries": {
        "recorder": "Copy a recorder into your project, so that your Raft library writes a trace for `check`.",
        "compare": "Compare your implementation of Raft step by step with kubeproof's, which follows etcd's.",
        "adapters": "Install third-party implementations of Raft, for `explore` and `compare`.",
        "interaction": "Run the datadriven test files of etcd-io/raft on kubeproof's Raft.",
    },
    "Utilities": {
        "help": "Explain a command, any word or id in a result, or a page of the manual.",
        "show": "Print the events of a trace that kubeproof has saved.",
        "export": "Convert a saved trace for another viewer.",
        "doctor": "Test whether Helm, kustomize, git and ORAS work, and list the optional parts of kubeproof.",
    },
}
"""The commands with the first paragraphs of their help, so that listing them imports none."""
EPILOG = """\
Examples:
  kubeproof verify deploy/         Can a rollout or a drain take my app down?
  kubeproof check logs/            What happened during the incident?
  kubeproof failover cluster.yaml  How long is the API down after each failure?
  kubeproof failover app.yaml      What can a failover do to my workloads?
  kubeproof failover --lease 15s   Can these timers give me two leaders?

`kubeproof verify --shipped --quick` is the main job, which `make verify` runs.
It proves the formal model of the control plane, and checks the executable
reference against that model and against traces of the real components.

`kubeproof init --examples` writes files to try, and `kubeproof help start.md`
leads you through one. `kubeproof COMMAND --help` lists a command's options.

The exit code is 0 if everything holds, 1 for a violation, 2 if the result is
unknown, 3 for invalid input, and 4 for an internal error.
"""
MODULES = {"spec": "conformance.commands.prove.cli", "export": "conformance.cli.show"}
"""The other commands have a module of their name here, or else a folder in commands/."""


def main() -> None:
    """Entry point. Exit codes: 0 holds, 1 violated, 2 unknown, 3 invalid, 4 internal error."""
    register_shells()
    postpone_collector()
    with escape_standard_streams(trusted=COLOURED.values()):
        sys.exit(_run())


def _run() -> int | None:
    code: int | None
    try:
        with reject_long_names():
            code = cli.main(standalone_mode=False)
    except click.ClickException as error:
        usage = io.StringIO()
        error.show(usage)
        print_text(usage.getvalue().removesuffix("\n").split("\n"), sys.stderr)
        code = INVALID_USE
    except InvalidInput as error:
        print_text([f"Error: {make_printable(str(error))}"], sys.stderr)
        code = INVALID_USE
    except click.Abort, KeyboardInterrupt:
        code = INTERRUPTED
    except _ReaderGone:
        code = READER_GONE
    except Exception as error:
        if isinstance(error, OSError) and error.errno in WRITE_FAILURES:
            message = f"cannot write the results: {error}"
        elif fault := error if isinstance(error, LimitReached) else explain_exception(error):
            print_text([f"kubeproof: {make_printable(str(fault))}"], sys.stderr)
            return INCOMPLETE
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
        module = import_module(f"kubeproof.{_name_module(name)}")
        command: click.Command = getattr(module, "help_" if name == "help" else name)
        return command


def _name_module(command: str) -> str:
    if command in MODULES:
        return MODULES[command]
    if os.path.exists(os.path.join(os.path.dirname(__file__), f"{command}.py")):
        return f"conformance.cli.{command}"
    return f"conformance.commands.{command}.cli"


class _Commands(Group):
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
        for title, commands in GROUPS.items():
            with formatter.section(title):
                formatter.write_dl([(f"{name:{widest}}", summary) for name, summary in commands.items()])

    def format_options(self, ctx: click.Context, formatter: click.HelpFormatter) -> None:
        self.format_commands(ctx, formatter)
        if shows_all(ctx):
            click.Command.format_options(self, ctx, formatter)

    def format_epilog(self, ctx: click.Context, formatter: click.HelpFormatter) -> None:  # noqa: ARG002
        formatter.write_paragraph()
        formatter.write(EPILOG)

    def shell_complete(self, ctx: click.Context, incomplete: str) -> list[CompletionItem]:
        commands = [(name, text.partition(". ")[0]) for group in GROUPS.values() for name, text in group.items()]
        items = [CompletionItem(name, help=summary) for name, summary in commands if name.startswith(incomplete)]
        return items + click.Command.shell_complete(self, ctx, incomplete)

    def resolve_command(self, ctx: click.Context, args: list[str]) -> tuple[str | None, click.Command | None, list[str]]:
        is_known = args[0] in self.commands or os.path.isfile(args[0])
        if not is_known and (close := difflib.get_close_matches(args[0], self.commands, 1)):
            ctx.fail(f"No such command {args[0]!r}. Did you mean {close[0]}?")
        if not ctx.resilient_parsing:
            ctx.with_resource(open_command_progress(args[0]))
        return super().resolve_command(ctx, args)


@click.group(
    cls=_Commands,
    commands=_ImportedOnUse(dict.fromkeys(chain(*GROUPS.values()))),
    context_settings={"help_option_names": ["-h", "--help"], "max_content_width": 120},
)
@click.version_option(package_name="kubeproof")
def cli() -> None:
    """kubeproof finds what rollouts, crashes and changes of leader can do to your Kubernetes cluster.

    The three jobs work on your files, and need no running cluster.
    """
