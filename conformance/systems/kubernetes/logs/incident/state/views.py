"""Follows one member of Raft through its own log: it has a leader, has none, or has exited.

That is only its view. A member that is killed or paused keeps its last one, so a view counts only as far as later lines
confirm it. A member without a leader campaigns at each election timeout, so any other line is such a confirmation.
"""

from collections import Counter
from collections.abc import Mapping, Sequence
from dataclasses import dataclass, field, replace
from itertools import pairwise, takewhile

from kubeproof.conformance.systems.kubernetes.logs.incident.starts import START_S
from kubeproof.conformance.systems.kubernetes.logs.incident.state.periods import (
    LASTING_S,
    QUIET_S,
    Period,
    Status,
    Subject,
    open_period,
)
from kubeproof.conformance.systems.kubernetes.logs.incident.state.processes import has_replaced, is_crash, is_of_next_process
from kubeproof.conformance.systems.kubernetes.logs.readers.components.entries import Entry
from kubeproof.conformance.systems.kubernetes.logs.readers.components.messages import IS_REMOVED, NO_LEADER, Kind

NOTICE_S = 5.0
"""A member may log for this long before it notices that its leader is gone."""
START_OR_EXIT_S = 10.0
"""The lines of one start, or of one exit, follow each other within this time."""
FAILED_CAMPAIGNS = 4
"""Votes are sometimes split, but hardly three times in a row. Unlike a time, this does not depend on the election timeout."""
_EXITED = (Status.STOPPED, Status.CRASHED, Status.REMOVED)
_STARTS = (Kind.NAME, Kind.START)
_OF_LOSSES = (Kind.LOSES, Kind.NO_QUORUM)
_BEFORE_START = (Kind.ALIVE, Kind.COMPLAINS, Kind.CLUSTER, Kind.FORCED, Kind.VOTERS, Kind.ROLE)


@dataclass(slots=True, eq=False)
class View:
    """A period of a member, with the lines that it has logged in it. `leader` is an id, if the log names one."""

    period: Period
    lines: list[Entry]
    leader: str = ""
    confirmed: list[float] = field(default_factory=list)
    """The times at which it has certainly had a leader."""
    is_bootstrap: bool = False
    """Whether the log begins with this start, which only waits for the other members to start, too."""
    is_whole_log: bool = False
    """Whether the log shows no other state of the member."""

    @property
    def is_start(self) -> bool:
        return self.lines[0].kind in _STARTS

    def list_complaints(self) -> list[Entry]:
        """Return the lines that show the lack of a leader. A member that is no voter never campaigns, but its start times out."""
        return [line for line in self.lines if _lacks_leader(line) or (self.is_start and "request timed out" in line.error)]

    @property
    def begins_in_campaign(self) -> bool:
        """Whether the log has only campaigns, and neither a start nor the loss of a leader before them."""
        kinds = {line.kind for line in self.list_complaints()}
        return self.is_whole_log and not self.is_start and Kind.ROLE in kinds and Kind.LOSES not in kinds

    @property
    def is_failure(self) -> bool:
        """Whether the member has crashed, or lacks a leader for longer than an ordinary election takes."""
        if self.period.value != Status.LEADERLESS:
            return self.period.value == Status.CRASHED
        complaints = self.list_complaints()
        if not complaints or self.is_bootstrap:
            return False
        campaigns = count_campaigns(complaints)
        if campaigns > 1 and self.begins_in_campaign:
            return True  # etcd logs the loss of its leader at the end of the first campaign, so that was before the log.
        # Before Raft starts, a member may read its files for long.
        since = next((line for line in self.lines if line.kind is Kind.START), complaints[0])
        return campaigns >= FAILED_CAMPAIGNS or complaints[-1].last_time - since.time >= LASTING_S


def follow_member(name: str, lines: Sequence[Entry], leaders: Mapping[int, str]) -> list[View]:
    """Return the successive views of a member. `leaders` has the leader of each term that any log names."""
    views: list[View] = []
    term = 0
    for line in lines:
        current = views[-1] if views else None
        new_leader = leaders.get(line.term or 0, "") if 0 < term < (line.term or 0) else ""
        term = line.term or term
        status, leader = _read_change(line, current, new_leader)
        is_same = current is not None and (current.period.value, current.leader) == (status, leader)
        if current is not None and is_same and (line.kind not in _STARTS or current.is_start):
            current.lines.append(line)
        else:
            preamble = _take_preamble(current, line) if current and line.kind in _STARTS else []
            views.append(View(open_period(Subject.MEMBER, name, status, line), [line, *preamble], leader))
    for view, following in zip(views, [*views[1:], None], strict=True):
        _finish(view, following)
    first_led = next((index for index, view in enumerate(views) if view.confirmed), 0)
    for view in views[:first_led][-1:]:
        view.is_bootstrap = view.is_start and view.period.duration_s <= START_S
    views[-1].is_whole_log = all(view.period.value == Status.UP and not view.confirmed for view in views[:-1])
    return views


def find_last_loss(views: Sequence[View]) -> View | None:
    """Return the view since a member has lost its leader, if its log ends without another, and too soon for a failure.

    A restart is no recovery, so that view lasts through later stops and starts.
    """
    # A member that is on its way out loses its leader by design. Much later, it may be a new process whose start the log lacks.
    exiting = [
        view
        for before, view in pairwise(views)
        if before.period.value in _EXITED and not view.is_start and view.period.start - before.period.start <= QUIET_S
    ]
    if views[-1].period.value != Status.LEADERLESS or not views[-1].period.is_open or views[-1] in exiting:
        return None
    since_leader = [*takewhile(lambda view: view.period.value in (Status.LEADERLESS, Status.STOPPED), reversed(views))]
    if any(view.is_failure for view in since_leader):
        return None
    leaderless = [view for view in since_leader if view.period.value == Status.LEADERLESS and view not in exiting]
    losses = [view for view in leaderless if view.begins_in_campaign or any(line.kind in _OF_LOSSES for line in view.lines)]
    return replace(losses[-1], period=losses[-1].period._replace(is_open=True)) if losses else None


def _take_preamble(view: View, start: Entry) -> list[Entry]:
    """Remove and return the last lines of a view that the next process has logged before it says that it starts."""
    preamble: list[Entry] = []
    while len(view.lines) > 1 and view.lines[-1].kind in _BEFORE_START and start.time - view.lines[-1].time < START_OR_EXIT_S:
        if view.lines[-1].log is not start.log:
            break
        preamble.insert(0, view.lines.pop())
    return preamble


def _read_change(line: Entry, current: View | None, new_leader: str) -> tuple[str, str]:
    """Return the status and the leader after a line. `new_leader` is the leader of a term that the line enters."""
    status, leader = (current.period.value, current.leader) if current else (Status.UP, "")
    if line.kind in _STARTS:
        return Status.LEADERLESS, ""
    is_replaced = current is not None and status in _EXITED and has_replaced(line, current.lines[0])
    if current and status == Status.STOPPED and is_crash(line) and is_of_next_process(line, current.lines[0]):
        return Status.CRASHED, ""
    if current and status in _EXITED and not is_replaced and line.time - current.lines[-1].time < START_OR_EXIT_S:
        return status, ""  # A process that shuts down still hands its leadership over, and may report errors.
    if line.kind is Kind.STOPS:
        return Status.STOPPED, ""
    if is_crash(line):
        return Status.CRASHED, ""
    if line.hint == IS_REMOVED:
        return Status.REMOVED, ""
    if line.kind is Kind.KNOWS:
        return Status.UP, line.other
    if line.kind in (Kind.ROLE, Kind.ENTERS) and line.other == "leader":
        return Status.UP, line.member
    if _lacks_leader(line):
        # A request may still fail after the election.
        is_late = line.hint == NO_LEADER and bool(leader)
        return (status, leader) if is_late else (Status.LEADERLESS, "")
    if line.kind is Kind.ENTERS:
        return Status.UP, ""
    # An excerpt may have only the changes of role. A start logs one for the term that it has read.
    is_waiting = current is not None and status == Status.LEADERLESS and not current.is_start
    if line.kind is Kind.ROLE and is_waiting and new_leader not in ("", line.member):
        return Status.UP, new_leader
    if is_replaced:
        return Status.UP, ""
    return status, leader


def count_campaigns(lines: Sequence[Entry]) -> int:
    """Count the campaigns. Each has several lines, of which an excerpt may have only some, and a log may be saved twice."""
    return max(Counter((line.log, line.kind, line.other) for line in lines if is_campaign(line)).values(), default=0)


def is_campaign(line: Entry) -> bool:
    """Whether a line is one of those with which a member asks for votes."""
    return line.kind is Kind.CAMPAIGNS or (line.kind in (Kind.ROLE, Kind.ENTERS) and line.other.endswith("candidate"))


def _lacks_leader(line: Entry) -> bool:
    return is_campaign(line) or line.kind in _OF_LOSSES or line.hint == NO_LEADER


def _finish(view: View, following: View | None) -> None:
    """Give a view its end and its confirmations."""
    limit = following.period.start if following else float("inf")
    times = sorted({time for line in view.lines for time in (line.time, line.last_time) if time <= limit})
    view.period = view.period._replace(end=times[-1]).last_until(limit)
    if following and following.is_start and view.period.value not in _EXITED:
        view.period = view.period.last_until(times[-1])  # It was killed at some time after its last line.
    elif following and following.period.value == Status.UP and view.period.value in _EXITED:
        view.period = view.period.last_until(times[0])  # The log lacks its start, so it may have been back at any time.
    if view.period.value == Status.LEADERLESS:
        # A log at the level of warnings has the complaints, but not the election that ends them.
        last = max((line.last_time for line in view.list_complaints()), default=times[0])
        if following is None and times[-1] - last > QUIET_S:
            view.period = view.period.last_until(last)
    elif view.period.value == Status.UP:
        if following and following.period.value not in _EXITED and not following.is_start:
            times = [times[0], *(time for time in times[1:] if time <= limit - NOTICE_S)]
        is_told = view.leader or view.lines[0].kind is Kind.ENTERS
        if is_told or times[-1] - times[0] >= NOTICE_S:
            view.confirmed = times
