"""Candidates compete for a Lease in an API server: one leads, the next one takes over when the Lease has expired."""

import json
from dataclasses import replace

import pytest

from kubeproof.impl.apiserver.messages import Response
from kubeproof.impl.client.candidate import DEFAULT, WRITES_S, Call, Candidate, decode_record, encode_record, set_timing
from kubeproof.impl.election import LeaderElectionRecord, Options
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


@pytest.mark.parametrize(("seconds", "ticks"), [((15, 10, 2), (60, 40, 8, 20)), ((0.1, 0.1, 0.1), (3, 2, 1, 4))])
def test_flags_are_rounded_to_ticks_in_a_valid_order(seconds, ticks):
    options = set_timing(DEFAULT, *seconds)
    assert (options.lease_duration, options.renew_deadline, options.retry_period, options.request_timeout) == ticks


def test_a_record_is_the_spec_of_a_lease():
    record = LeaderElectionRecord("a", 60, None, 5, 2, "b")
    spec = {"holderIdentity": "a", "leaseDurationSeconds": 15, "leaseTransitions": 2, "preferredHolder": "b"}
    spec["renewTime"] = "1970-01-01T00:00:01.250000Z"
    assert (encode_record(record), decode_record(spec)) == (spec, record)


def start_leader():
    """Return a candidate that has created its Lease at time 100, the Lease, and its first renewal at time 102."""
    candidate = Candidate("work", "a", 100, max)
    [read] = candidate.start(100, 100)
    [creation] = candidate.receive(read.number, Response(404, {"reason": "NotFound"}), 100, 100)
    assert (candidate.is_holder, candidate.may_write(100)) == (False, False)
    lease = {"metadata": {"resourceVersion": "7"}, "spec": json.loads(creation.request.body)["spec"]}
    for call in candidate.receive(creation.number, Response(201, lease), 100, 100) + candidate.advance(100, 100):
        candidate.receive(call.number, Response(200, lease), 100, 100)
    assert (candidate.is_holder, candidate.next_time()) == (True, 102)
    [renewal] = candidate.advance(102, 102)
    assert json.loads(renewal.request.body)["metadata"]["resourceVersion"] == "7"
    return candidate, lease, renewal


def test_a_renewal_counts_from_its_request():
    candidate, lease, renewal = start_leader()
    candidate.receive(renewal.number, Response(200, lease), 105, 105)
    assert (candidate.may_write(108.9), candidate.may_write(109)) == (True, False)


@pytest.mark.parametrize(
    "response", [None, Response(500), Response(429), Response(400, {}), Response(409, {"reason": "Conflict"})]
)
def test_a_failed_renewal_is_followed_by_a_read_which_renews_nothing(response):
    candidate, lease, renewal = start_leader()
    [read] = candidate.receive(renewal.number, response, 103, 103)
    [update] = candidate.receive(read.number, Response(200, lease), 103, 103)
    assert (read.request.method, update.request.method, candidate.may_write(107)) == ("GET", "PUT", False)


def test_the_failure_of_a_request_that_has_timed_out_does_not_fail_the_next():
    candidate, lease, renewal = start_leader()
    assert (candidate.advance(106, 106), candidate.next_time()) == ([], 107)
    [read] = candidate.advance(107, 107)
    assert candidate.receive(renewal.number, None, 108, 108) == []
    [update] = candidate.receive(read.number, Response(200, lease), 108, 108)
    candidate.advance(112, 112)
    assert candidate.has_ended
    assert candidate.receive(update.number, None, 113, 113) == candidate.stop(113, 113) == []


def test_a_standby_waits_for_the_time_that_it_has_drawn():
    candidate = Candidate("work", "b", 100, lambda low, _high: low + 4)
    [read] = candidate.start(100, 100)
    candidate.receive(read.number, None, 101, 101)
    assert (candidate.advance(103.5, 103.5), candidate.next_time()) == ([], 104)
    assert len(candidate.advance(104, 104)) == 1
