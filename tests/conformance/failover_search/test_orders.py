"""The violation of an invariant in a failover has an ordinary order, or says which component must be slow."""

from math import inf

import pytest

from kubeproof.conformance.commands.explore.inputs import UserInputs, explore_input
from kubeproof.conformance.run.disk import kept
from kubeproof.conformance.run.limits import Limits
from kubeproof.conformance.scenarios import orders
from kubeproof.conformance.scenarios.explore import How
from tests.commands import run
from tests.conformance.failover_search.files import make_workload, write_objects

pytestmark = pytest.mark.long

WEB = make_workload("Deployment", "web", 2, strategy={"rollingUpdate": {"maxSurge": 1, "maxUnavailable": 0}})
RULE = '[invariants.{}]\nresources = "deployments"\nalways = "{}"\n'
# A fourth pod is ready only if the new ReplicaSet's second one overtakes the deletion of an old one.
FEW = RULE.format("few", "readyPods.size() <= 3")
ACCEPT = '[[accept]]\nproperty = "few"\nif_slow = true\nreason = "it is rare"\n'


def search(folder, configuration, fault="none"):
    (folder / "kubeproof.toml").write_text(configuration)
    write_objects(folder / "web.yaml", WEB)
    options = ["--set", f"fault={fault}", "delays=0", "--jobs", "1", "--no-suggestions", "--out", "runs", "-v"]
    return run(["failover", "--search", "web.yaml", *options], folder)


def test_a_violation_without_an_ordinary_order_names_the_slow_component(tmp_path):
    done = search(tmp_path, FEW)
    assert done.returncode == 1
    assert done.stdout.count("must be slow") == 1
    assert "this needs a delay: the ReplicaSet controller must be slow" in done.stdout
    assert '{ property = "few", if_slow = true' in done.stdout


def test_an_accepted_delay_is_named_and_leaves_no_property_unchecked(tmp_path):
    done = search(tmp_path, FEW + ACCEPT)
    assert done.returncode == 0
    assert "it is rare" in done.stdout
    assert "the workload can recover" in done.stdout


@pytest.mark.parametrize(
    ("configuration", "fault", "expected"),
    [
        (RULE.format("few", "readyPods.size() <= 2") + ACCEPT, "none", "[few]"),
        (FEW + ACCEPT, "crash", "controller-manager-1 crashes"),
        (FEW + RULE.format("old", "pods.exists(p, p.spec.containers[0].image == 'web:1')") + ACCEPT, "none", "[old]"),
    ],
    ids=["ordinary", "explained-by-the-fault", "another-rule"],
)
def test_accepting_delays_accepts_no_ordinary_order(configuration, fault, expected, tmp_path):
    done = search(tmp_path, configuration, fault)
    assert done.returncode == 1
    assert expected in done.stdout
    assert "must be slow" not in done.stdout
    [saved] = tmp_path.glob("runs/**/*.ndjson")
    assert run(["replay", str(saved)], tmp_path).stdout.startswith("REPRODUCED")


def test_an_acceptance_for_another_workload_does_not_count(tmp_path):
    assert search(tmp_path, FEW + ACCEPT + 'object = "deployment/api"').returncode == 1


def test_a_delay_is_accepted_only_once_the_search_for_an_ordinary_order_has_finished(tmp_path, monkeypatch):
    monkeypatch.chdir(tmp_path)
    monkeypatch.delenv(kept.SWITCH)
    monkeypatch.setattr("kubeproof.IMPORTED_AT", inf)
    monkeypatch.setenv("XDG_CACHE_HOME", str(tmp_path / "cache"))
    monkeypatch.setattr(orders, "STATES_MAX", 1)
    (tmp_path / "kubeproof.toml").write_text(FEW)
    question = "failover", ["fault=none", "delays=0"], UserInputs([write_objects(tmp_path / "web.yaml", WEB)])
    found = explore_input(*question, Limits(), How(keeps_result=True))
    assert (found.verdict, found.details.violation.slow.is_needed) == ("violated", False)
    assert explore_input(*question, Limits(3600), How()).details.violation.slow.is_needed
    (tmp_path / "kubeproof.toml").write_text(FEW + ACCEPT)
    found = explore_input(*question, Limits(), How(keeps_result=True))
    assert (found.details.properties["few"], found.details.properties["bound_once"]) == ("unknown", "holds")
    assert "before it was known whether the violation of few needs a delay" in found.message
    assert explore_input(*question, Limits(3600), How(keeps_result=True)).verdict == "holds"


@pytest.mark.parametrize(("uncounted", "needs_failure"), [(1, False), (2, True)])
def test_a_job_counts_its_pods_before_its_next_sync_unless_a_request_fails(uncounted, needs_failure, tmp_path):
    write_objects(tmp_path / "job.yaml", make_workload("Job", "work", completions=3))
    rule = f'counted=objects("jobs").all(j, objects("pods").size() <= j.status.?succeeded.orValue(0) + {uncounted})'
    options = ["--set", "fault=none", "delays=0", "deletions=0", "--jobs", "1", "--no-suggestions"]
    done = run(["failover", "--search", "job.yaml", "--always", rule, *options], tmp_path)
    assert done.returncode == 1
    assert ("a status write of the Job controller must fail" in done.stdout) == needs_failure
