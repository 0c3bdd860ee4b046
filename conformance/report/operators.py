"""The result of `kubeproof operator` as text: each group of failures, then what was covered, masked and noted."""

from __future__ import annotations

from collections.abc import Iterator, Sequence

from kubeproof.conformance.operators.properties import NO_DENIED_REQUEST
from kubeproof.conformance.report.results import coloured, lines_for_people, printable
from kubeproof.conformance.run.details.campaign import CampaignDetails, CampaignEvent, FailureGroup
from kubeproof.conformance.run.verdict import Result, Verdict

INDENT = " " * 10
WRITES_MAX = 14
DIFF_MAX = 12
LOG_MAX = 6
ITEMS_MAX = 8
WIDTH = 200


def operator_lines(result: Result) -> list[str]:
    """The result for people. `--json` and `--report` have everything that is cut here."""
    details = result.details
    if not isinstance(details, CampaignDetails):
        return lines_for_people(result)
    groups = details.groups
    failed = f", {details.failed:,} failed in {len(groups)} group{'s' * (len(groups) > 1)}" if groups else ""
    first = f"{coloured(result.verdict)}  {printable(result.subject)}  ({details.tests:,} tests{failed}, {result.seconds:.0f} s)"
    lines = [] if result.verdict is Verdict.VIOLATED else [result.message]
    for group in groups:
        lines += [*([""] if lines else []), *_group(group)]
    lines += [""] if groups else []
    if result.verdict is not Verdict.HOLDS and details.coverage:
        lines += labelled("covered", [details.covered])
    lines += labelled("doubts", details.gaps if result.verdict is Verdict.VIOLATED else ())
    lines += labelled("denied", [each.message for each in details.denied])
    lines += labelled("accepted", [each.message for each in details.accepted])
    lines += labelled("masked", details.masks)
    lines += labelled("notes", cut(details.notes, ITEMS_MAX))
    return [first, *(f"{INDENT}{printable(line)}".rstrip() for line in lines)]


def _group(group: FailureGroup) -> Iterator[str]:
    yield f"{group.id}{' (not confirmed by a replay)' * (group.verdict != Verdict.VIOLATED)}: {group.effect}"
    alike = [f"{len(group.faults):,} tests have this effect: {', '.join(group.kinds)}"] if group.faults[1:] else []
    parts = {
        "fault": [group.fault or "none", *alike],
        "writes": _narrow(_writes(group.timeline)),
        "diff": _narrow(cut(group.diff, DIFF_MAX)),
        "also": _narrow(group.also),
        "denied": [] if group.property == NO_DENIED_REQUEST else _narrow(group.denied),
        "log": _narrow(group.log if len(group.log) <= LOG_MAX else [*group.log[:3], "...", *group.log[-2:]]),
        "file": [group.file] if group.file else [],
        "replay": [group.replay],
        "related": [line for other in group.related or () for line in _related(other)],
    }
    for label, texts in parts.items():
        yield from (f"  {line}" for line in labelled(label, texts))


def _related(group: FailureGroup) -> list[str]:
    return _narrow([f"{group.id}: {group.effect}", f"  {count_tests(group.faults)}, such as `{group.faults[0]}`"])


def count_tests(names: Sequence[str]) -> str:
    """Return the number of tests in words: "1 test", "2 tests"."""
    return "1 test" if len(names) == 1 else f"{len(names):,} tests"


def _writes(timeline: Sequence[CampaignEvent]) -> list[str]:
    """What the user, the operator and the faults have done, from the step of the first fault to the first violation."""
    events = [each for each in timeline if each.kind not in ("log", "stub", "cluster")]
    fault = next((number for number, each in enumerate(events) if each.kind == "fault"), None)
    if fault is not None:
        step = max((number for number, each in enumerate(events[:fault]) if each.kind == "step"), default=0)
        ellipsis = CampaignEvent(events[step].step, "", "...")
        events = events[step:] if fault - step <= 4 else [events[step], ellipsis, *events[fault - 3 :]]
    violation = next((number for number, each in enumerate(events) if each.kind == "violation"), len(events))
    events = events[: violation + 1]
    texts = [f"{'!' if each.kind in ('fault', 'violation') else ' '} {each.text}" for each in events]
    return texts if len(texts) <= WRITES_MAX else [*texts[: WRITES_MAX - 5], "  ...", *texts[-4:]]


def labelled(label: str, texts: Sequence[str]) -> list[str]:
    """Return the texts as lines, the first with the label."""
    return [f"{'' if number else f'{label}:':<10}{text}" for number, text in enumerate(texts)]


def cut(texts: Sequence[str], most: int) -> Sequence[str]:
    """Return at most so many lines, the last of which counts those that are omitted."""
    return texts if len(texts) <= most else [*texts[: most - 1], f"... and {len(texts) - most + 1} more"]


def _narrow(texts: Sequence[str]) -> list[str]:
    return [text if len(text) <= WIDTH else f"{text[:WIDTH]}..." for text in (each.replace("\t", " ") for each in texts)]
