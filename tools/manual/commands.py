"""Lists every command, in the words of `--help`."""

from __future__ import annotations

from collections.abc import Iterator

import click

from kubeproof.conformance.cli.main import cli
from tools.manual.markdown import code, table


def tabulate_commands() -> str:
    """Return a row for each command."""
    rows = [(code(name), summarize(command)) for name, command in sorted(list_commands(cli))]
    return table(("command", "what it does"), rows)


def summarize(command: click.Command) -> str:
    """Return the first paragraph of a command's help."""
    return " ".join(str(command.help).partition("\n\n")[0].split())


def list_commands(group: click.Group, prefix: str = "") -> Iterator[tuple[str, click.Command]]:
    """Yield each command and subcommand with its whole name."""
    for name, command in group.commands.items():
        if isinstance(command, click.Group):
            yield from list_commands(command, f"{prefix}{name} ")
        elif not command.hidden:
            yield prefix + name, command
