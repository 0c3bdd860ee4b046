"""Adds to each finding in a Run of etcd the member that has responded, and the faults that came before.

A maintainer reproduces a bug by its fault, and looks for it in one member's log. All that is said here is a fact of the Run. A
fault that came before need not be the cause, and of two members that disagree, the one that responds later need not be wrong.
"""

from collections import defaultdict
from collections.abc import Hashable, Iterator, Sequence
from typing import NamedTuple, cast

from kubeproof.conformance.run.reading.format import TraceFinding
from kubeproof.conformance.run.results.details.evidence import Evidence
from kubeproof.conformance.systems.etcd.histories.faults import Fault, find_last_fault
from kubeproof.conformance.systems.etcd.histories.operations import NEVER
from kubeproof.conformance.systems.etcd.histories.order import WRITES, rank
from kubeproof.conformance.systems.etcd.histories.recording import UNNAMED, Recording
from kubeproof.conformance.systems.etcd.histories.subjects import LINEARIZABLE, MEMBERS_RUN

_Process = tuple[str, Fault | None]
"""A member, and the restart with which its process has started."""


class _Rollback(NamedTuple):
    """A member has come back from a `restart` with a lower `revision` than it had `returned`."""

    restart: Fault
    revision: int
    returned: int
    lost_events: tuple[int, ...]
    """The lines on which its watches have delivered changes after that `revision`."""

    def describe(self) -> str:
        member = self.restart.member
        fault = self.restart.describe(about=member)
        return f"{member} came back from {fault} with revision {self.revision}, after it had returned {self.returned}"


class _Origin(NamedTuple):
    """The line of a finding's response, its member, the last fault of that member before it, and the last fault of all."""

    line: int
    member: str
    own_fault: Fault | None
    last_fault: Fault | None

    @property
    def faults(self) -> list[Fault]:
        return [*dict.fromkeys(filter(None, (self.own_fault, self.last_fault)))]


def add_circumstances(
    recording: Recording, findings: Sequence[TraceFinding], conflict_line: int | None
) -> Iterator[TraceFinding]:
    """Yield the findings with their circumstances in the message and the cause, and with the faults as evidence.

    One lost write makes many later responses wrong. So from the first conflict on, which is on `conflict_line`, the findings of
    other properties are reduced to the earliest of each kind and member. Before it, one is kept for each fault of that member.
    A rollback is a cause of its own, so one that no conflict follows keeps its earliest finding.
    """
    rollbacks: dict[Fault | None, _Rollback] = {rollback.restart: rollback for rollback in _find_rollbacks(recording)}
    # An event is wrong in hindsight if its change is lost, so its fault comes after it.
    losses = {line: rollback.restart for rollback in rollbacks.values() for line in rollback.lost_events}
    origins = [each._replace(own_fault=losses.get(each.line, each.own_fault)) for each in _find_origins(recording, findings)]
    conflicts_first = sorted(range(len(findings)), key=lambda at: (findings[at].property != LINEARIZABLE, origins[at].line))
    witnesses = {origins[at].own_fault: at for at in reversed(conflicts_first) if origins[at].own_fault in rollbacks}
    groups: dict[Hashable, list[tuple[TraceFinding, _Origin]]] = {}
    for number, (finding, origin) in enumerate(zip(findings, origins, strict=True)):
        key: Hashable = number
        is_independent = finding.property in (LINEARIZABLE, MEMBERS_RUN) or witnesses.get(origin.own_fault) == number
        if conflict_line is not None and not is_independent:
            key = finding.property, finding.code, finding.variant, finding.excuse is None, origin.member
            if origin.line < conflict_line:
                key = key, origin.own_fault
        groups.setdefault(key, []).append((finding, origin))
    explained: set[_Rollback] = set()
    for group in groups.values():
        (finding, origin), *similar = sorted(group, key=lambda entry: entry[1].line)
        path, _ = _get_place(finding)
        evidence = [*finding.evidence, *(Evidence(path, fault.line, fault.describe()) for fault in origin.faults)]
        sentence = finding.sentence or finding.message
        rollback = rollbacks.get(origin.own_fault)
        if rollback and finding.property == LINEARIZABLE and rollback not in explained:
            explained.add(rollback)
            news = rollback.describe()
            cause = ": ".join(filter(None, (sentence, finding.cause)))
            yield finding._replace(message=f"{news}; {finding.message}", sentence=news, cause=cause, evidence=evidence)
            continue
        fact = rollback.describe() if rollback else _state_origin(finding, origin.member, origin.faults)
        more = f" (and {len(similar):,} more like it)" if similar else ""
        message = "; ".join(filter(None, (finding.message + more, fact)))
        cause = "; ".join(filter(None, (finding.cause, fact)))
        yield finding._replace(message=message, sentence=sentence + more, cause=cause, evidence=evidence)


def _get_place(finding: TraceFinding) -> tuple[str, int]:
    """Return the file and the line of a finding. In a Run, these are its first object."""
    return cast("tuple[str, int]", finding.objects[0])


def _find_origins(recording: Recording, findings: Sequence[TraceFinding]) -> Iterator[_Origin]:
    """A finding cites the line of a request or of a response."""
    ends = {timed.call: timed.end for timed in recording.exchanges if timed.end != NEVER}
    calls = {end: call for call, end in ends.items()}
    of_members: defaultdict[str, list[Fault]] = defaultdict(list)
    for fault in recording.faults:
        of_members[fault.member].append(fault)
    for finding in findings:
        _, line = _get_place(finding)
        member = recording.members.get(calls.get(line, line), UNNAMED)
        # A silent watch is cited by its request, but has missed its changes until the end.
        time = NEVER if finding.property == "watch_alive" else ends.get(line, line)
        yield _Origin(time, member, find_last_fault(of_members[member], time), find_last_fault(recording.faults, time))


def _state_origin(finding: TraceFinding, member: str, faults: Sequence[Fault]) -> str:
    """Say which member has responded, and after which faults, as far as the Run tells."""
    if member == UNNAMED:
        return f"the last fault before it was {faults[-1].describe()}" if faults else ""
    if finding.property == MEMBERS_RUN:
        origin = ""
    elif finding.property == "watch_alive":
        origin = f"the watch was at {member}, and "
    else:
        origin = f"{member} gave this response, and "
    if not faults:
        return f"{origin}no fault was recorded before it"
    if len(faults) == 1:
        return f"{origin}the last fault before it was {faults[0].describe()}"
    own, last = faults
    return f"{origin}the faults before it include {own.describe()}, and last {last.describe()}"


def _find_rollbacks(recording: Recording) -> Iterator[_Rollback]:
    """Yield each restart after which a member has had a lower revision than it had returned since the restart before.

    Only linearizable requests show the revision afterwards, since a member may serve others while it replays its log.
    """
    restarts: defaultdict[str, list[Fault]] = defaultdict(list)
    for fault in recording.faults:
        if fault.ends_process:
            restarts[fault.member].append(fault)
    if not restarts:
        return
    highest: defaultdict[_Process, int] = defaultdict(int)
    lowest: dict[_Process, int] = {}
    first_ends: dict[_Process, int] = {}
    delivered: defaultdict[_Process, list[tuple[int, int]]] = defaultdict(list)

    def identify_process(line: int, member: str) -> _Process:
        return member, find_last_fault(restarts[member], line)

    for operation in recording.operations:
        revision = operation.answer.revision
        member = recording.members[operation.call]
        process = identify_process(operation.call, member)
        # A request that spans a restart may have been served by either process.
        if revision > 0 and process == identify_process(operation.end, member):
            highest[process] = max(highest[process], revision)
            if operation.call < first_ends.setdefault(process, operation.end):  # It may be the first that was served.
                found = revision - 1 if rank(operation) == WRITES else revision
                lowest[process] = min(lowest.get(process, found), found)
    for watch in recording.watches:
        line = recording.received(watch)
        member = recording.members[line]
        process = identify_process(line, member)
        for response in watch.responses or ():
            if process == identify_process(recording.received(response), member):
                highest[process] = max(highest[process], response.revision)
                if response.events:
                    delivered[process].append((recording.received(response), response.events[-1].revision))
    for (member, restart), revision in lowest.items():
        if restart and revision < (returned := highest[identify_process(restart.line, member)]):
            events = delivered[identify_process(restart.line, member)]
            yield _Rollback(restart, revision, returned, tuple(line for line, changed in events if changed > revision))
