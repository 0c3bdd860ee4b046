"""Candidates compete for a Lease in an API server: one leads, the next one takes over when the Lease has expired."""

from __future__ import annotations

from dataclasses import replace

import pytest

from kubeproof.impl.apiserver.messages import Response
from kubeproof.impl.client.candidate import DEFAULT, WRITES_S, Call, Candidate
from kubeproof.impl.election import Options
from tests.impl.apiserver.client import Client

pytestmark = pytest.mark.fast


LEASE = "/apis/coordination.k8s.io/v1/namespaces/kube-system/leases/work"


class Election:
    """Candidates whose requests are answered at once, except for those that are cut off. Time is in seconds."""

    def __init__(self, *names: str, options: Options = DEFAULT) -> None:
        self.client, self.now = Client(), 0.0
        self.cut: set[str] = set()
        self.candidates = {name: Candidate("work", name, 0.0, lambda low, _: low, options) for name in names}
        for name, candidate in self.candidates.items():
            self._send(name, candidate.start(0.0, 0.0))

    def _send(self, name: str, calls: list[Call]) -> None:
        for number, request in calls:
            response: Response | None = None if name in self.cut else self.client.server.handle(request)
            if response:
                self._send(name, self.candidates[name].receive(number, response, self.now, self.now))

    def run(self, seconds: float) -> None:
        """Let time pass."""
        end = self.now + seconds
        while True:
            times = {name: time for name, each in self.candidates.items() if (time := each.next_time()) is not None}
            name = min(times, key=lambda each: times[each], default="")
            if not name or times[name] > end:
                break
            self.now = max(self.now, times[name])
            self._send(name, self.candidates[name].advance(self.now, self.now))
        self.now = end

    @property
    def leaders(self) -> list[str]:
        return [name for name, each in self.candidates.items() if each.leads]

    @property
    def holder(self) -> str:
        return str(self.client.get(LEASE)["spec"].get("holderIdentity", ""))


def test_the_first_leads_and_renews() -> None:
    election = Election("a", "b")
    election.run(60)
    assert (election.leaders, election.holder) == (["a"], "a")
    assert election.candidates["a"].may_write(election.now)


def test_a_leader_that_is_cut_off_stops_before_the_next_one_begins() -> None:
    election = Election("a", "b")
    election.run(10)
    election.cut.add("a")
    election.run(WRITES_S)
    assert not election.candidates["a"].may_write(election.now)
    assert election.holder == "a"
    election.run(20)
    assert (election.leaders, election.holder) == (["b"], "b")
    assert election.candidates["a"].has_ended


def test_a_leader_that_ends_releases_its_lease_if_it_is_told_to() -> None:
    for releases, holder in ((True, ""), (False, "a")):
        election = Election("a", options=replace(DEFAULT, release_on_cancel=releases))
        election._send("a", election.candidates["a"].stop(1.0, 1.0))
        assert (election.holder, election.leaders) == (holder, [])
