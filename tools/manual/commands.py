"""Describes every command and option, in the words of `--help`."""

from __future__ import annotations

import inspect
import textwrap
from collections.abc import Iterator

import click

from kubeproof.conformance.cli.command import is_common
from kubeproof.conformance.cli.main import cli
from tools.manual.markdown import code, table


def sections() -> str:
    """Return a section for each command."""
    return "\n".join(block for name, command in sorted(list_commands(cli)) for block in _section(name, command))


def list_commands(group: click.Group, prefix: str = "") -> Iterator[tuple[str, click.Command]]:
    """Yield each command and subcommand with its whole name."""
    for name, command in group.commands.items():
        if isinstance(command, click.Group):
            yield from list_commands(command, f"{prefix}{name} ")
        elif not command.hidden:
            yield prefix + name, command


def _section(name: str, command: click.Command) -> Iterator[str]:
    context = click.Context(command)
    yield f"## {name}\n"
    yield code(" ".join(["kubeproof", name, *filter(None, command.collect_usage_pieces(context))])) + "\n"
    yield from map(_paragraph, inspect.cleandoc(command.help or "").split("\n\n"))
    options = [option for option in command.params if isinstance(option, click.Option)]
    records = [option.get_help_record(context) for option in options if not is_common(option)]
    if rows := [(code(record[0]), record[1]) for record in records if record]:
        yield table(("option", "effect"), rows)
    if shared := [option.opts[0] for option in options if is_common(option)]:
        yield f"[Shared options](../command-line.md#shared-options): {code(*shared)}.\n"


def _paragraph(text: str) -> str:
    # click keeps the lines of a paragraph that begins with a backspace. Such paragraphs are examples under a heading.
    if text.startswith("\b\n"):
        _, heading, lines = text.split("\n", 2)
        return f"{heading}\n\n```text\n{textwrap.dedent(lines)}\n```\n"
    return " ".join(text.split()) + "\n"
