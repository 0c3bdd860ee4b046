"""Whatever users do, and whenever components crash, the cluster comes to rest in the state that the specs ask for."""

from collections.abc import Iterable
from dataclasses import replace
from typing import Any

import pytest
from hypothesis import given, settings
from hypothesis import strategies as st

from kubeproof.impl.control_plane.bugs import AS_RELEASED, Bugs
from tests.conformance.systems.kubernetes.recorded_responses.controllers.at_rest import broken_promises, state_of, wanted_state
from tests.conformance.systems.kubernetes.recorded_responses.controllers.story import NODES, Story, spec_of
from tests.sampling import sample_first

KINDS = st.sampled_from(["Deployment", "StatefulSet", "DaemonSet", "Job", "Service", "PodDisruptionBudget"])
PLACES = st.tuples(KINDS, st.sampled_from(["default", "team"]), st.sampled_from(["a", "b"]))
MASTERS = ["kube-controller-manager", "cloud-controller-manager", "kube-scheduler"]
COMPONENTS = st.sampled_from([*MASTERS, *(f"node-{number + 1}" for number in range(NODES))])
EVENTS = st.one_of(
    *3 * [st.tuples(st.just("apply"), PLACES, st.integers(0, 3), st.integers(0, 4))],
    st.tuples(st.just("remove"), PLACES, st.sampled_from(["Background", "Foreground"])),
    st.tuples(st.just("namespace"), st.booleans()),
    st.tuples(st.just("kill pod"), st.integers(0, 9)),
    st.tuples(st.just("cordon"), st.sampled_from(["node-2", "node-3"]), st.booleans()),
    st.tuples(st.just("crash"), COMPONENTS, st.integers(0, 9)),
    st.tuples(st.just("start")),
    st.tuples(st.just("wait"), st.sampled_from([0, 1, 10, 400])),
)


def happen(story: Story, event: tuple[Any, ...]) -> None:
    """Let something happen, if it is possible now."""
    match event:
        case "apply", (kind, namespace, app), version, size:
            if kind != "Job" or (kind, namespace, app) not in story.wanted:
                story.apply(kind, namespace, app, spec_of(kind, app, version, size))
        case "remove", (kind, namespace, app), policy:
            story.remove(kind, namespace, app, policy)
        case "namespace", exists:
            (story.create_namespace if exists else story.remove_namespace)("team")
        case "kill pod", number:
            story.kill_pod(number)
        case "cordon", node, is_on:
            story.cordon(node, is_on=is_on)
        case "crash", component, requests:
            story.crash(component, requests)
        case ("start",):
            story.start()
        case "wait", seconds:
            story.cluster.run_for(seconds)


def play(events: Iterable[tuple[Any, ...]], bugs: Bugs = AS_RELEASED) -> Story:
    """Let all of this happen, and then the cluster come to rest."""
    story = Story(bugs)
    story.create_namespace("team")
    for event in events:
        happen(story, event)
    story.start()
    story.cluster.run_until_quiet(60, 4000)
    return story


@pytest.mark.parametrize("examples", sample_first([8, 30]))
def test_the_specs_determine_the_state_at_rest(examples: int) -> None:
    @settings(max_examples=examples)
    @given(st.lists(EVENTS, min_size=5, max_size=25))
    def check(events: list[tuple[Any, ...]]) -> None:
        story = play(events)
        wanted = wanted_state(story.wanted)
        assert state_of(story, wanted) == wanted
        assert [*broken_promises(story)] == []

    check()


DELETED_IN_BETWEEN = (
    ("apply", ("Deployment", "default", "a"), 1, 2),
    ("wait", 1),
    ("crash", "kube-controller-manager", 0),
    ("remove", ("Deployment", "default", "a"), "Background"),
)


@pytest.mark.parametrize("has_bug", [False, True])
def test_a_bug_leaves_another_state(has_bug: bool) -> None:
    """Nobody misses the owner of a ReplicaSet that was deleted while no controller ran (k/k#109748)."""
    controllers = replace(AS_RELEASED.controllers, deletions_of_owners_only=has_bug)
    story = play(DELETED_IN_BETWEEN, AS_RELEASED._replace(controllers=controllers))
    assert bool(story.all("Pod")) == has_bug
    assert any("has outlived its owner" in each for each in broken_promises(story)) == has_bug
