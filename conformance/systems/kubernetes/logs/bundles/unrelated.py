"""Keeps a file that is about other objects from hiding what the rest of the input proves.

In one history, all files decide what counts as complete: a watch is no longer the only source of changes, and a snapshot only
supplements an audit log. That is sound for files that tell more about the same objects. The others can excuse nothing, so each
group of files that shares no uid with the rest is also checked alone.
"""

import re
from collections.abc import Callable, Hashable, Iterator, Sequence
from itertools import chain, islice

from msgspec.structs import replace

from kubeproof.conformance.run.reading.format import CheckedTrace, TraceFinding
from kubeproof.conformance.run.reading.ndjson import is_regular_file
from kubeproof.conformance.run.results.details.evidence import PropertyViolation
from kubeproof.conformance.run.results.gaps import GapKind
from kubeproof.conformance.systems.kubernetes.logs.bundles.parts import Part
from kubeproof.conformance.systems.kubernetes.logs.facts.properties import EXPLAINED, PROPERTIES, UNIQUE_UIDS
from kubeproof.conformance.systems.kubernetes.logs.readers.sources import starts_with_events
from kubeproof.conformance.systems.kubernetes.logs.rules.controllers import select_rules_for_logs
from kubeproof.conformance.systems.kubernetes.logs.verdicts import describe_doubt

_UID = re.compile(rb'uid\\?"?: ?\\?"?([\w./-]+)')


def add_unrelated(
    result: CheckedTrace, parts: Sequence[Part], check: Callable[[Sequence[Part]], CheckedTrace], invariants: Sequence[str]
) -> CheckedTrace:
    """Return the result of all parts with the violations and doubts that only an unrelated group of them shows."""
    files = {*result.files}
    parts = [part for part in parts if part.path in files and part.end_line != 1]
    if len(parts) < 2 or any(part.is_chosen and not is_regular_file(part.path) for part in parts):
        return result
    # The starts of a cluster's files nearly always share a uid, which saves another pass over them.
    if len(_group(parts, 1)) < 2 or len(groups := _group(parts, None)) < 2:
        return result
    # An outage is not about objects, and any later log may show its end.
    ids = {each.id for each in (*PROPERTIES, UNIQUE_UIDS, EXPLAINED)} | {rule.id for rule in select_rules_for_logs()}
    for group in groups:
        result = _take_over(result, check(group), ids, invariants)
    return result


def _take_over(result: CheckedTrace, alone: CheckedTrace, ids: set[str], invariants: Sequence[str]) -> CheckedTrace:
    """Return a result with the further violations and doubts of a group. A proof replaces the doubt about its line.

    The doubts about `invariants` are omitted, since the objects of another group may make these true.
    """
    account = result.account
    known = {_identify(finding) for finding in result.findings}
    proofs = [each for each in alone.violations if each.property in {*ids, *invariants} and _identify(each) not in known]
    account.findings += proofs
    doubts = [gap for gap in alone.account.gaps if gap.kind is GapKind.UNSETTLED and ids.intersection(gap.properties or ())]
    limits = [gap for gap in alone.account.gaps if gap.kind is GapKind.LIMIT]
    account.gaps += [gap for gap in doubts + limits if gap not in account.gaps]
    proven = {*map(_identify, proofs)}
    unconfirmed = []
    for write in result.details.unconfirmed or ():
        if _identify(write) in proven:
            account.gaps = [gap for gap in account.gaps if gap != describe_doubt(write)]
        else:
            unconfirmed.append(write)
    return result._replace(details=replace(result.details, unconfirmed=unconfirmed)) if proofs else result


def _identify(finding: TraceFinding | PropertyViolation) -> Hashable:
    return finding.property, *[(line.file, line.line) for line in finding.evidence[:1]]


def _group(parts: Sequence[Part], chunks_max: int | None) -> list[list[Part]]:
    """Return the parts with objects, joined by their uids. A bundle may have a snapshot in thousands of files."""
    groups: list[tuple[set[bytes], list[Part]]] = []
    for part in parts:
        uids = {*_read_uids(part, chunks_max)}
        if not uids:
            continue
        if part.is_snapshot:
            uids.add(b"any snapshot")
        joined = [group for group in groups if not uids.isdisjoint(group[0])]
        if not joined:
            groups.append((uids, [part]))
            continue
        all_uids, members = joined[0]
        for other_uids, others in (*joined[1:], (uids, [part])):
            all_uids |= other_uids
            members += others
        groups = [group for group in groups if all(group is not other for other in joined[1:])]
    return [members for _, members in groups]


def _read_uids(part: Part, chunks_max: int | None) -> Iterator[bytes]:
    chunks = islice(part.read(), chunks_max)
    start = next(chunks, b"")
    if b"uid" in start and (part.is_snapshot or starts_with_events(start)):
        for chunk in chain([start], chunks):
            yield from _UID.findall(chunk)
