"""The options with which users inject their own faults, so that they are spelled and behave alike in each command."""

from collections.abc import Sequence

import click

from kubeproof.conformance.run.results.result import InvalidInput


def parse_commands(_context: click.Context, parameter: click.Parameter, texts: Sequence[str]) -> dict[str, str]:
    """Read the values of an option of the form NAME=COMMAND."""
    commands = {}
    for number, text in enumerate(texts, 1):
        name, _, command = text.partition("=")
        if not command or name in commands:  # The text is not quoted, since a command may contain a password.
            raise InvalidInput(parameter.opts[0], None, f"value {number}: expected NAME=COMMAND with a name of its own")
        commands[name] = command
    return commands


custom_fault_option = click.option(
    "--custom-fault",
    "custom_faults",
    multiple=True,
    metavar="NAME=COMMAND",
    callback=parse_commands,
    help="A shell command that starts a fault and ends it. Repeatable.",
)
rounds_option = click.option(
    "--rounds", type=click.IntRange(1), default=1, show_default=True, metavar="N", help="Repeat the run under each fault N times."
)
stress_option = click.option(
    "--stress",
    is_flag=True,
    help="Aim --custom-fault at defragmentations, forced commits and snapshots. This slows all clients of the store.",
)
