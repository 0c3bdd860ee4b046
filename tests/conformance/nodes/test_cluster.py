"""Clusters of nodes: their networks, and what is told of them."""

from collections.abc import Iterator

import pytest

from kubeproof.conformance.explore.counterexample import shortest
from kubeproof.conformance.explore.explorer import Broken, Exploration
from kubeproof.conformance.explore.plain import GlobalState, generate_successors, make_initial_state
from kubeproof.conformance.explore.system import Model
from kubeproof.conformance.nodes.cluster import BREAK, model
from kubeproof.conformance.nodes.member import Member, Panicked
from kubeproof.conformance.nodes.node import CAMPAIGN, Answer, State
from kubeproof.conformance.nodes.node import Event as NodeEvent
from kubeproof.conformance.run.limits import Limits
from kubeproof.conformance.run.results.result import InvalidInput
from kubeproof.conformance.scenarios.recorded import narrate_path
from tests.conformance.nodes.counters import Counters


def after(explored: Model, state: GlobalState, *names: str) -> GlobalState:
    """The state behind the first of the events with these names, one after the other."""
    for name in names:
        state = next(reached for action, reached in generate_successors(explored, state) if action.name == name)
    return state


def names(explored: Model, state: GlobalState) -> set[str]:
    return {action.name for action, _ in generate_successors(explored, state)}


def test_messages_arrive_in_order_on_connections_and_in_any_order_as_datagrams() -> None:
    for capacity, arrive in ((2, {1}), (0, {1, 2})):
        cluster = model(Counters(2), 2, 1, {"proposals": 2}, capacity=capacity, messages=4)
        sent = after(cluster, make_initial_state(cluster), "propose", "propose")
        arrived = [reached.locals[1] for action, reached in generate_successors(cluster, sent) if action.name == "receive"]
        assert {each.state[1] for each in arrived if isinstance(each, Member)} == arrive  # type: ignore[index]


def test_a_connection_takes_no_more_than_its_capacity() -> None:
    cluster = model(Counters(2), 2, 1, {"proposals": 3}, capacity=2)
    assert "propose" not in names(cluster, after(cluster, make_initial_state(cluster), "propose", "propose"))


def test_what_is_under_way_is_lost_when_a_connection_breaks_or_a_node_restarts() -> None:
    cluster = model(Counters(3), 3, 1, {"proposals": 1, "restarts": 1, "breaks": 1}, capacity=1)
    sent = after(cluster, make_initial_state(cluster), "propose")
    assert len(sent.messages) == 2
    assert len(after(cluster, sent, BREAK).messages) == 1
    restarted = [reached for action, reached in generate_successors(cluster, sent) if action.name == "restart"]
    assert sorted(len(each.messages) for each in restarted) == [0, 1, 1]


def test_nobody_campaigns_beyond_the_last_term() -> None:
    cluster = model(Counters(2), 2, 1, {})
    first = make_initial_state(cluster)
    assert "campaign" in names(cluster, first)
    assert "campaign" not in names(cluster, after(cluster, first, "campaign"))


class Campaigners(Counters):
    """All of them may campaign."""

    def events(self, number: int, state: State) -> Iterator[NodeEvent]:  # noqa: ARG002
        yield NodeEvent(CAMPAIGN)


def test_only_candidates_campaign() -> None:
    for candidates, campaign in ((1, {0}), (2, {0, 1}), (0, {0, 1, 2})):
        cluster = model(Campaigners(3), 3, 1, {}, candidates=candidates)
        actions = [action for action, _ in generate_successors(cluster, make_initial_state(cluster))]
        assert {action.component for action in actions if action.name == "campaign"} == campaign


def test_a_node_that_dies_breaks_a_property_and_hears_nothing() -> None:
    cluster = model(Counters(2, dies_at=2), 2, 1, {"proposals": 3}, messages=4)
    dead = after(cluster, make_initial_state(cluster), "propose", "propose")
    assert dead.locals[0] == Panicked(1, "one too many")
    with pytest.raises(Broken) as broken:
        Exploration(cluster, Limits()).run()
    assert broken.value.property.id == "no_panic"


def test_a_promise_over_restarts_is_judged() -> None:
    for forgets in (True, False):
        exploration = Exploration(model(Counters(2, forgets=forgets), 2, 2, {"restarts": 1}), Limits())
        if forgets:
            with pytest.raises(Broken) as broken:
                exploration.run()
            assert broken.value.property.id == "term_never_falls"
        else:
            exploration.run()
            assert exploration.statistics.distinct > 4


def test_properties_that_are_left_out_must_exist() -> None:
    with pytest.raises(InvalidInput, match=r"leaves_out: expected some of no_panic, .*, got safety"):
        model(Counters(2), 2, 1, {}, leaves_out=("safety",))
    ids = [each.id for each in model(Counters(2), 2, 1, {}, leaves_out=("log_matching",)).always]
    assert "log_matching" not in ids
    assert "election_safety" in ids


class Forgetful(Counters):
    """It loses its term in a restart, and also at a proposal."""

    def step(self, number, state, event):
        return super().step(number, (0, state[1]) if event.name in ("propose", "restart") else state, event)


def find_last_step(node, *known):
    """Return the property that a search violates and the cause of its last step, or None."""
    cluster = model(node, 2, 1, {"restarts": 1, "proposals": 1}, messages=2, leaves_out=known)
    exploration = Exploration(cluster, Limits())
    try:
        exploration.run()
    except Broken as broken:
        return broken.property.id, narrate_path(cluster, shortest(cluster, Limits())[1])[-1].code
    return None


def test_a_known_cause_hides_no_other_of_its_property():
    assert find_last_step(Forgetful(2), "term_never_falls: at restart") == ("term_never_falls", "at propose")
    assert find_last_step(Forgetful(2), "term_never_falls: at propose") == ("term_never_falls", "at restart")
    assert find_last_step(Forgetful(2), "term_never_falls: at propose", "term_never_falls: at restart") is None


def test_a_known_failure_hides_none_that_follows_it():
    class Fragile(Counters):
        """After it has lost its term in a restart, it panics at a proposal."""

        def step(self, number, state, event):
            if event.name == "restart" and state[0]:
                return Answer((0, 1))
            return super().step(number, state, event)

    assert find_last_step(Fragile(2, dies_at=2), "term_never_falls: at restart") == ("no_panic", "one too many")


def test_a_known_panic_hides_no_other():
    assert find_last_step(Counters(2, dies_at=1), "no_panic: another") == ("no_panic", "one too many")
    assert find_last_step(Counters(2, dies_at=1), "no_panic: one too many") is None
