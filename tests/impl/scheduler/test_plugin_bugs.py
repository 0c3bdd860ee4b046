"""Each bug of a released plugin shows in a decision, and without the bug the decision is right."""

from dataclasses import replace

import pytest

from kubeproof.impl.scheduler.configuration import DEFAULT
from kubeproof.impl.scheduler.framework.bugs import AS_RELEASED, CORRECT, KNOWN_BUGS
from kubeproof.impl.scheduler.plugins import DEFAULT_PROFILE
from kubeproof.impl.scheduler.plugins.default_preemption import DefaultPreemption
from kubeproof.impl.scheduler.scheduler import Scheduler
from tests.impl.scheduler.objects import HOSTNAME, REQUIRED, ZONE, decide, node, pod, selecting

HIGH = {"priority": 100}
TAINT = {"key": "closed", "effect": "NoSchedule"}


def far_from(*apps, **term):
    return {"podAntiAffinity": {REQUIRED: [{"topologyKey": HOSTNAME, "labelSelector": selecting(app), **term} for app in apps]}}


def spread(selector):
    return [{"topologyKey": ZONE, "maxSkew": 1, "whenUnsatisfiable": "DoNotSchedule", "labelSelector": selector}]


def outcome(decision):
    """The node that the pod gets, or waits for."""
    return decision.node or (decision.post_filter.chosen.node if decision.post_filter.chosen else "")


def excluded_namespaces_match(profile):
    namespaces = [{"metadata": {"name": name, "labels": {"team": name}}} for name in ("default", "infra")]
    others = {"matchExpressions": [{"key": "team", "operator": "NotIn", "values": ["infra"]}]}
    cluster = {"namespaces": namespaces, "nodes": [node("a")], "pods": [pod("cache", "a", app="cache", namespace="infra")]}
    return outcome(decide(pod("new", affinity=far_from("cache", namespaceSelector=others)), cluster, profile))


def terminating_pods_leave_domains(profile):
    there = [pod("web-1", "a", app="web", **HIGH), pod("old", "a", app="web", is_ending=True), pod("bystander", "a", cpu="2")]
    cluster = {"nodes": [node("a", "a", cpu="4"), node("b", "b", taints=[TAINT])], "pods": there}
    return outcome(
        decide(pod("new", cpu="2", app="web", topologySpreadConstraints=spread(selecting("web")), **HIGH), cluster, profile)
    )


def pod_level_requests_not_scored(profile):
    cluster = {"nodes": [node("small", cpu="4"), node("big", cpu="16")], "pods": [pod("old", "big", cpu="5")]}
    new = pod("new", cpu="0", resources={"requests": {"cpu": "3"}})
    del new["spec"]["containers"][0]["resources"]
    return outcome(decide(new, cluster, profile))


def nominated_anti_affinity_unseen(profile):
    loner = pod("loner", affinity=far_from("web"), status={"nominatedNodeName": "a"}, **HIGH)
    return outcome(decide(pod("new", app="web"), {"nodes": [node("a")], "pods": [loner]}, profile))


def claims_of_others_freed(profile):
    claim = {"metadata": {"name": "data", "namespace": "default"}, "spec": {"accessModes": ["ReadWriteOncePod"]}}
    claim |= {"status": {"phase": "Bound"}}
    claim["metadata"]["annotations"] = {"pv.kubernetes.io/bind-completed": "yes"}
    claim["spec"]["volumeName"] = "disk"
    data = {"volumes": [{"name": "data", "persistentVolumeClaim": {"claimName": "data"}}]}
    there = [pod("user", "a", **HIGH, **data), pod("other", "b", namespace="other", **data)]
    cluster = {"nodes": [node("a"), node("b")], "pods": there, "persistentvolumeclaims": [claim]}
    cluster["persistentvolumes"] = [{"metadata": {"name": "disk"}}]
    return outcome(decide(pod("new", **HIGH, **data), cluster, profile))


def shared_ports_freed(profile):
    port = {"containers": [{"name": "main", "ports": [{"hostPort": 80}]}]}
    cluster = {"nodes": [node("a")], "pods": [pod("1", "a", **HIGH, **port), pod("2", "a", **port)]}
    return outcome(decide(pod("new", **HIGH, **port), cluster, profile))


def nomination_outlives_rejection(profile):
    claim = {"name": "data", "persistentVolumeClaim": {"claimName": "gone"}}
    new = pod("new", volumes=[claim], status={"nominatedNodeName": "a"})
    return "" if decide(new, {"nodes": [node("a")]}, profile).post_filter.loses_nomination else "a"


def empty_selector_spreads_nothing(profile):
    cluster = {"nodes": [node("a", "a", cpu="9"), node("b", "b", taints=[TAINT])], "pods": [pod("1", "a"), pod("2", "a")]}
    return outcome(decide(pod("new", topologySpreadConstraints=spread({})), cluster, profile))


def empty_selector_protects_nothing(profile):
    budget = {"metadata": {"name": "all", "namespace": "guarded"}, "spec": {"selector": {}}, "status": {"disruptionsAllowed": 0}}
    guarded = pod("guarded", "a", cpu="2", app="web", namespace="guarded", priority=1)
    cluster = {"nodes": [node("a"), node("b")], "pods": [guarded, pod("plain", "b", cpu="2", priority=2)]}
    return outcome(decide(pod("new", cpu="2", **HIGH), cluster | {"poddisruptionbudgets": [budget]}, profile))


def small_clusters_spared(profile):
    profile = profile._replace(post_filter=(DefaultPreemption(percentage=10, candidates_min=0),))
    return outcome(decide(pod("new", cpu="2", **HIGH), {"nodes": [node("a")], "pods": [pod("old", "a")]}, profile))


def changes_overlooked(profile):
    """The pod keeps away from two apps. One of them was there."""
    scheduler = Scheduler(DEFAULT._replace(profiles=(profile,)))
    there = pod("old", "a", app="db")
    for resource, value in (("nodes", node("a")), ("pods", there), ("pods", pod("new", affinity=far_from("web", "db")))):
        scheduler.observe(resource, value, 0)
    assert scheduler.schedule(0, min)
    scheduler.observe("pods", there, 0, is_deleted=True)
    return "a" if scheduler.schedule(0, min) else ""


WITH_AND_WITHOUT = {
    excluded_namespaces_match: ("", "a"),
    terminating_pods_leave_domains: ("a", ""),
    pod_level_requests_not_scored: ("small", "big"),
    nominated_anti_affinity_unseen: ("a", ""),
    claims_of_others_freed: ("b", ""),
    shared_ports_freed: ("a", ""),
    nomination_outlives_rejection: ("a", ""),
    empty_selector_spreads_nothing: ("a", ""),
    empty_selector_protects_nothing: ("a", "b"),
    small_clusters_spared: ("", "a"),
    changes_overlooked: ("", "a"),
}


@pytest.mark.parametrize("situation", WITH_AND_WITHOUT, ids=lambda each: each.__name__)
def test_bug(situation):
    bug = situation.__name__
    with_bug, without = WITH_AND_WITHOUT[situation]
    for bugs in (AS_RELEASED, replace(CORRECT, **{bug: True})):
        assert situation(DEFAULT_PROFILE._replace(bugs=bugs)) == with_bug
    for bugs in (CORRECT, replace(AS_RELEASED, **{bug: False})):
        assert situation(DEFAULT_PROFILE._replace(bugs=bugs)) == without


def test_every_bug_has_a_situation():
    assert {each.__name__ for each in WITH_AND_WITHOUT} == KNOWN_BUGS.keys()
