"""Reads Raft traces for `kubeproof check --spec raft`, and checks their translation."""

from collections.abc import Callable, Sequence
from functools import lru_cache
from itertools import tee

from kubeproof.conformance.run.limits import Limits
from kubeproof.conformance.run.reading.format import CannotBeJudged, CheckedTrace, Incomplete, Reader, Recording
from kubeproof.conformance.run.results.result import InvalidInput
from kubeproof.conformance.systems.raft.formats import open_run
from kubeproof.conformance.systems.raft.trace import RaftChecker
from kubeproof.conformance.systems.raft.trace import raft_events as events
from kubeproof.conformance.systems.raft.trace.etcd_raft import EtcdRaftReader
from kubeproof.conformance.systems.raft.trace.merge import MergedTraces
from kubeproof.conformance.systems.raft.translation.lines import TraceLine, Voters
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
            lines, remarks = _read_lines(reader, lambda line: (path, line), limits)
            return _check(lines, remarks, limits, check_log)
    expected = "expected traces of etcd-io/raft, or one Run that follows its rules, with --spec raft"
    raise InvalidInput(path, None, f"{expected}: check the trace of another library without --spec")


def _check_library_traces(recordings: Sequence[Recording], limits: Limits, check_log: CheckLog) -> CheckedTrace:
    """Check etcd's own format. One file is merged like several if its times are not in order, as after `cat`."""
    if len(recordings) == 1:
        path, blocks = recordings[0]
        blocks, again = tee(blocks)
        reader = EtcdRaftReader(path, blocks)
        lines, remarks = _read_lines(reader, lambda line: (path, line), limits)
        if reader.times.are_ordered:
            return _review(_check(lines, remarks, limits, check_log), [(path, reader)])
        recordings = [Recording(path, again)]
    merged = MergedTraces(recordings)
    lines, remarks = _read_lines(merged, merged.locate, limits)
    return _review(_check(lines, remarks, limits, check_log), merged.files)


def _check(lines: Sequence[TraceLine], remarks: Sequence[str], limits: Limits, check_log: CheckLog) -> CheckedTrace:
    translation = translate(lines, limits)
    translation.remarks += remarks
    return check_translation(translation, check_log)


def _review(checked: CheckedTrace, files: Sequence[tuple[str, EtcdRaftReader]]) -> CheckedTrace:
    """Raise InvalidInput for a rejection if the logger has dropped events, and add a remark if it may have."""
    if not checked.violations:
        return checked
    line = checked.violations[0].evidence[0].line if len(files) == 1 else None
    for path, reader in files:
        try:
            proviso = reader.times.require_unsampled(None if line is None else reader.times.count_until(line))
        except CannotBeJudged as error:
            raise InvalidInput(path, line, str(error)) from error
        if proviso:
            checked = checked._replace(remarks=[*checked.remarks, proviso.strip(" ()")])
    return checked


def _read_lines(reader: Reader, place: Callable[[int], tuple[str, int]], limits: Limits) -> tuple[list[TraceLine], list[str]]:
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


def _make_line(file: str, number: int, event: events.Event) -> TraceLine:
    state = event.state or events.State()
    if state.term is None or state.vote is None or state.commit is None or state.last_index is None or not state.role:
        raise InvalidInput(file, number, "state: expected term, vote, commit, role and last_index with --spec")
    if state.voters is None:
        raise InvalidInput(file, number, "state: expected voters with --spec")
    voters = _make_voters(state.voters, state.voters_outgoing or ())
    is_leader = state.role == "StateLeader"
    return TraceLine(file, number, event, state.term, state.vote, state.commit, state.last_index, is_leader, voters)


@lru_cache(maxsize=1 << 8)
def _make_voters(incoming: Sequence[str], outgoing: Sequence[str]) -> Voters:
    return Voters(frozenset(incoming), frozenset(outgoing))
