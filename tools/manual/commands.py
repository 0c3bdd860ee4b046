"""Lists every command, in the words of `--help`."""

from collections import defaultdict
from collections.abc import Iterator

import click

from kubeproof.conformance.cli.command import is_common
from kubeproof.conformance.cli.main import cli
from kubeproof.conformance.cli.manual import COMMANDS, Entry
from tools.manual.markdown import code, table


def tabulate_commands() -> str:
    """Return a row for each command."""
    rows = [(code(name), summarize(command)) for name, command in sorted(list_commands(cli))]
    return table(("command", "what it does"), rows)


def summarize(command: click.Command) -> str:
    """Return the first paragraph of a command's help."""
    return " ".join(str(command.help).partition("\n\n")[0].split())


def tabulate_options() -> str:
    """Return a section for each command with its own options. docs/command-line.md has the common ones."""
    sections = []
    for name, command in sorted(list_commands(cli)):
        options = [each for each in command.params if isinstance(each, click.Option) and not is_common(each)]
        if rows := [(code(*option.opts, *option.secondary_opts), option.help) for option in options if option.help]:
            sections.append(f"## {name}\n\n{table(('option', 'what it does'), rows)}")
    return "\n".join(sections)


def list_option_entries() -> list[Entry]:
    """Return an entry for each meaning of each option, so that a search need not import the commands."""
    commands = defaultdict(list)
    for name, command in list_commands(cli):
        for option in command.params:
            if isinstance(option, click.Option) and option.help:
                commands[(*option.opts, *option.secondary_opts), option.help].append(name)
    return [
        Entry(COMMANDS, "", "option", [*flags], {"meaning": meaning, "commands": ", ".join(names)})
        for (flags, meaning), names in commands.items()
    ]


def list_commands(group: click.Group, prefix: str = "") -> Iterator[tuple[str, click.Command]]:
    """Yield each command and subcommand with its whole name."""
    for name, command in group.commands.items():
        if isinstance(command, click.Group):
            yield from list_commands(command, f"{prefix}{name} ")
        elif not command.hidden:
            yield prefix + name, command
