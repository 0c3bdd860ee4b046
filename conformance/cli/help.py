"""`kubeproof help`: explains a command, an id from a result, or a page of the manual, without a network.

One id may be declared in several places, such as a property that is both proven and checked in traces. Each gets a paragraph.
"""

from __future__ import annotations

import json
import re
from collections.abc import Sequence
from pathlib import Path

import click

from kubeproof.conformance.cli import manual
from kubeproof.conformance.cli.command import WHOLE_HELP, Command
from kubeproof.conformance.cli.completion import make_completer
from kubeproof.conformance.cli.manual import Entry
from kubeproof.conformance.cli.options import json_option
from kubeproof.conformance.cli.table import print_text
from kubeproof.conformance.run.names import suggest_similar
from kubeproof.conformance.run.verdict import InvalidInput

COMMANDS = {"scenario": "explore", "scenario of a bug": "bugs", "specification": "prove", "link": "prove"}
"""The command that takes an id, by the first heading of its table."""
CATALOGUES = (manual.PROPERTIES, manual.HAZARDS, manual.BUGS, manual.SCENARIOS, manual.SPECIFICATIONS)
"""The pages that define ids. Others may only add a detail."""
GROUP_SUFFIX = re.compile(r"-[0-9a-f]{6}(@.*)?$")
"""What follows the property in the id of a group of failed tests."""


def _list_topics() -> list[str]:
    from kubeproof.conformance.cli.main import cli

    return [*cli.commands, *manual.list_pages(), *[id_ for entry in manual.read_entries() for id_ in entry.ids]]


@click.command("help", cls=Command, manual="command-line.md")
@click.argument("words", metavar="[COMMAND|ID|PAGE]", nargs=-1, shell_complete=make_completer(_list_topics))
@click.option("--all", "is_whole", is_flag=True, help="List every command, or every option of one, with their other spellings.")
@json_option
@click.pass_context
def help_(context: click.Context, /, words: tuple[str, ...], is_whole: bool, as_json: bool) -> int:
    """Explain a command, or any id in a result.

    ID is a property, hazard, bug, scenario, specification, fault or setting. PAGE is one of the manual, which README.md lists.

    \b
    Examples:
      kubeproof help durable_state
      kubeproof help raft.leader_completeness
      kubeproof help conform store
      kubeproof help --all
      kubeproof help failover.md
    """
    root = context.find_root()
    assert isinstance(root.command, click.Group)
    topic = ".".join(words)
    is_command = not words or words[0] in root.command.commands
    entries = [] if is_command and len(words) != 1 else find_entries(topic)
    if is_command and not (as_json and entries):
        root.command.main([*words, "--help"], root.info_name, standalone_mode=False, obj=WHOLE_HELP if is_whole else None)
        if entries:  # `failover` is also a scenario, and `replay` a property.
            click.echo()
    elif (page := topic.removeprefix("docs/").partition("#")[0]) in manual.list_pages():
        text = manual.read_page(page)
        click.echo(json.dumps({"page": page, "text": text}) if as_json else text.rstrip())
    elif not entries:
        similar = suggest_similar(topic, sorted(set(_list_topics())))
        raise InvalidInput("help", None, f"expected a command, an id or a page of the manual, got {' '.join(words)!r}{similar}")
    if as_json:
        for entry in entries:
            click.echo(json.dumps({"ids": entry.ids, "kind": entry.kind, "page": entry.page, "text": entry.read_cells()}))
    elif entries:
        print_text([line for entry in entries for line in ("", *_format_entry(entry))][1:])
    return 0


def find_entries(id_: str, entries: Sequence[Entry] = ()) -> list[Entry]:
    """Return what the manual, or some of its entries, says about an id, the most important first.

    The id may be written as in results: SPEC.PROPERTY, SPEC.ACTION.GUARD, or PROPERTY-1a2b3c.
    """
    *scopes, name = GROUP_SUFFIX.sub("", id_).split(".")
    found = [entry for entry in entries or manual.read_entries() if name in entry.ids or id_ in entry.ids]
    for scope in scopes:
        found = [entry for entry in found if scope in (Path(entry.page).stem, entry.section)] or found
    kinds = [*manual.KINDS]

    def rank(entry: Entry) -> tuple[bool, int, bool]:
        is_alias = "aliases" in entry.headings and entry.ids[0] != name
        return is_alias, kinds.index(entry.kind), entry.page not in CATALOGUES

    return sorted(found, key=rank)


def _format_entry(entry: Entry) -> list[str]:
    lines = [f"{', '.join(entry.ids)}: {entry.kind}"]
    lines += [f"  {heading}: {cell}" for heading, cell in entry.read_cells().items() if heading != "aliases"]
    if entry.page in (manual.SCENARIOS, manual.SPECIFICATIONS) and (command := COMMANDS.get(entry.headings[0])):
        lines.append(f"  run: kubeproof {command} {entry.ids[0]}")
    section = f"  ({entry.section})" if entry.section else ""
    lines.append(f"  more: kubeproof help {entry.page}{section}")
    return lines
