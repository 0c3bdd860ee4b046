"""Equal values of different types are different states and messages, for the explorer, the plain search and random walks."""

import pickle
from collections.abc import Hashable, Iterator
from dataclasses import dataclass, field
from itertools import product

import pytest

from kubeproof.conformance.explore import interning
from kubeproof.conformance.explore.counterexample import shortest
from kubeproof.conformance.explore.explorer import Broken, Exploration
from kubeproof.conformance.explore.interning import Interned, Memoized, has_same_types
from kubeproof.conformance.explore.plain import GlobalState, UnderWay, generate_successors, is_same_value, make_initial_state
from kubeproof.conformance.explore.system import Event, Message, Model, Network, Property, Step
from kubeproof.conformance.explore.walks import Walker
from kubeproof.conformance.refinement.once import ContentInterner
from kubeproof.conformance.run.limits import Limits
from tests.conformance.explore.random_systems import VALUES, Box, Delete, Read

EVERYTHING = [value for make in VALUES.values() for value in make()]


def test_values_are_the_same_if_they_are_equal_and_print_alike() -> None:
    interned = Interned(EVERYTHING)
    assert len(interned.values) == len({repr(value) for value in EVERYTHING})
    for one, other in product(
        EVERYTHING, pickle.loads(pickle.dumps([value for value in EVERYTHING if "Items" not in repr(value)]))
    ):
        alike = repr(one) == repr(other)
        assert is_same_value(one, other) is alike
        assert (one == other and has_same_types(one, other)) is alike
        assert (interned.get(one) == interned.get(other)) is alike


@dataclass(frozen=True)
class Noted:
    """What a class does not compare is no part of its value."""

    number: int
    note: object = field(default=None, compare=False)


class Name(str):
    """A class that defines equality itself."""

    def __eq__(self, other: object) -> bool:
        return isinstance(other, Name) and self.lower() == other.lower()

    def __hash__(self) -> int:
        return hash(self.lower())


@dataclass(frozen=True)
class Pair:
    """A dataclass that defines equality itself: the order does not matter."""

    parts: tuple[object, ...]

    def __eq__(self, other: object) -> bool:
        return isinstance(other, Pair) and set(self.parts) == set(other.parts)

    def __hash__(self) -> int:
        return hash(frozenset(self.parts))


@pytest.mark.parametrize(
    ("one", "other"), [(Noted(1, "a"), Noted(1, 2.0)), (Name("a"), Name("A")), (Pair((1, "a")), Pair(("a", 1)))]
)
def test_classes_decide_what_is_compared(one: Hashable, other: Hashable) -> None:
    assert is_same_value(one, other)
    assert Interned([one, other]).values == [one]


def test_the_order_of_messages_does_not_matter_though_equal_sets_print_differently() -> None:
    one, other = frozenset([0, 8]), frozenset([8, 0])
    assert repr(one) != repr(other)
    first, second, third = (UnderWay(Message(0, body)) for body in (one, other, frozenset([8])))
    states = [GlobalState((), messages, ()) for messages in ((first, third), (third, second), (third, third))]
    assert len(set(states)) == 2


def test_functions_are_called_once_for_each_value() -> None:
    described = Memoized[object, str](repr)
    assert [described(value) for value in (1, True, 1.0, 1, True)] == ["1", "True", "1.0", "1", "True"]
    assert len(described) == 3


def test_contents_of_other_types_are_not_alike() -> None:
    class Known:
        def __init__(self, content: Hashable) -> None:
            self.content = lambda: content

    alike: ContentInterner[Known] = ContentInterner()
    one = alike(Known((1,)))
    assert alike(Known((1,))) is one
    assert alike(Known((True,))) is not one


class Client:
    """A client that sends two messages, which may be equal. The second deletes something."""

    def __init__(self, messages: tuple[Hashable, Hashable]) -> None:
        self._messages = messages

    def initial(self) -> tuple[Hashable, ...]:
        return 0, "there"

    def events(self, component: int, state: Hashable) -> Iterator[Event]:
        if component == 0 and state in (0, 1):
            yield Event("send")

    def step(self, _component: int, state: Hashable, _event: Event) -> Step:
        assert isinstance(state, int)
        return Step(state + 1, (Message(1, self._messages[state]),))

    def receive(self, _component: int, state: Hashable, message: Message) -> Step:
        return Step("deleted" if repr(message.body) == repr(self._messages[1]) else state)


MESSAGES = [(Read(1), Delete(1)), (1, True), (Box(Read(1)), Box(Delete(1))), (frozenset([1.0]), frozenset([1]))]


@pytest.mark.parametrize("messages", MESSAGES)
@pytest.mark.parametrize("network", Network)
def test_a_message_is_not_taken_for_an_equal_one(messages: tuple[Hashable, Hashable], network: Network) -> None:
    kept = Property("kept", "Nothing is deleted.", lambda state: state != "deleted")
    model = Model(Client(messages), ("client", "server"), network, always=(kept,))
    with pytest.raises(Broken):
        Exploration(model, Limits()).run()
    names = [action.name for action, _ in shortest(model, Limits())[1]]
    assert (names[-1], names.count("send")) == ("receive", 2)
    found = Walker(model, 1, Limits()).walk(100)
    assert found is not None
    assert found.property is kept


def test_the_difference_is_made_by_comparing_types(monkeypatch: pytest.MonkeyPatch) -> None:
    monkeypatch.setattr(interning, "has_same_types", lambda _one, _other: True)
    model = Model(Client((Read(1), Delete(1))), ("client", "server"))
    exploration = Exploration(model, Limits())
    exploration.run()
    seen = level = {make_initial_state(model)}
    while level:
        level = {reached for state in level for _, reached in generate_successors(model, state)} - seen
        seen = seen | level
    assert exploration.statistics.distinct < len(seen)
