"""Reads Raft traces for `kubeproof check --spec raft`, and checks their translation."""

from __future__ import annotations

from collections.abc import Callable, Sequence
from functools import lru_cache

from kubeproof.conformance.run.format import CannotBeJudged, CheckedTrace, Incomplete, Reader, Recording
from kubeproof.conformance.run.limits import Limits
from kubeproof.conformance.run.verdict import InvalidInput
from kubeproof.conformance.systems.raft.formats import open_run
from kubeproof.conformance.systems.raft.trace import RaftChecker
from kubeproof.conformance.systems.raft.trace import raft_events as events
from kubeproof.conformance.systems.raft.trace.merge import MergedTraces
from kubeproof.conformance.systems.raft.translation.lines import Line, Voters
from kubeproof.conformance.systems.raft.translation.stretches import translate
from kubeproof.conformance.validation.translation import CheckLog, check_translation

OF_LIBRARY = (
    *(events.Start, events.BecomeFollower, events.BecomeCandidate, events.BecomeLeader, events.Replicate, events.ChangeConf),
    *(events.ApplyConfChange, events.Commit, events.Ready, events.Send, events.Receive),
)
"""The events of etcd-io/raft's trace. A Run has further ones, about the network and the application."""


def check_traces(format_: str, recordings: Sequence[Recording], limits: Limits, check_log: CheckLog) -> CheckedTrace:
    """Check one trace, or those of several nodes, against the specification."""
    path, blocks = recordings[0]
    if format_ == "etcd-raft":
        return _check_library_traces(recordings, limits, check_log)
    if format_ == "run" and len(recordings) == 1:
        reader, rules = open_run(path, blocks, limits)
        if isinstance(rules, RaftChecker):
            return _check(reader, lambda line: (path, line), limits, check_log)
    raise InvalidInput(path, None, "expected traces of etcd-io/raft, or one Run that follows its rules, with --spec raft")


def _check_library_traces(recordings: Sequence[Recording], limits: Limits, check_log: CheckLog) -> CheckedTrace:
    """Check etcd's own format. A rejection counts only if the timestamps show no lost or misplaced line."""
    merged = MergedTraces(recordings)
    path, reader = merged.files[0]
    is_single = len(recordings) == 1
    if is_single:
        checked = _check(reader, lambda line: (path, line), limits, check_log)
    else:
        checked = _check(merged, merged.locate, limits, check_log)
    if not checked.violations:
        return checked
    for path, reader in merged.files:
        line = checked.violations[0].evidence[0].line if is_single else None
        try:
            proviso = reader.times.require_unsampled() if line is None else reader.times.require_unbroken(line)
        except CannotBeJudged as error:
            raise InvalidInput(path, line, str(error)) from error
        if proviso:
            checked = checked._replace(remarks=[*checked.remarks, proviso.strip(" ()")])
    return checked


def _check(reader: Reader, place: Callable[[int], tuple[str, int]], limits: Limits, check_log: CheckLog) -> CheckedTrace:
    lines, remarks = _read_lines(reader, place, limits)
    translation = translate(lines, limits)
    translation.remarks += remarks
    return check_translation(translation, check_log)


def _read_lines(reader: Reader, place: Callable[[int], tuple[str, int]], limits: Limits) -> tuple[list[Line], list[str]]:
    """Return the events of the nodes, and a remark if the last line is truncated."""
    lines = []
    try:
        for first, block in reader.blocks():
            limits.check()
            for number, event in enumerate(block, first):
                if isinstance(event, OF_LIBRARY):
                    lines.append(_make_line(*place(number), event))
    except Incomplete as end:
        return lines, [str(end)]
    return lines, []


def _make_line(file: str, number: int, event: events.Event) -> Line:
    state = event.state or events.State()
    if state.term is None or state.vote is None or state.commit is None or state.last_index is None or not state.role:
        raise InvalidInput(file, number, "state: expected term, vote, commit, role and last_index with --spec")
    if state.voters is None:
        raise InvalidInput(file, number, "state: expected voters with --spec")
    voters = _make_voters(state.voters, state.voters_outgoing or ())
    is_leader = state.role == "StateLeader"
    return Line(file, number, event, state.term, state.vote, state.commit, state.last_index, is_leader, voters)


@lru_cache(maxsize=1 << 8)
def _make_voters(incoming: Sequence[str], outgoing: Sequence[str]) -> Voters:
    return Voters(frozenset(incoming), frozenset(outgoing))
