# ruff: noqa: ARG002 (the framework decides what plugins get)
"""The scheduling cycle: which nodes are looked at, and what is decided in the end."""

import pytest

from kubeproof.impl.scheduler.framework import Code, NodeInfo, ObjectInfo, Plugin, PodInfo, Profile, Snapshot, Status, schedule
from kubeproof.impl.scheduler.plugins import DEFAULT_PROFILE
from tests.impl.scheduler.objects import HOSTNAME, REQUIRED, decide, node, pod


class Recording(Plugin):
    """Fits everywhere but on some nodes, and remembers which nodes it was asked about."""

    name = "Recording"

    def __init__(self, *full):
        self.full, self.seen = full, []

    def filter(self, state, node):
        self.seen.append(node.name)
        return Status(Code.UNSCHEDULABLE, ("full",)) if node.name in self.full else None

    def score(self, state, node):
        return 1


def numbered(count):
    return Snapshot.of_lists({"nodes": [node(str(number)) for number in range(count)]})


def test_no_nodes():
    assert decide(pod("new"), {}).message == "no nodes available to schedule pods"


@pytest.mark.parametrize(
    ("count", "percentage", "enough"),
    [(99, 0, 99), (100, 0, 100), (500, 0, 230), (500, 10, 100), (2000, 50, 1000), (6000, 0, 300)],
)
def test_a_part_of_the_nodes_is_enough_in_large_clusters(count, percentage, enough):
    plugin = Recording("0")
    profile = Profile.of([plugin], percentage_of_nodes_to_score=percentage)
    decision = schedule(profile, PodInfo(pod("new")), numbered(count), start=count - 1)
    looked_at = min(enough + 1, count)  # node 0 is in vain
    assert plugin.seen == [str(number % count) for number in range(count - 1, count - 1 + looked_at)]
    assert decision.next_start == (count - 1 + looked_at) % count


def test_without_scores_the_first_node_is_enough():
    class OnlyFilter(Plugin):
        name = "OnlyFilter"

        def filter(self, state, node):
            return None

    assert schedule(Profile.of([OnlyFilter()]), PodInfo(pod("new")), numbered(9)).feasible[0].name == "0"


def test_the_nominated_node_comes_first():
    lists = {"nodes": [node("a", cpu="9"), node("b")]}
    assert decide(pod("new"), lists).node == "a"
    assert decide(pod("new", status={"nominatedNodeName": "b"}), lists).node == "b"
    assert decide(pod("new", cpu="3", status={"nominatedNodeName": "b"}), lists).node == "a"


def test_ties_are_broken_by_an_argument():
    lists = {"nodes": [node("a"), node("b"), node("c", unschedulable=True)]}
    found = decide(pod("new"), lists, choose=lambda equal: equal[-1])
    assert (found.node, found.best, [*found.rejected]) == ("b", ("a", "b"), ["c"])


def test_nodes_that_a_pod_names_are_the_only_ones():
    terms = [{"matchFields": [{"key": "metadata.name", "operator": "In", "values": ["b"]}]}]
    affinity = {"nodeAffinity": {REQUIRED: {"nodeSelectorTerms": terms}}}
    found = decide(pod("new", cpu="9", affinity=affinity), {"nodes": [node("a"), node("b")]})
    assert found.rejected_by == {"NodeAffinity", "NodeResourcesFit"}
    assert found.message.startswith(
        "0/2 nodes are available: 1 Insufficient cpu, 1 node(s) didn't satisfy plugin(s) [NodeAffinity]."
    )


def test_errors_end_the_cycle():
    decision = decide(pod("new", resourceClaims=[{"name": "gpu"}]), {"nodes": [node("a")]})
    assert (decision.node, decision.rejection.code, decision.post_filter) == ("", Code.ERROR, None)


@pytest.mark.parametrize(("operator", "value"), [("Gt", "x"), ("Gt", "-1"), ("Lt", "9" * 20), ("NotIn", "a b")])
def test_a_term_that_cannot_be_parsed_selects_nothing_and_is_an_error_as_a_preference(operator, value):
    term = {"matchExpressions": [{"key": "cores", "operator": operator, "values": [value]}]}
    nodes = {"nodes": [node(name, labels={"cores": "4"}) for name in "ab"]}
    required = decide(pod("new", affinity={"nodeAffinity": {REQUIRED: {"nodeSelectorTerms": [term]}}}), nodes)
    assert (required.node, required.rejected_by) == ("", {"NodeAffinity"})
    preferences = {"preferredDuringSchedulingIgnoredDuringExecution": [{"weight": 1, "preference": term}]}
    preferred = decide(pod("new", affinity={"nodeAffinity": preferences}), nodes)
    assert (preferred.node, preferred.rejection.code) == ("", Code.ERROR)


def test_the_status_of_a_pod_does_not_count_before_it_has_a_node():
    new = pod("new")
    new["status"] = {
        "containerStatuses": [{"name": new["spec"]["containers"][0]["name"], "resources": {"requests": {"cpu": "99"}}}]
    }
    assert decide(new, {"nodes": [node("a")]}).node == "a"


def test_snapshots_share_what_is_the_same():
    affinity = {"podAntiAffinity": {REQUIRED: [{"topologyKey": HOSTNAME, "labelSelector": {}}]}}
    lists = {"nodes": [node("a"), node("b")], "pods": [pod("1", "a")]}
    snapshot, new = Snapshot.of_lists(lists), PodInfo(pod("2", "b", affinity=affinity))
    changed = snapshot.with_node(snapshot.nodes["b"].with_pod(new))
    rebuilt = Snapshot.of_lists({**lists, "pods": [*lists["pods"], new.object]})
    assert changed.nodes == rebuilt.nodes
    assert changed.nodes["a"] is snapshot.nodes["a"]
    assert changed.node_objects is snapshot.node_objects
    assert [each.node for each in (schedule(DEFAULT_PROFILE, PodInfo(pod("3")), it) for it in (changed, rebuilt))] == ["a", "a"]
    assert changed.nodes["b"].without_pod(new) == snapshot.nodes["b"]

    cordoned = ObjectInfo(node("a", unschedulable=True))
    assert schedule(DEFAULT_PROFILE, PodInfo(pod("3")), changed.with_node(NodeInfo(cordoned))).node == ""
