"""The class of all commands, which gives them the same help, and the same treatment of repeated options and wrong input.

The help has a command's own options first, then the common ones. Only `kubeproof help --all COMMAND` lists the options that
few users need.
"""

from __future__ import annotations

import re
import sys
from collections.abc import Iterable, Iterator, Sequence
from copy import copy
from os import PathLike
from typing import TYPE_CHECKING, Any

import click

from kubeproof.conformance.cli.table import print_text
from kubeproof.conformance.commands.options import InvalidOptions
from kubeproof.conformance.report.lines import make_printable
from kubeproof.conformance.run.disk.replacing import Input, Output, list_mentioned, require_replaceable
from kubeproof.conformance.run.results.result import InvalidInput, Result

if TYPE_CHECKING:
    from kubeproof.conformance.cli.wrong_files import Misfit
    from kubeproof.conformance.run.disk.output_kinds import OutputKind

EXPLAINED_FILES = "kubeproof.explained_files"
PATH_METAVARS = r"FILE|DIR|POD|DUMP|OLD|SPEC|BINARY|PROGRAM|NODE|COMMAND"
"""An option may name a file to read if its help calls the value one of these."""
SET_BY_WRAPPERS = ("--base", "--out")
WHOLE_HELP = object()
"""As the `obj` of click's context, it asks for the help that `help --all` prints."""


class Option(click.Option):
    """An option that all commands share if it `is_common`. If its value is a file to write, `writes` has the kind of that."""

    def __init__(self, *declarations: Any, is_common: bool = False, writes: OutputKind | None = None, **attributes: Any) -> None:
        super().__init__(*declarations, **attributes)
        self.is_common = is_common
        self.writes = writes


class Command(click.Command):
    """A command of kubeproof. `manual` is the page of docs/ that describes it."""

    reader_of_outputs: str | None = None
    """The parameter with a program that runs once the outputs are written, and so may name them."""

    def __init__(self, *arguments: Any, manual: str, **attributes: Any) -> None:
        super().__init__(*arguments, **attributes)
        self.manual = manual

    def parse_args(self, ctx: click.Context, args: list[str]) -> list[str]:
        """Parse the arguments. If one is a file of another command, name that command."""
        if not ctx.resilient_parsing:
            try:
                self._check_repetitions(ctx, args)
            except click.NoSuchOption as error:
                from kubeproof.conformance.cli.wrong_ids import explain_option

                if hints := [*explain_option(error.option_name)]:
                    message = "; ".join([error.message.removesuffix("."), *hints]) + "."
                    raise click.NoSuchOption(error.option_name, message, error.possibilities, ctx) from error
                raise
        ctx.allow_extra_args = True  # click's own error could not name the command that reads them.
        words = [*args]  # The parser consumes its list.
        try:
            surplus = super().parse_args(ctx, args)
        except click.BadParameter as error:
            parsed, surplus, _ = self.make_parser(ctx).parse_args(words)
            ctx.params = parsed | ctx.params  # click has stopped before it assigned the others.
            if not ctx.resilient_parsing and (hints := _list_hints(ctx, surplus)):
                ctx.fail("; ".join([error.format_message().removesuffix("."), *hints]))
            raise
        if surplus and not ctx.resilient_parsing:
            problem = f"Got unexpected extra argument ({make_printable(' '.join(surplus))})"
            ctx.fail("; ".join([problem, *_list_hints(ctx, surplus)]))
        return surplus

    def invoke(self, ctx: click.Context) -> Any:
        """Run the command. If it has rejected an input, name the commands that read its files."""
        require_replaceable(list_outputs(ctx), list_inputs(ctx))
        try:
            return super().invoke(ctx)
        except InvalidOptions as error:
            ctx.fail("; ".join([str(error), *_list_hints(ctx)]))
        except InvalidInput as error:
            if hints := _list_hints(ctx):
                where, line, problem = error.args
                raise InvalidInput(where, line, "; ".join([problem, *hints])) from error
            raise
        except click.UsageError as error:
            if hints := _list_hints(ctx):
                ctx.fail("; ".join([error.format_message(), *hints]))
            raise

    def _check_repetitions(self, ctx: click.Context, args: Sequence[str]) -> None:
        """Refuse a second name for an option that takes one, since the first would pass unchecked.

        A number, a switch or an output may be replaced, since wrappers such as action.yml put the user's options after their own.
        """
        has_verdict = any("--junit" in option.opts for option in self.params)
        for option, values in self._collect_values(ctx, args):
            if len(set(values)) == 1:
                continue
            flag = "/".join([option.opts[0], *option.secondary_opts])
            times = "twice" if len(values) == 2 else f"{len(values)} times"
            takes_name = isinstance(option.type, click.types.StringParamType | click.Choice)
            # The values are not repeated, since one may have a password.
            if has_verdict and takes_name and not is_common(option) and flag not in SET_BY_WRAPPERS:
                ctx.fail(f"{flag} is given {times}: expected one value, so run the command once for each")
            print_text([f"Warning: {flag} is given {times}, and only its last value counts"], sys.stderr)

    def _collect_values(self, ctx: click.Context, args: Sequence[str]) -> Iterator[tuple[click.Option, list[object]]]:
        """Yield each given option that takes one value with all its values, by parsing as if it were repeatable."""
        parser = self.make_parser(ctx)
        options = [copy(option) for option in self.params if isinstance(option, click.Option) and not option.multiple]
        for option in options:
            option.multiple = True
            option.add_to_parser(parser, ctx)
        values, _, given = parser.parse_args([*args])
        for option in options:
            if option in given:
                yield option, values[str(option.name)]

    def get_short_help_str(self, limit: int = 45) -> str:  # noqa: ARG002
        """Return the whole first sentence for the list of a group, which wraps it."""
        return super().get_short_help_str(sys.maxsize)

    def format_options(self, ctx: click.Context, formatter: click.HelpFormatter) -> None:
        """Write the own options and the common ones. The whole help also has the hidden ones."""
        own = []
        common = []
        for option in self.get_params(ctx):
            if isinstance(option, click.Option) and (record := option.get_help_record(ctx)):
                if is_common(option) or "--help" in option.opts:
                    common.append(record)
                else:
                    own.append(record)
        sections = {"Options": own, "Common options": common}
        if shows_all(ctx):
            sections["Further options"] = self.describe_hidden(ctx)
        for title, rows in sections.items():
            if rows:
                with formatter.section(title):
                    formatter.write_dl(rows)

    def describe_hidden(self, ctx: click.Context) -> list[tuple[str, str]]:
        """Return the spelling and the help of each rare option, which `--help` omits."""
        hidden = []
        for option in map(copy, self.params):
            if isinstance(option, click.Option) and option.hidden:
                option.hidden = False  # click has no record for a hidden option.
                hidden.append(option.get_help_record(ctx))
        return [*filter(None, hidden)]

    def format_epilog(self, ctx: click.Context, formatter: click.HelpFormatter) -> None:
        """Say where more is explained."""
        text = point_to_manual(self.manual)
        if not shows_all(ctx) and self.describe_hidden(ctx):
            name = ctx.command_path.removeprefix(f"{ctx.find_root().info_name} ")
            text += f"\nList the rare options, too:       kubeproof help --all {name}"
        formatter.write_paragraph()
        formatter.write_text(text)


class Group(click.Group):
    """Several commands. A file in the place of a command gets the command line that reads it."""

    def resolve_command(self, ctx: click.Context, args: list[str]) -> tuple[str | None, click.Command | None, list[str]]:
        if args[0] not in self.commands and not ctx.resilient_parsing and (hints := _list_hints(ctx, args[:1])):
            ctx.fail("; ".join(["expected a command", *hints]))
        return super().resolve_command(ctx, args)


def list_outputs(context: click.Context) -> list[Output]:
    """Return the files that the options of a command line write."""
    return [
        Output(option.opts[0], str(path), option.writes)
        for option in context.command.params
        if isinstance(option, Option) and option.writes and (path := context.params.get(str(option.name)))
    ]


def list_inputs(context: click.Context) -> Iterator[Input]:
    """Yield all that the arguments and the other options may name."""
    for parameter in context.command.params:
        is_argument = isinstance(parameter, click.Argument)
        is_output = parameter.opts[0] == "--out" or (isinstance(parameter, Option) and parameter.writes)
        if is_output or not (is_argument or re.search(PATH_METAVARS, parameter.metavar or "")):
            continue
        is_named = not (isinstance(context.command, Command) and parameter.name == context.command.reader_of_outputs)
        given = context.params.get(str(parameter.name))
        for value in given if isinstance(given, tuple) else [given]:
            if isinstance(value, str | PathLike):
                mentioned = list_mentioned(str(value), "" if is_argument else parameter.opts[0])
                yield from (each._replace(is_named=is_named) for each in mentioned)


def shows_all(context: click.Context) -> bool:
    """Return whether `help --all` has asked for this help."""
    return context.obj is WHOLE_HELP


def print_hints() -> None:
    """Name the commands that read those files of the running one which no result has explained."""
    context = click.get_current_context(silent=True)
    if context and (hints := _list_hints(context)):
        print_text(hints, sys.stderr)


def print_other_checks(required: Iterable[str], results: Sequence[Result]) -> None:
    """Name the commands that can check what the running one was asked for in vain."""
    from kubeproof.conformance.cli.wrong_ids import explain_unchecked

    if context := click.get_current_context(silent=True):
        print_text(map(make_printable, explain_unchecked(context, required, results)), sys.stderr)


def take_misfit(path: str) -> Misfit | None:
    """Return what a rejected file is, if the running command does not read that kind. No hint about that file follows then."""
    from kubeproof.conformance.cli.wrong_files import find_misfits

    context = click.get_current_context(silent=True)
    if context is None:
        return None
    context.meta.setdefault(EXPLAINED_FILES, set()).add(path)
    return next(find_misfits(context, lambda given: given == path), None)


def _list_hints(context: click.Context, surplus: Sequence[str] = ()) -> list[str]:
    from kubeproof.conformance.cli.wrong_files import find_misfits
    from kubeproof.conformance.cli.wrong_ids import explain_rejected

    explained = context.meta.get(EXPLAINED_FILES, ())
    misfits = find_misfits(context, lambda path: path not in explained, surplus)
    return [*map(make_printable, (*[misfit.format_hint() for misfit in misfits], *explain_rejected(context)))]


def is_common(option: click.Parameter) -> bool:
    """Return whether an option is one of those that docs/command-line.md describes for all commands."""
    return isinstance(option, Option) and option.is_common


def point_to_manual(page: str) -> str:
    """Return the last lines of a help text. The backspace keeps click from wrapping them."""
    return f"\b\nExplain a word or id of a result: kubeproof help WORD\nRead the manual:                  kubeproof help {page}"
