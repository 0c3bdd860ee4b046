"""The requests of coordinated leader election (KEP-4355)."""

from random import Random

import pytest

from kubeproof.impl.apiserver.alone import Alone
from kubeproof.impl.apiserver.messages import Response
from kubeproof.impl.apiserver.settings import Settings
from kubeproof.impl.client.coordination import LEASE_CANDIDATES, make_candidacy, make_coordinator
from kubeproof.impl.client.requests import LEASES
from kubeproof.impl.client.times import micro_timestamp, timestamp
from kubeproof.impl.election.coordinator import Coordinator
from tests.impl.controllers.world import World

LEASE = LEASES.path("kube-system", "work")
CANDIDATES = LEASE_CANDIDATES.path("kube-system")
GRANT = ["POST leases", "GET work", "PUT work"]


class Election(World):
    def __init__(self, make, *arguments):
        super().__init__()
        self.server = Alone(lambda: timestamp(self.now), Random(1), settings=Settings(coordinates_elections=True))
        self.manager = make(lambda: self.now, *arguments)(self._handle, list)

    def add(self, name, version="1.36.0", lease="work", age_s=0):
        spec = {"leaseName": lease, "binaryVersion": version, "emulationVersion": version, "strategy": "OldestEmulationVersion"}
        self.create(name, CANDIDATES, spec=spec | {"renewTime": micro_timestamp(self.now - age_s)})

    def set_time(self, name, field):
        self.patch(f"{CANDIDATES}/{name}", {"spec": {field: micro_timestamp(self.now)}})

    def list_requests(self, seconds=0, late=()):
        self.requests.clear()
        self.pass_time(seconds, late)
        return [f"{request.method} {request.path.rpartition('/')[2]}" for request in self.requests]


def test_a_candidate_renews_every_five_minutes_and_after_a_ping():
    election = Election(make_candidacy, "work", "a", "1.36.3", "1.36.0")
    assert election.list_requests(299) == ["GET a", "POST leasecandidates"]
    assert election.list_requests(2) == ["GET a", "PUT a"]
    election.set_time("a", "pingTime")
    assert election.list_requests() == ["GET a", "PUT a"]
    election.send("DELETE", f"{CANDIDATES}/a")
    assert election.list_requests() == []


def test_the_oldest_candidate_that_acknowledges_a_ping_gets_the_lease():
    election = Election(make_coordinator)
    for name, version in (("a", "1.36.0"), ("b", "1.35.0"), ("dead", "1.34.0")):
        election.add(name, version, age_s=60)
    assert election.list_requests(1) == ["PUT a", "PUT b", "PUT dead"]
    election.set_time("a", "renewTime")
    election.set_time("b", "renewTime")
    assert election.list_requests(3) == []
    assert election.list_requests(1) == ["POST leases", "POST leases", "GET work"]
    assert election.get(LEASE)["spec"]["holderIdentity"] == "b"


def test_a_holder_is_asked_to_yield_only_to_an_older_candidate_for_its_lease():
    election = Election(make_coordinator)
    election.add("a")
    election.add("other", "1.34.0", lease="other")
    election.settle()
    election.add("b", "1.35.0")
    assert election.list_requests()[:3] == GRANT
    spec = election.get(LEASE)["spec"]
    assert (spec["holderIdentity"], spec["preferredHolder"]) == ("a", "b")


def test_pings_time_out_together_and_are_repeated_five_seconds_later():
    election = Election(make_coordinator)
    election.add("a", age_s=60)
    election.add("b", age_s=60)

    def time_out():
        election.now += 30
        return Response(500)

    election.before("PUT", time_out)
    assert election.list_requests(34) == ["PUT a"]
    assert election.list_requests(1) == ["PUT a", "PUT b"]


@pytest.mark.parametrize(("requeues", "later"), [(False, []), (True, ["PUT a"])])
def test_a_failed_grant_is_repeated_only_with_the_fix(requeues, later):
    election = Election(make_coordinator, Coordinator(requeue_after_error=requeues))
    election.add("a")
    election.before("POST", lambda: Response(500))
    assert election.list_requests(5) == ["POST leases", *later]


def test_an_expired_candidate_is_read_again_before_its_deletion():
    election = Election(make_coordinator)
    for name in ("deleted", "expired", "renewed"):
        election.add(name, age_s=1800)
    election.manager.update(election.now)
    election.send("DELETE", f"{CANDIDATES}/deleted")
    election.set_time("renewed", "renewTime")
    assert election.list_requests(late=[LEASE_CANDIDATES]) == ["GET deleted", "GET expired", "DELETE expired", "GET renewed"]
