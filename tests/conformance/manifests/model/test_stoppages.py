"""Failures that Kubernetes does not repair. benchmarks/real_failover has seen each kind on real components."""

from itertools import combinations
from random import Random

import pytest

from kubeproof.conformance.manifests.model.cluster.inventory import Inventory
from kubeproof.conformance.manifests.model.cluster.stoppages import Stoppages
from kubeproof.conformance.manifests.model.events import parse_event
from kubeproof.conformance.manifests.model.world.traits import Reductions
from kubeproof.conformance.manifests.planning.exploration import explore
from kubeproof.conformance.manifests.problem import Problem
from kubeproof.conformance.run.limits import Limits
from kubeproof.conformance.scenarios.explore import explore as explore_scenario
from kubeproof.conformance.systems.kubernetes.invariants import READABLE, Invariant
from kubeproof.conformance.systems.kubernetes.objects.fields import ROLE
from kubeproof.impl.controllers.zones import EXCLUDED, OLD_ZONE
from kubeproof.impl.release import Release
from tests.conformance.manifests import builders as b
from tests.conformance.manifests.model.test_events import outcome, stale_scheduler

LABELS = {
    "w": {},
    "s": {f"{ROLE}control-plane": "true", f"{ROLE}etcd": "true"},
    "c": {f"{ROLE}control-plane": "true"},
    "k": {f"{ROLE}control-plane": ""},
    "x": {EXCLUDED: ""},
    "o": {OLD_ZONE: "old"},
}
THREE = "node_loss+node_loss+node_loss"


def make_nodes(layout):
    """Each word is a zone, and each letter a node with its LABELS."""
    places = [(f"z{zone}", letter) for zone, word in enumerate(layout.split()) for letter in word]
    nodes = b.nodes(len(places))
    for node, (zone, letter) in zip(nodes, places, strict=True):
        node["metadata"]["labels"] |= {b.ZONE: zone} | LABELS[letter]
    return nodes


def explain(objects, event, name="pods_placed", **options):
    found = outcome(Problem(tuple(objects), **options), event)
    messages = [example.violation.message for example in found.counterexamples if example.violation.property == name]
    return messages[0] if messages else found.properties[name]


@pytest.mark.parametrize(
    ("layout", "event", "expected"),
    [
        ("ss sw", "zone_loss", "etcd keeps 1 of 3"),
        ("kk kw", "zone_loss", "etcd keeps 1 of 3"),
        ("cc cw", "zone_loss", "holds"),
        ("cc ww", "zone_loss", "no control-plane node"),
        ("s s s", "zone_loss", "holds"),
        ("wss", "node_loss", "etcd keeps 1 of 2"),
        ("wsss", "node_loss", "holds"),
        ("wsss", "node_loss,node_loss", "etcd keeps 1 of 3"),
        ("wwwww", THREE, "3 of the 5 nodes"),
        ("wwwwww", THREE, "holds"),
        ("wwwwwx", THREE, "3 of the 5 nodes"),
        ("www w", THREE, "holds"),
        ("ooo o", "zone_loss", "3 of the 4 nodes"),
        ("ww x", "zone_loss", "all nodes are down"),
    ],
)
def test_a_pod_is_replaced_unless_something_stops(layout, event, expected):
    assert expected in explain([*make_nodes(layout), b.workload("web", 1)], event)


@pytest.mark.parametrize(("event", "name"), [("node_loss,rollout", "rollout_ends"), ("node_loss,drain", "drain_ends")])
def test_nothing_follows_the_loss_of_the_control_plane(event, name):
    nodes = make_nodes("swww")
    nodes[0]["spec"] = {"taints": [{"key": f"{ROLE}control-plane", "effect": "NoSchedule"}]}
    objects = [*nodes, b.workload("web", 1)]
    assert explain(objects, "node_loss") == "holds"
    assert "the control plane has stopped" in explain(objects, event, name)


def test_counting_replicas_does_not_hide_a_lost_majority():
    assert "no majority" in explain([*make_nodes("ss s"), b.workload("web", 8)], "zone_loss")


@pytest.mark.parametrize("replicas", [2, 6])
@pytest.mark.parametrize(("grace_s", "expected"), [(30, "is not replaced"), (0, "holds")])
def test_a_stateful_set_replaces_only_a_pod_without_a_grace_period(replicas, grace_s, expected):
    objects = [*b.nodes(3), b.workload("db", replicas, "StatefulSet", pod={"terminationGracePeriodSeconds": grace_s})]
    assert expected in explain(objects, "node_loss", strict=True)
    assert bool(outcome(objects, "node_loss").losses) == bool(grace_s)


def test_a_pod_without_a_grace_period_still_fails_with_its_volume():
    class_ = {"apiVersion": "storage.k8s.io/v1", "kind": "StorageClass", "metadata": {"name": "disk"}}
    class_ |= {"provisioner": "ebs.csi.aws.com", "volumeBindingMode": "WaitForFirstConsumer"}
    pod = {"terminationGracePeriodSeconds": 0}
    objects = [
        *make_nodes("ww ww"),
        class_,
        b.workload("db", 1, "StatefulSet", pod=pod, volumeClaimTemplates=[b.claim_template("disk")]),
    ]
    assert explain(objects, "node_loss", strict=True) == "holds"
    assert "stays pending" in explain(objects, "zone_loss", strict=True)
    lenient = outcome(objects, "zone_loss")
    assert lenient.losses
    assert not lenient.counterexamples


def draw_layout(random, most):
    return " ".join("".join(random.choices("wwwsscxo", k=random.randint(1, most))) for _ in range(random.randint(2, 3)))


def test_no_stoppage_is_ruled_out_that_some_loss_causes():
    random = Random(1)
    ruled_out = 0
    for _ in range(60):
        nodes = make_nodes(draw_layout(random, 5))
        stoppages = Stoppages(Inventory(Problem(tuple(nodes))))
        zones = {node["metadata"]["name"]: node["metadata"]["labels"][b.ZONE] for node in nodes}
        losses = {"+".join(["node_loss"] * count): combinations(zones, count) for count in (1, 2, 3)}
        losses["zone_loss"] = [[name for name in zones if zones[name] == zone] for zone in zones.values()]
        for event, sets in losses.items():
            if not stoppages.can_happen(parse_event(event)):
                ruled_out += 1
                assert not any(stoppages.explain_no_eviction(dead, name) for dead in sets for name in dead)
    assert ruled_out > 20


@pytest.mark.parametrize("seed", range(1, 5))
def test_reductions_keep_the_verdicts(seed):
    problem = Problem((*make_nodes(draw_layout(Random(seed), 2)), b.workload("web", 1)))
    events = ["zone_loss", "node_loss+node_loss", "node_loss+drain"]
    plain = explore(problem, events, reductions=Reductions(*[False] * len(Reductions._fields)))
    assert [found.properties for found in explore(problem, events).outcomes] == [found.properties for found in plain.outcomes]


def has_surplus_pod(release):
    few = Invariant("few", 'objects("pods").filter(p, p.status.phase in ["Pending", "Running"]).size() <= 1').resolve(READABLE)
    objects = [*b.nodes(1), b.workload("web", 1, strategy={"type": "Recreate"})]
    return explain(objects, "failover", "few", invariants=(few,), release=release) != "holds"


@pytest.mark.parametrize("release", [Release.V1_34, Release.V1_36])
def test_a_failover_agrees_with_the_model_of_a_crash(release):
    settings = ["workload=replicaset", "replicas=2", "fault=crash", "deletions=0", f"release={release}"]
    hazards = {hazard.id: bool(hazard.steps) for hazard in explore_scenario("failover", settings, Limits()).details.observable}
    assert has_surplus_pod(release) == hazards["more_pods"]
    misses_binding = explain(stale_scheduler(True), "failover", "spread_kept", release=release) != "holds"
    assert misses_binding == hazards["overcommitted_node"]
