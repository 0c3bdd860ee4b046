"""`kubeproof help`: explains a command, a word or an id from a result, or a page of the manual, without a network.

One id may be declared in several places, such as a property that is both proven and checked in traces. They share a paragraph.
"""

import json
import re
from collections.abc import Iterable, Sequence
from pathlib import Path

import click

from kubeproof.conformance.cli import manual, pages, promises, questions
from kubeproof.conformance.cli.command import WHOLE_HELP, Command
from kubeproof.conformance.cli.completion import make_completer
from kubeproof.conformance.cli.manual import Entry
from kubeproof.conformance.cli.options import json_option
from kubeproof.conformance.cli.places import Place
from kubeproof.conformance.cli.scenario_search import find_scenarios, format_scenarios
from kubeproof.conformance.cli.search import search
from kubeproof.conformance.cli.table import print_text
from kubeproof.conformance.cli.words import MEANING, find_words, list_words
from kubeproof.conformance.run.results.result import InvalidInput
from kubeproof.conformance.run.settings.names import join_names, require_known, suggest_similar

COMMANDS = {
    (manual.SCENARIOS, "scenario"): "explore",
    (manual.SCENARIOS, "bug"): "bugs",
    (manual.SPECIFICATIONS, "specification"): "prove",
}
"""The command that takes an id, by its page and its kind."""
ARGUMENT_KINDS = ("scenario", "bug", "specification")
LISTS = (manual.PROPERTIES, manual.BUGS, manual.SCENARIOS)
"""The pages that are printed with their entries of the glossary."""
SENTENCES = ("what it says", "what happens")
"""The headings under which an entry has its meaning."""
UNPRINTED = {"property": ("aliases", "strength", "kind"), "guard": ("remark",)}
"""Only --json has these headings. The text has aliases in its title, and the others matter only to authors of proofs."""
LABELS = {
    "about": "it is about",
    "also violated by": "other causes",
    "formula": "as a formula",
    "from": "checked in the logs of",
    "guards": "the specification's conditions for it",
    "hypotheses": "the proof assumes",
    "is violated if, for example,": "example of a violation",
    "reason or advice": "note",
    "reference": "source",
    "rejected by": "the specification's condition that it breaks",
    "violates": "the property that it violates",
    "what it needs": "to check it, the logs need",
    "what rests on it": "the proofs that assume it",
}
"""How the text words the headings that are clear only in their table. JSON has the headings."""
MEANINGS = {
    "call": "in the language of specifications and designs",
    "guard": "a condition under which a specification allows a step",
    "hazard": "harm that is possible although every component works as designed",
    "hypothesis": "an assumption of proofs",
    "key": "in the description of a cluster for `kubeproof failover`",
    "mutant": "a deliberate mistake in a specification, which must break its proof",
    "scenario": "a small system in which every order of events is tried",
    "value": "in the description of a cluster for `kubeproof failover`",
    "witness": "a situation that must be possible, or the check would show nothing",
}
"""What the kinds are whose names an engineer may not know."""
CATALOGUES = (manual.PROPERTIES, manual.HAZARDS, manual.BUGS, manual.SCENARIOS, manual.SPECIFICATIONS)
"""The pages that define ids. Others may only add a detail."""
WHERE_LISTED = "; `kubeproof help --all` lists the commands, `help words` the words, and `help README.md` the pages"
RARE_KINDS = ("specification", "value", "plan", "workload", "setting", "mutant", "witness", "lemma", "axiom", "guard", "call")
RARE_SECTIONS = ("Events of the node protocol", "The health check of an endpoint", "What ends a fault")
"""The entries of these kinds and sections often have an everyday word as their name, so they follow the search's results."""
OF_SPECIFICATION = re.compile(r"specifications/(\w+)\.md")
"""Only the site has such a page. In the terminal, the text of `kubeproof spec` stands in for it."""
ALL_WORDS = "words"
GROUP_SUFFIX = re.compile(r"-[0-9a-f]{6}(@.*)?$")
"""What follows the property in the id of a group of failed tests."""


def _list_topics() -> list[str]:
    from kubeproof.conformance.cli.main import cli

    ids = [id_ for entry in (*list_words(), *manual.read_entries()) for id_ in entry.ids]
    return [*cli.commands, *pages.list_pages(), *dict.fromkeys(ids)]


@click.command("help", cls=Command, manual="command-line.md", context_settings={"ignore_unknown_options": True})
@click.argument("words", metavar="[COMMAND|WORD|PAGE]", nargs=-1, shell_complete=make_completer(_list_topics))
@click.option("--all", "is_whole", is_flag=True, help="List every command, or every option of one.")
@json_option
@click.pass_context
def help_(context: click.Context, /, words: tuple[str, ...], is_whole: bool, as_json: bool) -> int:
    """Explain a command, any word or id in a result, or a page of the manual.

    WORD is what a result has printed: a word such as hazard or scope, the name of a failure, or the id of a property. It may
    also be a bug, a scenario, a specification, a setting, or a key in the description of a cluster. For any other words, the
    manual and the options are searched. A question in your own words leads to the nearest sections with their commands, and to
    scenarios. For a field of the API, or a question about Kubernetes, it says what Kubernetes promises even in a failover.
    `kubeproof help words` lists the words of results, and `kubeproof help README.md` the pages.
    `kubeproof help generated/properties.md` lists all properties, and says what each means.

    \b
    Examples:
      kubeproof help hazard
      kubeproof help pdb
      kubeproof help maxUnavailable
      kubeproof help does a Job run only once
      kubeproof help how long is the API down if a node dies
      kubeproof help node_loss
      kubeproof help durable_state
      kubeproof help raft.leader_completeness
      kubeproof help conform store
      kubeproof help --all
      kubeproof help failover.md
      kubeproof help generated/properties.md
    """
    root = context.find_root()
    assert isinstance(root.command, click.Group)
    topic = " ".join(words)
    is_command = _is_command_line(root.command, words)
    entries = [] if is_command and len(words) != 1 else _find_meanings(words)
    if is_command and not (as_json and entries):
        root.command.main([*words, "--help"], root.info_name, standalone_mode=False, obj=WHOLE_HELP if is_whole else None)
        if entries:  # `failover` is also a scenario, and `replay` a property.
            click.echo(f"\n{topic} is also {'a key' if entries[0].kind == 'key' else 'a word in results'}:\n")
            _print_paragraphs(_explain(entries))
    elif page := _read_page(topic):
        click.echo(json.dumps(page) if as_json else page["text"].rstrip())
    elif topic == ALL_WORDS and as_json:
        _print_json(list_words())
    elif topic == ALL_WORDS:
        print_text(f"{entry.ids[0]}: {entry.cells[MEANING]}" for entry in list_words())
    else:
        _look_up(topic, entries, as_json=as_json)
    return 0


def _is_command_line(command: click.Command, words: Sequence[str]) -> bool:
    """Whether the words are a command with its arguments. A question may start with a command too, such as `check`."""
    if not words:
        return True
    if not isinstance(command, click.Group):
        has_name = len(words) == 1 and any(entry.kind in ARGUMENT_KINDS for entry in find_entries(words[0]))
        return has_name or all(re.search("[-./=]", word) for word in words) or any(word.startswith("-") for word in words)
    return words[0] in command.commands and _is_command_line(command.commands[words[0]], words[1:])


def _look_up(topic: str, entries: Sequence[Entry], *, as_json: bool) -> None:
    """Print the entries of a word, and search for it unless it can only be an id.

    A plain word such as `quorum` may happen to name a guard, although the user wants to know where the manual treats it.
    """
    rare = [entry for entry in entries if entry.kind in RARE_KINDS or entry.section in RARE_SECTIONS]
    common = [entry for entry in entries if entry not in rare]
    is_id = "_" in topic or "." in topic or ("-" in topic and bool(common))
    is_answered = entries and (as_json or is_id)
    rows = promises.look_up(topic)
    places, options = ([], []) if is_answered or rows.is_quoted else _search(topic)
    scenarios = [] if is_answered else find_scenarios(topic)
    if not (entries or places or options or rows.promises or scenarios):
        if questions.is_sentence(topic):
            lists = f"`kubeproof help README.md` lists the pages, and `kubeproof help {promises.PAGE}` the promises of Kubernetes"
            raise InvalidInput("help", None, f"nothing was found for {topic!r}; {lists}")
        hint = suggest_similar(topic, sorted(set(_list_topics()))) or WHERE_LISTED
        raise InvalidInput("help", None, f"expected a command, a page, or a word of a result or the manual, got {topic!r}{hint}")
    if as_json:
        _print_json(entries or map(promises.make_entry, rows.promises))
        _print_json(map(_make_entry, places))
        _print_json([*options, *scenarios])
        return
    found = [_format_places(places, are_nearest=questions.is_sentence(topic)), _format_options(options)]
    if topic.startswith("-"):
        found.reverse()
    found.append(format_scenarios(scenarios))
    found.insert(0 if rows.come_first else len(found), promises.format_rows(rows))
    _print_paragraphs([*_explain(common), *found, *_explain(rare)])


def _search(topic: str) -> tuple[list[Place], list[Entry]]:
    """Return the sections and the options for some words. A few are first looked up as they are, since they may be a name."""
    if not questions.is_sentence(topic) and any(found := search(topic)):
        return found
    return questions.find_places(topic), []


def _make_entry(place: Place) -> Entry:
    command = {"command": place.command} if place.command else {}
    return Entry(place.page, "", "section", [place.link], {place.title: place.excerpt} | command)


def _print_json(entries: Iterable[Entry]) -> None:
    for entry in entries:
        click.echo(json.dumps({"ids": entry.ids, "kind": entry.kind, "page": entry.page, "text": entry.cells}))


def _print_paragraphs(paragraphs: Iterable[list[str]]) -> None:
    print_text([line for lines in paragraphs if lines for line in ("", *lines)][1:])


def _explain(entries: Sequence[Entry]) -> list[list[str]]:
    return [_format_entries(*group) for group in _group_namesakes(entries)]


def _format_places(places: Sequence[Place], *, are_nearest: bool) -> list[str]:
    title = "Sections of the manual that are nearest to your words:" if are_nearest else "In the manual:"
    lines = [title] if places else []
    for place in places:
        lines.append(f"  kubeproof help {place.link}  ({place.title})")
        if place.excerpt:
            lines.append(f"    {place.excerpt}")
        if place.command:
            lines.append(f"    command: {place.command}")
    return lines


def _format_options(options: Sequence[Entry]) -> list[str]:
    lines = ["Options:"] if options else []
    for option in options:
        commands = join_names(option.cells["commands"].split(", "))
        lines += [f"  {', '.join(option.ids)}  (of {commands})", f"    {option.cells[MEANING]}"]
    return lines


def _find_meanings(words: Sequence[str]) -> list[Entry]:
    """Return the words and the ids that are spelt like this. A failure that merely had this name once comes last."""
    topic = ".".join(words)
    ids = find_entries(topic) or find_entries(topic.lower().strip("[]"))
    if len(words) > 1 and words[-1].isalpha():  # In `lost node`, the first word is no scope of the id `node`.
        ids = [entry for entry in ids if _is_within(entry, words[0])]
    entries = [*find_words(" ".join(words)), *(entry for entry in ids if entry.kind != "option")]  # The search lists options.
    entries = [entry for entry in entries if entry.kind != "call"] or entries  # `holds` is a verdict, and not View.holds.
    return sorted(entries, key=lambda entry: entry.kind == "failure" and topic not in entry.ids)


def find_entries(id_: str, entries: Sequence[Entry] = ()) -> list[Entry]:
    """Return what the glossary, or some of its entries, says about an id, the most important first.

    The id may be written as in results: SPEC.PROPERTY, SPEC.ACTION.GUARD, or PROPERTY-1a2b3c.
    """
    *scopes, name = GROUP_SUFFIX.sub("", id_).split(".")
    entries = entries or [*manual.read_entries(mentioning=name or id_)]  # A sentence ends with a dot, and so has no name.
    found = [entry for entry in entries if name in entry.ids or id_ in entry.ids]
    for scope in scopes:
        found = [entry for entry in found if _is_within(entry, scope)] or found

    def rank(entry: Entry) -> tuple[bool, int, bool, bool]:
        is_alias = "aliases" in entry.cells and entry.ids[0] != name
        return is_alias, manual.KINDS.index(entry.kind), entry.page not in CATALOGUES, "checked by" not in entry.cells

    return sorted(found, key=rank)


def _is_within(entry: Entry, scope: str) -> bool:
    return scope in (Path(entry.page).stem, entry.section)


def _read_page(link: str) -> dict[str, str] | None:
    """Return the name and the text of the page or section that a link means, or None if it is no link to a page."""
    if page := pages.find_page(link):
        text = pages.read_page(page)
        if anchor := link.partition("#")[2]:
            text = pages.select_section(text, anchor)
        elif page in LISTS:
            text += _format_unlisted(page, text)
        return {"page": page, "text": text}
    if match := OF_SPECIFICATION.fullmatch(pages.name_page(link)):
        from kubeproof.conformance.proofs.describe import describe_specification
        from kubeproof.models import catalogue

        require_known("help", [match[1]], catalogue.NAMES)
        return {"page": match[0], "text": "\n".join(describe_specification(catalogue.load(match[1])))}
    return None


def _format_unlisted(page: str, markdown: str) -> str:
    """Explain the ids that belong to a page, but have no row in its tables."""
    texts = {section.heading: section.text for section in pages.split_sections(markdown)}
    unlisted = [entry for entry in manual.read_entries(page) if f"\n| `{entry.ids[0]}`" not in texts.get(entry.section, "")]
    return "".join("\n".join(["", _format_title(entry), *_format_cells(entry), ""]) for entry in unlisted)


def _group_namesakes(entries: Sequence[Entry]) -> list[list[Entry]]:
    """Put the entries of one kind together, and those first that say what the id means."""
    groups: dict[str, list[Entry]] = {}
    for entry in entries:
        groups.setdefault(entry.kind, []).append(entry)
    return [sorted(group, key=lambda entry: not _get_sentence(entry)) for group in groups.values()]


def _get_sentence(entry: Entry) -> str:
    return next((entry.cells[heading] for heading in SENTENCES if heading in entry.cells), "")


def _format_title(entry: Entry) -> str:
    return f"{', '.join(entry.ids)}: {entry.kind}"


def _format_cells(entry: Entry) -> list[str]:
    unprinted = UNPRINTED.get(entry.kind, ())
    return [f"  {LABELS.get(heading, heading)}: {cell}" for heading, cell in entry.cells.items() if heading not in unprinted]


def _format_entries(first: Entry, *others: Entry) -> list[str]:
    """Explain the first entry in full, and say of the others where they are and what they add."""
    meaning = f" ({MEANINGS[first.kind]})" if first.kind in MEANINGS else ""
    lines = [f"{_format_title(first)}{meaning}", *_format_cells(first)]
    if command := COMMANDS.get((first.page, first.kind)):
        lines.append(f"  run: kubeproof {command} {first.ids[0]}")
    lines.append(f"  more: {_locate(first)}")
    for other in others:
        news = [text for text in (_get_sentence(other), other.cells.get("limit", "")) if text not in " ".join(lines)]
        names = "" if {*other.ids} <= {*first.ids} else f" as {', '.join(other.ids)}"
        lines.append(f"  also{names}: {_locate(other)}")
        if _get_sentence(other):
            lines += [f"    {text}" for text in news]
        else:
            lines += [f"  {cell}" for cell in _format_cells(other)]
    return lines


def _locate(entry: Entry) -> str:
    """Return the command that prints the entry among its neighbours, and its section there."""
    specification = OF_SPECIFICATION.fullmatch(entry.page)
    command = f"spec {specification[1]}" if specification else f"help {entry.page}"
    return f"kubeproof {command}  ({entry.section})" if entry.section else f"kubeproof {command}"
