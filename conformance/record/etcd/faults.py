"""The faults that `record etcd` injects into its own cluster, and their order.

A round has each chosen fault at a random time, and at each moment of moments.py that it suits. A recording completes its first
round however few requests it has, so no kind of moment is left to chance.
"""

import sys
from collections.abc import Callable, Iterator, Sequence
from contextlib import contextmanager, nullcontext
from random import Random
from typing import NamedTuple

from kubeproof.conformance.record.etcd.client import Failed
from kubeproof.conformance.record.etcd.endpoint import Endpoint
from kubeproof.conformance.record.etcd.load import Load
from kubeproof.conformance.record.etcd.moments import Aim, Moment, Need, describe_moments, describe_omission, select_moments
from kubeproof.conformance.record.etcd.server import START_S, Cluster, Member
from kubeproof.conformance.record.etcd.traffic import parse_release
from kubeproof.impl.etcd.requests import MoveLeaderRequest


class Outage(NamedTuple):
    """A way to take a member away for a while, with the actions of its two events in a Run."""

    action: str
    start: Callable[[Member], None]
    return_action: str
    end: Callable[[Member], None]
    longest_s: float


def _kill(member: Member) -> None:
    if not member.was_ended:  # A crash at a write has already happened.
        member.kill()


OUTAGES = {
    "kill": Outage("crash", _kill, "start", Member.start, 0.5),
    "restart": Outage("stop", Member.stop, "start", Member.start, 0.5),
    "pause": Outage("pause", Member.pause, "resume", Member.resume, 2.0),  # That is often longer than an election takes.
}
FAULTS = (*OUTAGES, "leader")
CALM_S = 3.0
"""Each round starts with this time without a fault, in which a stream gets congested and short leases expire."""
TRANSFER_ATTEMPTS = 3
"""A leader aborts a transfer if its successor does not catch up within an election timeout, as happens on a busy machine."""

Step = tuple[str, Moment | None]
"""A fault, and its moment unless it comes at a random time."""


def plan_round(faults: Sequence[str], moments: Sequence[Moment], number: int, random: Random) -> list[Step]:
    """Return the faults of a round. A moment that suits several of them gets the next one in each round."""
    steps: list[Step] = [(fault, None) for fault in faults]
    for moment in moments:
        suitable = [fault for fault in moment.faults if fault in faults]
        steps += [(suitable[number % len(suitable)], moment)] * moment.tries
    random.shuffle(steps)
    return steps


def choose_moments(faults: Sequence[str], members: int, platform: str) -> tuple[list[Moment], list[str]]:
    """Return the moments for a cluster of our own, and a sentence for each of the others."""
    available = [Need.PROCESS, Need.COMPACTION, Need.STRESS]
    if platform == "linux":
        available.append(Need.LINUX)
    if members >= 3:
        available.append(Need.PEERS)
    possible, omitted = select_moments(available)
    chosen = []
    for moment in possible:
        if set(moment.faults) & set(faults):
            chosen.append(moment)
        else:
            omitted.append(describe_omission(moment, f"--faults {moment.faults[0]}"))
    return chosen, omitted


class Injector:
    """Injects one fault at a time into a cluster under load, and counts the moments."""

    def __init__(self, cluster: Cluster, load: Load, faults: Sequence[str], seed: int) -> None:
        self._cluster = cluster
        self._load = load
        self._faults = faults
        self._seed = seed
        self._moments, self._omitted = choose_moments(faults, len(cluster.members), sys.platform)
        self._tried: list[str] = []
        self._reached: list[str] = []
        self._transfers: list[str] = []
        """Why each transfer of the leadership has failed, or "" if it has not."""

    def run(self, first_calm_s: float) -> list[Endpoint]:
        """Inject a whole round, and more faults until the clients are done. Returns a member that has not come back, if any."""
        load = self._load
        random = Random(self._seed)
        number = 0
        while True:
            load.wait(load.is_done, CALM_S if number else first_calm_s)
            for fault, moment in plan_round(self._faults, self._moments, number, random):
                if load.wait(load.is_done, random.uniform(0.2, 0.6)):
                    return []
                # How many numbers a fault draws depends on the cluster's responses, and must not change the next faults.
                own_random = Random(random.random())
                if fault not in OUTAGES:
                    self._transfers.append(self._move_leader(own_random))
                elif down := self._take_away(OUTAGES[fault], moment, own_random):
                    return down
            load.awaits_faults = False
            number += 1

    def describe(self) -> list[str]:
        """Return the lines of the result about the moments, and about a fault that never took place."""
        lines = [describe_moments(self._tried, self._reached), *self._omitted] if self._tried else [*self._omitted]
        if self.lacks_transfer:
            lines.append(f"no leadership transfer: {self._transfers[-1]}")
        return lines

    @property
    def lacks_transfer(self) -> bool:
        """Whether each attempt at the fault `leader` has failed. No other fault can fail to take place."""
        return bool(self._transfers) and all(self._transfers)

    def await_leader(self) -> Member | None:
        """Return the leader, after the election if one is under way."""
        if leader := self._cluster.find_leader():
            return leader
        self._load.read_at(self._load.members.all, START_S)
        return self._cluster.find_leader()

    def _take_away(self, outage: Outage, moment: Moment | None, random: Random) -> list[Endpoint]:
        load = self._load
        member = self.await_leader() if moment and moment.is_for_leader else random.choice(self._cluster.members)
        is_target = member is not None
        member = member or self._cluster.members[0]
        endpoint = next(endpoint for endpoint in load.members.all if endpoint.name == member.name)
        aim = Aim(load, [endpoint], random, member)
        offset = member.log.tell()
        with moment.reach(aim) if moment else nullcontext(False) as is_reached:
            outage.start(member)
            with self._record(outage.action, member, moment, offset, is_reached=is_reached and is_target):
                if not member.is_running:  # So the first request after its start is a read of all keys.
                    load.members.down.add(endpoint)
                if moment and moment.during_outage:
                    moment.during_outage(aim)
                else:
                    load.sleep(random.uniform(0.05, outage.longest_s))
                load.log.write(outage.return_action, member.name)
                outage.end(member)
                return load.read_at([endpoint], START_S)

    @contextmanager
    def _record(self, action: str, member: Member, moment: Moment | None, offset: int, *, is_reached: bool) -> Iterator[None]:
        """Write the event of a fault. Only the recovery in the block shows whether the fault has hit its moment."""
        entry = self._load.log.reserve(action, member.name)
        try:
            yield
        finally:
            args = {}
            if moment:
                self._tried.append(moment.name)
                if is_reached and moment.evidence in member.log.read(offset):
                    self._reached.append(moment.name)
                    args["moment"] = moment.name
            self._load.log.settle(entry, is_kept=True, **args)

    def _move_leader(self, random: Random) -> str:
        """Transfer leadership to another member. Returns why that has failed, or ""."""
        if len(self._cluster.members) < 2:
            return "it needs at least two members"
        if parse_release(self._cluster.version) < (3, 3):
            return "it needs etcd 3.3 or later"
        for _ in range(TRANSFER_ATTEMPTS):
            failure = self._request_transfer(random)
            if not failure:
                break
        return failure

    def _request_transfer(self, random: Random) -> str:
        leader = self.await_leader()
        if leader is None:
            return "no member was the leader"
        successor = random.choice([member for member in self._cluster.members if member is not leader])
        try:
            with successor.connect() as successor_client, leader.connect() as client, self._load.hurry():
                client.call(MoveLeaderRequest(successor_client.fetch_status().member))
                self._load.log.write("move_leader", leader.name, to=successor.name)
        except Failed as failure:
            return f"the transfer from {leader.name} to {successor.name} has failed: {failure}"
        return ""
