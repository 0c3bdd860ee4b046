"""Filters and scores are those of the naive scheduler, which shares no code with them."""

import pytest
from hypothesis import given, settings
from hypothesis import strategies as st

from kubeproof.impl.scheduler.framework import SKIP, CycleState, PodInfo, Snapshot, Status, schedule
from kubeproof.impl.scheduler.plugins import DEFAULT_PROFILE
from tests.impl.scheduler.clusters import THEMES, situation
from tests.impl.scheduler.naive.cluster import Cluster
from tests.impl.scheduler.naive.decisions import refusals
from tests.impl.scheduler.naive.scores import scores


def rejections(plugin, state):
    """All that one filter has against a pod: by node (`*` for all) the code and the sorted reasons."""
    prepared = plugin.pre_filter(state)
    if prepared is SKIP:
        return {}
    found = (
        {"*": prepared}
        if isinstance(prepared, Status)
        else {n.name: plugin.filter(state, n) for n in state.snapshot.nodes.values()}
    )
    return {(place, plugin.name): (each.code, sorted(each.reasons)) for place, each in found.items() if each}


@pytest.mark.parametrize("theme", THEMES)
@settings(max_examples=40, deadline=None)
@given(r=st.randoms(use_true_random=False))
def test_same_decisions(theme, r):
    """The second pod meets what was remembered about the nodes for the first one."""
    cluster, pods = situation(r, theme)
    snapshot = Snapshot.of_lists(cluster)
    for pod in pods:
        new = PodInfo(pod)
        state, found = CycleState(new, snapshot, DEFAULT_PROFILE, lambda equal: equal[0]), {}
        for plugin in DEFAULT_PROFILE.filter:
            found |= rejections(plugin, state)
        assert found == refusals(Cluster(cluster), pod)

        decision = schedule(DEFAULT_PROFILE, new, snapshot)
        feasible = [node.name for node in decision.feasible]
        rejecting = {place for place, _ in found}
        assert feasible == ([] if "*" in rejecting else [each for each in snapshot.nodes if each not in rejecting])
        for node, status in decision.rejected.items():
            if status.plugin and "*" not in rejecting:
                assert status.plugin == next(each.name for each in DEFAULT_PROFILE.filter if (node, each.name) in found)
        if len(feasible) > 1:
            wanted = scores(Cluster(cluster), pod, [node for node in cluster["nodes"] if node["metadata"]["name"] in feasible])
            for place, node in enumerate(feasible):
                own = {plugin: each[place] for plugin, each in decision.scores.items()}
                assert dict.fromkeys(wanted[node], 0) | own == wanted[node]
