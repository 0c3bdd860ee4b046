"""The results of `kubeproof manifests` as text: an incident report for each event, and once what they all share."""

from __future__ import annotations

import re
import shlex
from collections.abc import Iterator, Mapping, Sequence
from typing import Any, cast

from kubeproof.conformance.report.results import coloured, printable, title_of
from kubeproof.conformance.run.properties import checked, unchecked
from kubeproof.conformance.run.verdict import Result, Verdict
from kubeproof.conformance.systems.kubernetes.objects.sentences import counted, listed, numbered

INDENT = " " * 10
REPORTS_MAX = 2
"""Without --verbose, this many incidents of an event are told step by step, each of another property."""
SUMMARIES_MAX = 10
"""This many others get a short entry, and the rest is counted."""
STEPS_MAX = 16
FIRST_STEPS = 5
REMARKS_MAX = 8

Item = Mapping[str, Any]


def manifests_lines(result: Result, verbose: bool = False, *, is_named: bool = False) -> list[str]:
    """Return the verdict of an event with its violations. Among several applications, each `is_named`."""
    details = result.details
    if "event" not in details:  # the input could not be read
        return [f"{coloured(result.verdict)}  {printable(result.subject)}", INDENT + printable(result.message)]
    figures = f"{counted(cast(int, details['distinct']), 'state')}, {result.seconds:.2f} s"
    held = [name for name, verdict in checked(result).items() if verdict == Verdict.HOLDS]
    violated = [name for name in checked(result) if name not in held]
    title = f"{coloured(result.verdict)}  {printable(title_of(result) if is_named else str(details['event']))}"
    title += printable(f": {', '.join(violated or held)}") if violated or held else ""
    lines = [result.message] if result.verdict is Verdict.UNKNOWN else []
    lines += _incidents(_items(result, "violations"), verbose)
    lines += [
        f"accepted: {each['property']}: {each['message']} ({each['reason']})" for each in _items(result, "accepted_violations")
    ]
    if result.verdict is Verdict.VIOLATED:
        undecided = [name for name in unchecked(result) if name in cast(Item, details["properties"])]
        lines += [f"unknown: {listed(undecided)}: {unchecked(result)[undecided[0]]}"] if undecided else []
    return [f"{title}  ({figures})", *[INDENT + printable(line) for line in lines]]


def closing_lines(results: Sequence[Result], verbose: bool = False) -> list[str]:
    """Return what follows the verdicts of all events: notes, assumptions, what is not modelled, and the patches."""
    lines = []
    for title, name in (("Notes", "notes"), ("Assumptions", "assumptions_made"), ("Not modelled", "not_modelled")):
        remarks = [*dict.fromkeys(str(each) for result in results for each in _items(result, name))]
        shown = remarks[:REMARKS_MAX] if name == "notes" and not verbose else remarks
        more = [f"{len(remarks) - len(shown)} more with --verbose"] if shown != remarks else []
        lines += ["", f"{title}:", *[f"  - {printable(each)}" for each in shown + more]] if remarks else []
    violations = [each for result in results for each in _items(result, "violations")]
    suggestions = [each for violation in violations for each in violation["suggestions"][: None if verbose else 1]]
    patches = {_get_change(each): _with_drawback(each) for each in suggestions if each["patch"]}
    if patches:
        lines += ["", "What to change (each was explored on its own: it fixes its violation, and causes no other):"]
    # Patches are not indented, so that they can be pasted into a manifest, or saved for kustomize and `kubectl patch`.
    for patch, what in patches.items():
        lines += ["---", f"# {printable(what)}", *map(printable, patch.splitlines())]
    return lines


def _get_change(suggestion: Item) -> str:
    """Return the values of a suggestion if it has some, since the user of a chart cannot edit what it renders."""
    values = suggestion.get("values")
    return f"# merge into the values of the chart\n{values}" if values else str(suggestion["patch"])


def _incidents(violations: Sequence[Item], verbose: bool) -> Iterator[str]:
    """Yield the incidents. Violations of one workload with the same steps are one incident."""
    incidents: dict[object, list[Item]] = {}
    for each in violations:
        workload = next((place["what"] for place in each["places"]), None)
        incidents.setdefault((workload, *[step["sentence"] for step in each["steps"]]), []).append(each)
    groups: dict[object, list[list[Item]]] = {}
    for key, alike in incidents.items():
        groups.setdefault(key if verbose else _generalize(alike), []).append(alike)
    told: list[str] = []
    for number, (alike, *others) in enumerate(groups.values()):
        first = alike[0]
        if not verbose and number - len(told) == SUMMARIES_MAX:
            yield f"{counted(sum(map(len, [*groups.values()][number:])), 'more incident')}: --verbose and --report FILE show all"
            return
        yield from (f"{each['property']}: {each['message']}" for each in alike)
        is_told = verbose or (len(told) < REPORTS_MAX and first["property"] not in told)
        told += [first["property"]] * is_told
        body = [*map(_place, first["places"]), *_story(first, verbose)] if is_told else [*map(_place, first["places"][:1])]
        body += _advice(alike, is_told)
        body += (
            [f"replay: kubeproof replay {shlex.quote(first['counterexample'])}"] if is_told and first["counterexample"] else []
        )
        if others:
            places = [_place(each[0]["places"][0]) if each[0]["places"] else each[0]["object"] for each in others]
            more = [f"{len(places) - REMARKS_MAX} more with --verbose"] if len(places) > REMARKS_MAX else []
            body += ["likewise:", *[f"  {each}" for each in places[:REMARKS_MAX] + more]]
        yield from (f"  {line}" for line in body)


def _generalize(incident: Sequence[Item]) -> frozenset[tuple[str, str]]:
    """Return what an incident says and advises, without the names of its objects and without numbers."""
    found = set()
    for each in incident:
        text = "; ".join([each["message"], *_advice([each], is_told=False)])
        for name in filter(None, [each["object"], *[place["what"] for place in each["places"]]]):
            text = re.sub(rf"{re.escape(name)}(?![\w.-])", "", text)
        found.add((each["property"], re.sub(r"\d+( ready)?( pods?)?", "", text)))
    return frozenset(found)


def _story(violation: Item, verbose: bool) -> list[str]:
    steps = numbered(step["sentence"] for step in violation["steps"])
    if not verbose and (omitted := len(steps) - STEPS_MAX) > 1:
        steps[FIRST_STEPS : FIRST_STEPS + omitted] = [f"    ({omitted} more steps with --verbose)"]
    return [*filter(None, [violation["start"]["sentence"]]), *steps, *violation["ending"]]


def _advice(violations: Sequence[Item], is_told: bool) -> list[str]:
    texts = [*dict.fromkeys(_with_drawback(each) for violation in violations for each in violation["suggestions"])]
    if not texts and (reason := violations[0].get("why_no_suggestion")):
        return [f"no fix: {reason}"]
    return [f"{'or' if number else 'fix'}: {text}" for number, text in enumerate(texts[: None if is_told else 1])]


def _with_drawback(suggestion: Item) -> str:
    return str(suggestion["what"]) + (f" (but {suggestion['drawback']})" if suggestion["drawback"] else "")


def _place(place: Item) -> str:
    file = "standard input" if place["file"] == "-" else place["file"]
    where = f"{file}:{place['line']}" if place["line"] else file
    return f"{place['what']} ({', '.join(filter(None, (where, place['source'])))})"


def _items(result: Result, name: str) -> Sequence[Item]:
    return cast(Sequence[Item], result.details.get(name) or ())
