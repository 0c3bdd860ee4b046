"""A watch that starts to lag at its process's own write finds missing expectations, and the main job tries it."""

import pytest

from kubeproof.conformance.commands.verify.claims import get_subject
from kubeproof.conformance.commands.verify.selection import read_selection
from kubeproof.conformance.scenarios.scenario import load
from kubeproof.conformance.systems.kubernetes.scripted.execution import LAG, Execution
from kubeproof.conformance.systems.kubernetes.scripted.model import model
from kubeproof.conformance.systems.kubernetes.scripted.scripts import SCRIPTS
from kubeproof.conformance.systems.kubernetes.scripted.watches import DELAY, Connection
from kubeproof.impl.apiserver.watch import Event
from kubeproof.impl.cloud import Cloud, cloud_controllers
from kubeproof.impl.controllers import all_controllers
from kubeproof.impl.release import DEFAULT_RELEASE, Release
from tests.conformance.systems.kubernetes.scripted.planting import plant

WITHOUT_LAGS = {
    "ephemeral-volume-controller",
    "pod-garbage-collector",
    "root-ca-cert-publisher",
    "ttl-after-finished-controller",
}
"""These controllers have no expectations, finalizers or status. They only create an object by its name, or delete one."""
AWAITS_WRITES = 'if request.method == "GET" or response.code >= 300:'


def find_violated(name: str, fault: str, release: Release = DEFAULT_RELEASE) -> set[str]:
    """Return the rules that a script violates with one fault of a kind, at any point."""
    script = SCRIPTS[name]()._replace(release=release)
    setup = Execution(script)
    faults = [each for offered in Execution(script, setup, [fault]).offers.values() for each in offered]
    assert faults
    return {rule for each in faults for rule in Execution(script, setup, [fault], [each]).steps[-1].violated}


def test_a_watch_delivers_what_precedes_the_write() -> None:
    events = [Event("MODIFIED", {"metadata": {"resourceVersion": str(revision)}}) for revision in (8, 9, 10, 11)]

    class Source:
        has_ended = False

        def __init__(self) -> None:
            self.left = events

        def take(self, _now: str) -> list[Event]:
            taken, self.left = self.left, []
            return taken

    connection = Connection(Source(), "pods", lambda _: "")
    connection.delay_from(10)
    assert [connection.take(""), connection.take("")] == [events[:2], []]
    connection.recover()
    assert connection.take("") == events[2:]


def test_only_such_a_lag_finds_a_job_that_does_not_await_the_removal_of_a_finalizer() -> None:
    assert not find_violated("counted-pods", LAG)
    with plant("client/workers.py", AWAITS_WRITES, AWAITS_WRITES.replace('== "GET"', 'in ("GET", "PATCH")')):
        assert "jobs_count_each_pod_once" in find_violated("counted-pods", LAG)
        assert not find_violated("counted-pods", DELAY)


def test_it_finds_a_job_that_does_not_await_the_removal_of_a_pod() -> None:
    with plant("client/workers.py", "if _removes_pod(request, response):", "if False:"):
        assert "jobs_count_each_pod_once" in find_violated("counted-pods", LAG)


@pytest.mark.parametrize("script", ["replica-set", "replication", "daemon-set"])
def test_it_finds_a_controller_without_expectations(script: str) -> None:
    with plant("client/workers.py", AWAITS_WRITES, "if True:"):
        assert find_violated(script, LAG)


def test_the_main_job_lets_each_controller_observe_its_writes_late() -> None:
    scenarios = [load(get_subject(name)) for name in read_selection() if name.startswith("explore/scripted/")]
    actors = set()
    for script in [SCRIPTS[each.options["script"]]() for each in scenarios if each.options.get("lags")]:
        execution = Execution(script, Execution(script), [LAG])
        actors |= {execution.steps[number - 1].what.actor for number in execution.offers}
    controllers = {each.name for each in (*all_controllers(), *cloud_controllers(Cloud()))}
    assert {*controllers, "kube-scheduler", "kubelet"} - actors == WITHOUT_LAGS


@pytest.mark.parametrize("script", ["job", "indexed-job", "work-queue"])
def test_the_surplus_pod_of_a_stale_job_is_counted_and_ends(script: str) -> None:
    """Before 1.36, a Job that observes its status late starts such a pod. The script stale-job reports that hazard."""
    assert not find_violated(script, LAG, Release.V1_34)


def test_the_number_of_a_revision_is_a_hazard_only_with_a_lag() -> None:
    assert find_violated("daemon-surge", LAG) == {"resync_changes_nothing"}
    assert [each.id for each in model("daemon-surge", lags=True).observable] == ["resync_changes_nothing"]
    assert "resync_changes_nothing" in [each.id for each in model("daemon-surge", delays=True).always]


def test_a_resync_repairs_a_stateful_set_after_a_lag() -> None:
    assert not find_violated("resynced-claim", LAG)
