"""Names the command that has an option, a property, a hazard or a scenario which the running one lacks.

Each engine knows only its own ids, so it can merely list these. The glossary knows all. As in wrong_files.py, that is only a
hint for people: it never changes a verdict.
"""

from collections.abc import Iterable, Iterator, Sequence

import click

from kubeproof.conformance.cli import manual
from kubeproof.conformance.cli.manual import Entry
from kubeproof.conformance.run.results.gaps import GapKind
from kubeproof.conformance.run.results.result import Result
from kubeproof.conformance.run.settings.names import join_names
from kubeproof.conformance.run.settings.properties import list_property_ids, list_unchecked

SEARCH = "failover --search"
COMMAND_LINES = {
    "manifests": "manifests FILE",
    "failover": "failover FILE",
    SEARCH: "failover FILE --search",
    "failover --lease": "failover --lease DURATION",
    "check": "check LOG",
    "operator": "operator PLAN -- COMMAND",
    "simulate cluster": "simulate cluster",
    "conform elector": "conform elector -- COMMAND",
    "conform store": "conform store --endpoint URL",
}
"""How to run an engine, by its name in the glossary. Those that are nearest to a user's own files come first."""
SECTIONS = {
    "manifests": ("Manifests", "Wrong references in manifests"),
    "failover": ("Lasting faults of one process",),
    SEARCH: ("The search of failovers", "Failovers"),
    "check": ("Audit logs and watches", "Ordinary logs of components", "Client histories of etcd", "Traces of Raft"),
    "operator": ("Tests of an operator", "An operator that is cut off from its Lease"),
    "simulate cluster": ("Simulations of a cluster",),
    "conform elector": ("Tests of an elector", "Electors"),
    "conform store": ("conform store",),
}
"""The sections of the glossary that belong to one engine. The entries of the others name their engines."""
OPTIONS = {"--require": ("property",), "--forbid": ("hazard", "note")}
"""The kinds of id that each option takes."""
ARGUMENTS = {"scenario": "explore", "specification": "prove"}
"""The command that takes the name of something that ships, by its kind."""
SHOWN = 2


def explain_option(flag: str) -> Iterator[str]:
    """Yield the commands that have an option, if there are any."""
    options = [entry for entry in manual.read_entries(manual.COMMANDS, mentioning=flag) if flag in entry.ids]
    if commands := [f"`kubeproof {name}`" for entry in options for name in entry.cells["commands"].split(", ")]:
        yield f"{flag} is an option of {join_names(commands)}"


def explain_rejected(context: click.Context) -> Iterator[str]:
    """Yield the commands for those hazards and names on a rejected command line that belong to other ones."""
    command = _name_command(context)
    if not context.params.get("spec"):  # A design declares hazards of its own.
        for name in _list_values(context, "forbid"):
            yield from _offer_engines(name, context, "--forbid")
    if command in ARGUMENTS.values():
        arguments = (str(each.name) for each in context.command.params if isinstance(each, click.Argument))
        for name in _list_values(context, *arguments):
            kinds = [kind for kind in ARGUMENTS if _find_entries(name, [kind])]
            if len(kinds) == 1 and ARGUMENTS[kinds[0]] != command:
                yield f"{name} is a {kinds[0]}: try `kubeproof {ARGUMENTS[kinds[0]]} {name}`"


def explain_unchecked(context: click.Context, required: Iterable[str], results: Sequence[Result]) -> Iterator[str]:
    """Yield the commands for the required properties that no result has, and for invariants that a search cannot decide."""
    if any(gap.kind is GapKind.LIMIT for result in results for gap in result.gaps):
        return
    unmet = {demand.name for result in results for demand in result.unmet}
    for name in required:
        others = [result for result in results if name not in {demand.name for demand in result.unmet}]
        if name in unmet and not any(name in list_property_ids(result) for result in others):
            yield from _offer_engines(name, context, "--require")
    unchecked = {name for result in results for name in list_unchecked(result)}
    invariants = [text.partition("=")[0] for text in _list_values(context, "always")]
    if _name_command(context) in ("failover", "explore") and (names := [name for name in invariants if name in unchecked]):
        yield (
            f"to check {join_names(names)} on the objects of a real cluster, try `kubeproof check LOG --always NAME=CEL`; to "
            "explore a controller with any of its fields, try `kubeproof explore DESIGN.py` (`kubeproof help requirements.md`)"
        )


def _offer_engines(name: str, context: click.Context, rejected: str) -> Iterator[str]:
    """Yield the commands that take an id which was given to the option `rejected`, unless the running engine is one of them."""
    running = _name_engine(context), rejected
    takers = [(engine, flag) for flag, kinds in OPTIONS.items() for engine in _find_engines(name, kinds)]
    if takers and running not in takers:
        takers.sort(key=lambda taker: taker[1] != rejected)
        offers = []
        for engine, flag in takers[:SHOWN]:
            own, dashes, program = COMMAND_LINES[engine].partition(" -- ")
            offers.append(f"`kubeproof {own} {flag} {name}{dashes}{program}`")
        yield f"to check {name}, try {' or '.join(offers)}"


def _find_entries(name: str, kinds: Sequence[str]) -> list[Entry]:
    return [entry for entry in manual.read_entries(mentioning=name) if name in entry.ids and entry.kind in kinds]


def _find_engines(name: str, kinds: Sequence[str]) -> list[str]:
    entries = _find_entries(name, kinds)
    named = {engine for entry in entries for engine in entry.cells.get("checked by", entry.cells.get("command", "")).split(", ")}
    named |= {engine for engine, sections in SECTIONS.items() if any(entry.section in sections for entry in entries)}
    return [engine for engine in COMMAND_LINES if engine in named]


def _name_engine(context: click.Context) -> str:
    command = _name_command(context)
    if command == "explore" or context.params.get("search"):
        return SEARCH
    if command == "failover" and not context.params.get("files"):
        return "failover --lease"
    return {"verify": "manifests", "simulate": "simulate cluster"}.get(command, command)


def _name_command(context: click.Context) -> str:
    return context.command_path.removeprefix(f"{context.find_root().command_path} ")


def _list_values(context: click.Context, *parameters: str) -> list[str]:
    given = [context.params.get(parameter) for parameter in parameters]
    return [str(value) for values in given if isinstance(values, list | tuple) for value in values]
