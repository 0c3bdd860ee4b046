"""Lists every command, in the words of `--help`."""

from __future__ import annotations

import sys
from collections.abc import Iterator

import click

from kubeproof.conformance.cli.main import cli
from tools.manual.markdown import code, table


def tabulate_commands() -> str:
    """Return a row for each command."""
    rows = [(code(name), command.get_short_help_str(sys.maxsize)) for name, command in sorted(list_commands(cli))]
    return table(("command", "what it does"), rows)


def list_commands(group: click.Group, prefix: str = "") -> Iterator[tuple[str, click.Command]]:
    """Yield each command and subcommand with its whole name."""
    for name, command in group.commands.items():
        if isinstance(command, click.Group):
            yield from list_commands(command, f"{prefix}{name} ")
        elif not command.hidden:
            yield prefix + name, command
