"""Collects the writes of each election's Lease, with what the logs prove about their senders and times.

The writes are grouped into sequences without a missing version. A sequence also ends where something happens that no elector
does, such as a deletion. That is outside of the specification, and becomes a gap.
"""

from bisect import bisect_left
from collections import defaultdict
from dataclasses import dataclass
from itertools import pairwise
from math import ceil, floor
from typing import NamedTuple

from kubeproof.conformance.systems.kubernetes.logs.facts import facts
from kubeproof.conformance.systems.kubernetes.logs.facts.clocks import CLOCKS_DIFFER_S, Moment, Window, measure_seconds_between
from kubeproof.conformance.systems.kubernetes.logs.facts.facts import Outcome, Request
from kubeproof.conformance.systems.kubernetes.logs.facts.objects import LeaseSpec
from kubeproof.conformance.systems.kubernetes.logs.facts.processes import API_SERVER, LEASE_OF_API_SERVERS, NO_ELECTORS
from kubeproof.conformance.systems.kubernetes.logs.history.history import Version
from kubeproof.conformance.systems.kubernetes.logs.rules.elections import get_election_spec
from kubeproof.conformance.systems.kubernetes.logs.rules.leaders import UNGUARDED
from kubeproof.conformance.systems.kubernetes.logs.rules.rule import Rule, Shared

SHORTEST_LEASE_MS = 1000
"""A record without a duration gets this one, which any wait may have reached."""
RECORD_PRECISION_S = 1.0
"""client-go compares records with times in whole seconds, so a candidate may overlook the later renewals of one second."""


class Activity(NamedTuple):
    """A write of a leader to another object, which came at least so long after its last write of the Lease."""

    after_ms: int
    place: int
    successor: str = ""
    """The candidate that had certainly taken the Lease by then, if there is one."""


@dataclass(slots=True)
class LeaseWrite:
    """An accepted write that has made the version `at` of a Lease, in place of the version `over`. That is 0 for a creation."""

    at: int
    over: int
    place: int
    spec: LeaseSpec
    request: Request | None
    moment: Moment
    sender: str = ""
    """The identity of its candidate."""
    interval_ms: int = 0
    """The time since the previous write, by the logs."""
    longest_wait_ms: int | None = None
    """How long its sender can have known the previous version at most; None if the logs do not tell."""
    last_activity: Activity | None = None

    @property
    def holder(self) -> str:
        return self.spec.holder_identity or ""

    @property
    def duration_ms(self) -> int:
        return max(1000 * (self.spec.lease_duration_seconds or 0), SHORTEST_LEASE_MS)


class WriteSequence(NamedTuple):
    """Consecutive writes of a Lease. Without bodies, the logs show only who has written it, and in place of which version."""

    lease: str
    writes: list[LeaseWrite]
    has_bodies: bool = True


class _Renewal(NamedTuple):
    """A write whose request is in the logs, and the next one."""

    request: Request
    write: LeaseWrite
    following: LeaseWrite
    sequence: WriteSequence


class Interference(NamedTuple):
    """Something that no elector does to a Lease."""

    lease: str
    what: str
    place: int
    limitation: str = "the specification has only the updates of electors"


class Leases(Rule):
    """Collects instead of checking. Its `sequences` are complete after the history has ended."""

    on_heartbeat = ""

    def __init__(self, shared: Shared) -> None:
        super().__init__(shared)
        self.sequences: list[WriteSequence] = []
        self.interferences: list[Interference] = []
        self._latest: dict[str, WriteSequence] = {}
        self._aliases: dict[int, int] = {}
        """For a version that has changed only metadata, the one with the same record."""
        self._without_bodies: dict[str, dict[tuple[int, float], Request]] = defaultdict(dict)
        self._activities: dict[str, list[Request]] = defaultdict(list)

    def changed(self, version: Version, known: Version | None) -> None:
        if version.life.resource == "leases":
            self._take_version(version, known)
        elif version.write is not None and version.life.resource not in UNGUARDED:
            self._take_activity(version.write)

    def responded(self, outcome: Outcome, _window: Window) -> None:
        request = outcome.request
        lease = outcome.name
        if outcome.result not in facts.SUCCESSES:
            return
        if outcome.resource not in UNGUARDED:
            self._take_activity(request)
        elif outcome.resource == "leases" and (lease in self._latest or lease in self.processes.without_bodies):
            if request.verb == "delete":
                self.interferences.append(Interference(lease, f"{self._name(request)} deletes it", request.place))
            elif request.verb == "update" and request.expected and request.actor:
                self._without_bodies[lease][request.expected, request.began] = request

    def end(self) -> None:
        for sequence in self.sequences:
            for previous, write in pairwise(sequence.writes):
                self._measure_wait(previous, write)
        with_bodies = {sequence.lease for sequence in self.sequences if len(sequence.writes) > 1}
        for lease, updates in self._without_bodies.items():
            if lease not in with_bodies:
                self.sequences.append(self._order_updates(lease, [updates[key] for key in sorted(updates)]))
        self._attribute_activities()

    def _take_version(self, version: Version, known: Version | None) -> None:
        lease = version.life.name
        request = version.write
        spec = get_election_spec(version)
        sequence = self._latest.pop(lease, None)
        if sequence is not None and not version.exists:
            self.interferences.append(Interference(lease, f"{self._name(request)} deletes it", version.place))
        if spec is None or not version.exists:
            return
        place = request.place if request else version.place
        write = LeaseWrite(
            version.at, 0, place, spec, request, self.clocks.bound_change_time(request), spec.holder_identity or ""
        )
        if sequence is not None and known is not None and _follows(version, known):
            previous = sequence.writes[-1]
            if spec.strategy and write.holder != previous.holder:
                self.interferences.append(Interference(lease, "the API server elects its holder", place))
            elif request is not None and not self._is_of_elector(request, lease) and spec != previous.spec:
                self.interferences.append(Interference(lease, f"{self._name(request)} changes it by {request.verb}", place))
            else:
                self._latest[lease] = sequence
                self._extend(sequence, write)
                return
        self._latest[lease] = WriteSequence(lease, [write])
        self.sequences.append(self._latest[lease])

    def _extend(self, sequence: WriteSequence, write: LeaseWrite) -> None:
        previous = sequence.writes[-1]
        expected = write.request.expected if write.request else 0
        write.over = self._aliases.get(expected, expected) if expected not in (0, write.at) else previous.at
        if write.spec == previous.spec and write.over == previous.at:
            self._aliases[write.at] = previous.at
            return
        write.sender = write.holder or self._identify_releaser(sequence, write)
        sequence.writes.append(write)

    def _is_of_elector(self, request: Request, lease: str) -> bool:
        product = self.processes.actors[request.actor].product
        is_candidate = product not in NO_ELECTORS or (product, lease) == (API_SERVER, LEASE_OF_API_SERVERS)
        return is_candidate and request.verb in ("create", "update")

    def _name(self, request: Request | None) -> str:
        return str(self.processes.actors[request.actor if request else facts.NO_ACTOR])

    def _identify_releaser(self, sequence: WriteSequence, release: LeaseWrite) -> str:
        """Return the identity of the process that has sent a release. It is the holder's unless the logs prove another."""
        request = release.request
        holders = [write.holder for write in reversed(sequence.writes) if write.holder]
        if not holders:
            return self._name(request)
        if request is None or not request.actor or holders[0] not in self.processes.holders.get(sequence.lease, ()):
            return holders[0]
        role = self.processes.find_role(request.actor, sequence.lease)
        own = (holder for holder in holders if role is not None and holder in role.identities)
        return next(own, self._name(request))

    def _measure_wait(self, previous: LeaseWrite, write: LeaseWrite) -> None:
        """Bound the time between two writes by the servers' clocks, or else by the times in the records."""
        first = previous.moment.after
        last = write.moment.before
        interval = measure_seconds_between(previous.spec.renew_time or "", write.spec.renew_time or "")
        longest = None if interval is None else interval + CLOCKS_DIFFER_S
        if first is not None and last is not None:
            margin = max(self.clocks.compute_margin(first.clock, last.clock), RECORD_PRECISION_S)
            longest = last.ended - first.began + margin
        if previous.request is not None and write.request is not None:
            interval = write.request.ended - previous.request.ended
        write.interval_ms = max(floor(1000 * (interval or 0)), 0)
        if longest is not None and write.over == previous.at:
            write.longest_wait_ms = max(ceil(1000 * longest), 0)

    def _take_activity(self, request: Request) -> None:
        """Keep a write if it is certain which candidate has sent it, and which Lease guards it."""
        roles = self.processes.roles(request.actor)
        if len(roles) == 1 and not roles[0].is_ambiguous:
            self._activities[roles[0].lease].append(request)

    def _attribute_activities(self) -> None:
        """Give each write of a Lease the last activity of its sender before that writes the Lease again."""
        timelines: dict[tuple[str, str], list[_Renewal]] = defaultdict(list)
        for sequence in self.sequences:
            for write, following in pairwise(sequence.writes):  # After the last, it may have used a server without a log.
                if write.request is not None:
                    identity = write.sender if sequence.has_bodies else self.processes.make_identity(write.request.actor)
                    timelines[sequence.lease, identity].append(_Renewal(write.request, write, following, sequence))
        for lease, requests in self._activities.items():
            for request in requests:
                earlier = []
                for identity in self.processes.roles(request.actor)[0].identities:
                    timeline = timelines[lease, identity]
                    index = bisect_left(timeline, request.began, key=_get_end)
                    earlier += timeline[index - 1 : index]
                if earlier:
                    self._note_activity(max(earlier, key=_get_end), request)
                elif not any(known.lease == lease for known in self.interferences):
                    self._note_standby(lease, request)

    def _note_standby(self, lease: str, request: Request) -> None:
        """Note a write of a candidate that the logs have never shown as holder, if another one holds the Lease at that time."""
        own = self.processes.roles(request.actor)[0].identities
        for sequence in self.sequences:
            if sequence.lease != lease or not sequence.has_bodies:
                continue
            index = bisect_left(sequence.writes, request.ended, key=lambda write: write.request.began if write.request else 0)
            if not 0 < index < len(sequence.writes):
                continue
            before, after = sequence.writes[index - 1 : index + 1]
            if before.holder == after.holder and before.holder not in ("", *own) and self._is_after(request, before):
                what = f"{self._name(request)} writes another object while {before.holder} holds it"
                limitation = "the specification explains that only by a paused leader from before the logs"
                self.interferences.append(Interference(lease, what, request.place, limitation))

    def _note_activity(self, renewal: _Renewal, request: Request) -> None:
        _, write, following, sequence = renewal
        final = sequence.writes[-1].request
        if not write.holder or final is None or final.ended < request.began:
            return
        margin = self.clocks.compute_margin(renewal.request.clock, request.clock, is_trusting=True)
        activity = Activity(max(floor(1000 * (request.began - renewal.request.ended - margin)), 0), request.place)
        if following.holder not in ("", write.holder) and self._is_after(request, following):
            # That proves the end of its lease better than the clocks do.
            activity = Activity(max(activity.after_ms, write.duration_ms), request.place, following.holder)
        elif not sequence.has_bodies:
            return  # Without the lease's duration, the time says nothing.
        write.last_activity = max(activity, write.last_activity or activity)

    def _is_after(self, request: Request, write: LeaseWrite) -> bool:
        if request.is_new and request.at:
            return request.at > write.at
        return write.request is not None and self.clocks.precedes(write.request, request, is_trusting=True)

    def _order_updates(self, lease: str, updates: list[Request]) -> WriteSequence:
        """Return updates without bodies as writes. Each counts as the one that has made the next version that is replaced."""
        versions = sorted({update.expected for update in updates})
        successors = dict(pairwise([*versions, versions[-1] + 1]))
        writes = []
        for update in updates:
            sender = self.processes.actors[update.actor].process
            at = successors[update.expected]
            writes.append(LeaseWrite(at, update.expected, update.place, LeaseSpec(sender), update, Moment(update), sender))
        return WriteSequence(lease, writes, has_bodies=False)


def _get_end(renewal: _Renewal) -> float:
    return renewal.request.ended


def _follows(version: Version, known: Version) -> bool:
    """Return whether a version has replaced the known one, or an even older one, which a server must not allow."""
    expected = version.write.expected if version.write else 0
    return known is version.before and (version.is_direct or 0 < expected <= known.at)
