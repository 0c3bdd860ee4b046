"""A stale cache fails at the guard of a named hypothesis, and a wrong decision on a current cache at another guard."""

from contextlib import suppress
from importlib import import_module

import pytest

from kubeproof.conformance.catalogue import load_model_factory
from kubeproof.conformance.explore.explorer import Broken, Exploration
from kubeproof.conformance.run.limits import Limits
from kubeproof.conformance.scenarios.refine import find_refinement_map, refine
from kubeproof.conformance.systems.kubernetes.scripted import execution
from kubeproof.conformance.systems.kubernetes.scripted.caches import read_sender_cache
from kubeproof.conformance.systems.kubernetes.scripted.objects import evict
from kubeproof.conformance.systems.kubernetes.scripted.script import Delay, Wait, patch
from kubeproof.conformance.systems.kubernetes.scripted.scripts import SCRIPTS
from kubeproof.impl.client.requests import SERVICES
from kubeproof.impl.release import Release

# The package exports functions with the names of these modules.
node_ipam = import_module("kubeproof.impl.controllers.node_ipam")
node_lifecycle = import_module("kubeproof.impl.controllers.node_lifecycle")


def find_reasons(specification, system, **options):
    """Return why steps are rejected: the hypothesis for which a guard stands, or else the guard."""
    model = load_model_factory(system)(**options)
    exploration = Exploration(model, Limits())
    with suppress(Broken):
        exploration.run()
    mapping = find_refinement_map(specification, model)
    reasons = {each.why.reason for each in refine(mapping, model, exploration.taken_steps()).refused}
    hypotheses = {reason: mapping.specification.find_hypothesis(reason) for reason in reasons}
    return {hypothesis.name if hypothesis else reason for reason, hypothesis in hypotheses.items()}


@pytest.fixture
def run_script(monkeypatch):
    """Run a shipped script with other actions and without rules, and return the reasons."""

    def run(specification, script, *actions, **options):
        changed = SCRIPTS[script]()._replace(rules=(), actions=actions)
        monkeypatch.setitem(SCRIPTS, script, lambda: changed)
        return find_reasons(specification, "scripted", script=script, **options)

    return run


def test_a_job_whose_cached_status_lacks_a_success():
    assert find_reasons("job", "scripted", script="stale-job", release=Release.V1_34) == {"own_status_observed"}
    assert find_reasons("job", "scripted", script="stale-job", release=Release.V1_34, fixed=True) == set()
    assert find_reasons("job", "scripted", script="stale-job") == set()


@pytest.mark.parametrize(
    ("name", "hide", "guards"),
    [
        ("job", lambda cache: cache._replace(pods=()), {"list_success.has_succeeded", "untrack.has_ended"}),
        ("job", lambda cache: cache._replace(responses=()), {"untrack.is_listed", "count.is_untracked"}),
        ("disruption", lambda cache: cache._replace(pods=()), {"allow.needed_are_healthy"}),
    ],
)
def test_a_write_that_only_the_store_justifies_is_rejected(monkeypatch, name, hide, guards):
    script = {"job": "job", "disruption": "budget"}[name]
    assert find_reasons(name, "scripted", script=script) == set()
    monkeypatch.setattr(execution, "read_sender_cache", lambda *state: (cache := read_sender_cache(*state)) and hide(cache))
    assert guards <= find_reasons(name, "scripted", script=script)


def test_a_budget_whose_controller_has_not_observed_a_deletion(run_script):
    # The controller forgets an eviction after two minutes.
    actions = evict("p"), Wait(121)
    assert run_script("disruption", "budget", *actions) == set()
    assert run_script("disruption", "budget", Delay(["pods"]), *actions) == {"observed_health"}


def test_a_node_whose_renewals_are_not_observed():
    options = {"script": "late-heartbeats", "delays": True}
    assert find_reasons("nodes", "scripted", **options) == {"prompt_watches"}
    assert find_reasons("nodes", "scripted", **options, fixed=True) == set()


def test_a_node_whose_cached_renewals_are_ignored(monkeypatch):
    assert find_reasons("nodes", "control-plane", cluster="renewed-lease", bugs=["unseen_renewals_missing"]) == {"prompt_watches"}
    monkeypatch.setattr(node_lifecycle, "_renewal", lambda _lease: "")
    assert "evict.grace_period" in find_reasons("nodes", "control-plane", cluster="renewed-lease")
    assert find_reasons("nodes", "scripted", script="late-heartbeats") == {"evict.grace_period"}


def test_a_range_that_another_leader_has_assigned(monkeypatch):
    reconcile = node_ipam._reconcile

    def trust_cache(cluster, size, bugs, view, first, *rest):
        # The injected bug also ignores the cached ranges in its first sync, which has no memory.
        return reconcile(cluster, size, bugs, view, first or 0, *rest)

    monkeypatch.setattr(node_ipam, "_reconcile", trust_cache)
    bugs = ["ranges_of_unseen_nodes_free"]
    assert find_reasons("cloud", "control-plane", cluster="node-ranges", bugs=bugs) == {"ranges_observed"}


def test_a_load_balancer_that_is_retried_after_its_finalizer_was_removed(run_script):
    creation = SCRIPTS["balancers"]().actions[0]
    actions = patch(SERVICES, "brief", metadata={"finalizers": None}), Wait(6)
    hypothesis = "finalizer_removal_observed"
    assert hypothesis not in run_script("cloud", "balancers", creation, *actions, errors=True)
    assert hypothesis in run_script("cloud", "balancers", creation, Delay(["services"]), *actions, errors=True)
