"""Preemption changes what plugins have prepared. It becomes what they would prepare for the changed cluster."""

import pytest
from hypothesis import given, settings
from hypothesis import strategies as st

from kubeproof.impl.scheduler.framework import CycleState, PodInfo, Snapshot
from kubeproof.impl.scheduler.framework.bugs import CORRECT
from kubeproof.impl.scheduler.framework.scheduling import add_pod, filter_node, pre_filter, remove_pod
from kubeproof.impl.scheduler.plugins import DEFAULT_PROFILE
from tests.impl.scheduler.clusters import situation

COUNTING = ("InterPodAffinity", "PodTopologySpread")
PLUGINS = tuple([plugin for plugin in DEFAULT_PROFILE.filter if plugin.name in COUNTING])
PROFILE = DEFAULT_PROFILE._replace(pre_filter=PLUGINS, filter=PLUGINS, bugs=CORRECT)


def prepared(pod, snapshot):
    state = CycleState(pod, snapshot, PROFILE, min)
    pre_filter(state)
    return state


@pytest.mark.parametrize("theme", ["pod affinity", "topology spread"])
@settings(max_examples=40, deadline=None)
@given(r=st.randoms(use_true_random=False))
def test_trials_are_like_a_new_start(theme, r):
    lists, (pod, *_) = situation(r, theme)
    snapshot, new = Snapshot.of_lists(lists), PodInfo(pod)
    trial = prepared(new, snapshot)
    for name, there in snapshot.nodes.items():
        node, changed = there, trial.copy()
        for victim in there.pods:
            node = node.without_pod(victim)
            remove_pod(changed, victim, node)
            assert filter_node(changed, node) == filter_node(prepared(new, snapshot.with_node(node)), node)
        for victim in there.pods:
            node = node.with_pod(victim)
            add_pod(changed, victim, node)
            assert filter_node(changed, node) == filter_node(prepared(new, snapshot.with_node(node)), node)
        assert filter_node(changed, snapshot.nodes[name]) == filter_node(trial, snapshot.nodes[name])
