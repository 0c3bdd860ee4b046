"""Describes every command and option, in the words of `--help`."""

from __future__ import annotations

import inspect
import textwrap
from collections.abc import Iterator

import click

from kubeproof.conformance.cli.main import cli
from tools.manual.markdown import code, table

SHARED = ("--json", "--junit", "--sarif", "--report", "--time-limit", "--memory-limit", "--require", "--ray")
"""command-line.md explains these options once, so the section of a command only names them."""


def sections() -> str:
    """Return a section for each command."""
    return "\n".join(block for name, command in sorted(_commands(cli)) for block in _section(name, command))


def _commands(group: click.Group, prefix: str = "") -> Iterator[tuple[str, click.Command]]:
    for name, command in group.commands.items():
        if isinstance(command, click.Group):
            yield from _commands(command, f"{prefix}{name} ")
        elif not command.hidden:
            yield prefix + name, command


def _section(name: str, command: click.Command) -> Iterator[str]:
    context = click.Context(command)
    yield f"## {name}\n"
    yield code(" ".join(["kubeproof", name, *filter(None, command.collect_usage_pieces(context))])) + "\n"
    yield from map(_paragraph, inspect.cleandoc(command.help or "").split("\n\n"))
    records = {each.opts[-1]: each.get_help_record(context) for each in command.params if isinstance(each, click.Option)}
    if rows := [(code(record[0]), record[1]) for flag, record in records.items() if record and flag not in SHARED]:
        yield table(("option", "effect"), rows)
    if shared := [flag for flag in SHARED if flag in records]:
        yield f"[Shared options](../command-line.md#shared-options): {code(*shared)}.\n"


def _paragraph(text: str) -> str:
    # click keeps the lines of a paragraph that begins with a backspace. Such paragraphs are examples under a heading.
    if text.startswith("\b\n"):
        _, heading, lines = text.split("\n", 2)
        return f"{heading}\n\n```text\n{textwrap.dedent(lines)}\n```\n"
    return " ".join(text.split()) + "\n"
