"""The DaemonSet controller of the reference follows its specification while a former leader still acts."""

from kubeproof.conformance.run.limits import Limits
from kubeproof.conformance.scenarios.explore import How, explore
from kubeproof.conformance.systems.kubernetes.scripted import execution
from tests.conformance.systems.kubernetes.scripted.planting import plant


def list_refusals():
    return [*explore("scripted-paused-daemons", (), Limits()).details["refines"]["daemon_set"]["refused_by"]]


def test_only_the_cache_of_the_former_leader_explains_its_pod(monkeypatch):
    assert list_refusals() == []
    read = execution.read_daemon_cache
    monkeypatch.setattr(execution, "read_daemon_cache", lambda started, _resumed, now: read(started, None, now))
    assert "create.node_has_no_pod" in list_refusals()


def test_a_former_leader_that_repeats_its_creation_is_rejected():
    with plant("controllers/daemon_set.py", "in missing[:BURST]]", "in [*missing] * 2]"):
        assert "create.expects_no_pod" in list_refusals()


def test_a_lagging_watch_is_not_taken_for_a_wrong_write():
    assert explore("scripted-paused-daemons", ["delays=true"], Limits(), How(refines=("daemon_set",)))


def test_stale_informers_and_failed_requests_take_their_actions():
    counts = explore("scripted-stale-daemons", (), Limits()).details["refines"]["daemon_set"]
    assert counts["refused"] == 0
    assert {action for action, steps in counts["actions"].items() if not steps} == {"end", "time_out", "expire"}


def test_a_leader_that_ignores_its_expectations_is_rejected():
    with plant("client/workers.py", "self._written.setdefault(key, []).append(written)", "pass"):
        result = explore("scripted-stale-daemons", (), Limits())
    assert "create.expects_no_pod" in result.details["refines"]["daemon_set"]["refused_by"]
