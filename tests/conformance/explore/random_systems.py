"""Random small systems, and a plain breadth-first search over their whole states."""

from collections.abc import Callable, Hashable, Iterable, Iterator, Mapping
from dataclasses import dataclass, replace
from itertools import permutations, product
from random import Random
from typing import Any, NamedTuple

import pytest
from hypothesis import given, settings
from hypothesis import strategies as st
from msgspec import Struct

from kubeproof.conformance.explore.plain import (
    GlobalState,
    UnderWay,
    generate_all_successors,
    is_within_bounds,
    make_initial_state,
)
from kubeproof.conformance.explore.system import Costs, Event, JointEvent, Message, Model, Network, Step, Symmetry
from tests.sampling import sample_first

STATES = 4
BODIES = 3
PARTS = 2
COSTS = None, None, "crashes", "others", ("crashes", "others"), ("others", "others")
RANDOMS = st.randoms(use_true_random=True)
"""With `False`, Hypothesis shrinks a failing model, but takes longer to draw one than the searches take."""


class Read(NamedTuple):
    key: object


class Delete(NamedTuple):
    key: object


@dataclass(frozen=True)
class Box:
    content: object


class Record(Struct, frozen=True):
    first: object
    second: object = None


class Items(Mapping[object, object]):
    """A dictionary that can be hashed."""

    def __init__(self, **items: object) -> None:
        self._items = items

    def __getitem__(self, key: object) -> object:
        return self._items[str(key)]

    def __iter__(self) -> Iterator[object]:
        return iter(self._items)

    def __len__(self) -> int:
        return len(self._items)

    def __hash__(self) -> int:
        return hash(frozenset(self._items.items()))

    def __repr__(self) -> str:
        return f"Items({self._items})"


VALUES: dict[str, Callable[[], tuple[Hashable, ...]]] = {
    "integers": lambda: (0, 1, 2, 3),
    "numbers": lambda: (1, True, 1.0, 0),
    "tuples": lambda: (Read(1), Delete(1), (1,), Read(True)),
    "sets": lambda: (frozenset([1]), frozenset([True]), frozenset([(1, 2)]), frozenset([(True, 2)])),
    "dataclasses": lambda: (Box(1), Box(True), Box(Read(1)), Box(Delete(1))),
    "structs": lambda: (Record(1), Record(True), Record(0, (Box(1.0),)), Record(0, (Box(1),))),
    "dictionaries": lambda: (Items(a=1), Items(a=True), Items(a=1, b=Read(2)), Items(a=1, b=Delete(2))),
}
"""STATES values each, made anew by each call; many are equal, but not of the same types. All are printed differently."""


def among(value: Hashable, others: Iterable[Hashable]) -> bool:
    """Whether a value is one of others, types included."""
    return repr(value) in map(repr, others)


@dataclass(frozen=True)
class RandomSystem:
    """All steps are drawn from tables, in which local states and message bodies are small integers: places in VALUES[values]."""

    values: str
    begins: tuple[int, ...]
    moves: dict[tuple[int, int], tuple[tuple[int, tuple[Message, ...], Costs, tuple[int, ...]], ...]]
    together: dict[tuple[int, int, int], tuple[int, tuple[Message, ...]]]
    takes: dict[tuple[int, int, int], tuple[int, tuple[Message, ...]]]

    def value(self, place: int) -> Hashable:
        return VALUES[self.values]()[place]

    def _place(self, value: Hashable) -> int:
        return [repr(each) for each in VALUES[self.values]()].index(repr(value))

    def _step(self, state: int, sends: tuple[Message, ...], cuts: tuple[int, ...] = ()) -> Step:
        messages = [Message(to, self.value(body), synchronous) for to, body, synchronous in sends if isinstance(body, int)]
        return Step(self.value(state), tuple(messages), cuts=cuts)

    def initial(self) -> tuple[Hashable, ...]:
        return tuple(map(self.value, self.begins))

    def events(self, component: int, state: Hashable) -> Iterator[Event]:
        for number, (_, _, costs, _) in enumerate(self.moves.get((component, self._place(state)), ())):
            yield Event("move", self.value(number), costs)

    def step(self, component: int, state: Hashable, event: Event) -> Step | None:
        place, number = self._place(state), self._place(event.argument)
        if event.name == "part":
            taken = self.together.get((component, place, number))
            return None if taken is None else self._step(*taken)
        new, sends, _, cuts = self.moves[component, place][number]
        return self._step(new, sends, cuts)

    def receive(self, component: int, state: Hashable, message: Message) -> Step | None:
        taken = self.takes.get((component, self._place(state), self._place(message.body)))
        return None if taken is None else self._step(*taken)


def value_of(model: Model) -> Callable[[int], Hashable]:
    """The values of a random system, by their places."""
    assert isinstance(model.system, RandomSystem)
    return model.system.value


def models() -> st.SearchStrategy[Model]:
    return RANDOMS.map(draw_model)


def draw_table(random: Random, sizes: tuple[int, ...], rows_max: int, draw_value: Callable[[], Any]) -> dict[Any, Any]:
    """Draw some rows of a table. A key has one number below each of the `sizes`."""
    keys = list(product(*map(range, sizes)))
    return {random.choice(keys): draw_value() for _ in range(rows_max)}


def draw_up_to_two(random: Random, draw_value: Callable[[], Any]) -> tuple[Any, ...]:
    return tuple(draw_value() for _ in range(random.randint(0, 2)))


def draw_system(random: Random, components: int, network: Network) -> RandomSystem:
    def draw_message() -> Message:
        return Message(random.randrange(components), random.randrange(BODIES), random.randrange(4) == 3)

    def draw_step() -> tuple[Any, ...]:
        return random.randrange(STATES), draw_up_to_two(random, draw_message)

    def draw_move() -> tuple[Any, ...]:
        cuts = draw_up_to_two(random, lambda: random.randrange(components)) if network is Network.FIFO else ()
        return *draw_step(), random.choice(COSTS), tuple(set(cuts))

    return RandomSystem(
        random.choice(sorted(VALUES)),
        tuple(random.randrange(STATES) for _ in range(components)),
        draw_table(random, (components, STATES), 6, lambda: draw_up_to_two(random, draw_move)),
        draw_table(random, (components, STATES, PARTS), 8, draw_step),
        draw_table(random, (components, STATES, BODIES), 10, draw_step),
    )


def draw_model(random: Random) -> Model:
    """One to three components, any network, up to two joint events; messages may be synchronous, FIFO links break or be full."""
    components = random.randint(1, 3)
    network = random.choice(list(Network))
    system = draw_system(random, components, network)
    budgets = {"crashes": random.randint(0, 2), "others": random.choice((1, 3, None))}
    if network is not Network.KEPT:
        for name in sorted(random.sample(("drops", "duplicates"), random.randint(0, 2))):
            budgets[name] = random.choice((0, 1, 2, None))
    parts = None, *(Event("part", system.value(place)) for place in range(PARTS))
    joints = list(filter(any, product(parts, repeat=components)))
    joint_events = draw_up_to_two(random, lambda: JointEvent("joint", random.choice(joints), random.choice(COSTS)))
    names = tuple(f"component {number}" for number in range(components))
    link_max = random.choice((None, 0, 1, 2)) if network is Network.FIFO else None
    chain_max = random.choice((3, 16, 40))
    return Model(system, names, network, random.randint(0, 4), link_max, budgets, joint_events, chain_max=chain_max)


def with_single_steps(model: Model) -> Model:
    """The model without joint events, synchronous messages and FIFO links, so that every action is one local step."""
    system: Any = model.system

    def unbound(step: tuple[Any, ...]) -> tuple[Any, ...]:
        state, sends, *rest = step
        return state, tuple(message._replace(synchronous=False) for message in sends), *rest

    if isinstance(system, Friends):
        system = replace(system, called=False)
    else:
        moves = {at: tuple((*unbound(move)[:3], ()) for move in each) for at, each in system.moves.items()}
        system = replace(system, moves=moves, takes={at: unbound(step) for at, step in system.takes.items()})
    network = Network.CONSUMED if model.network is Network.FIFO else model.network
    return replace(model, system=system, network=network, link_max=None, joint_events=())


@dataclass(frozen=True)
class Friends:
    """Interchangeable components: a state is a number and a friend, a body a number and its sender; tables know only relations.

    A rule is (new number, whether the other becomes the friend, what is sent to the friend, what to everybody else). The friend
    is `called`, or gets a message.
    """

    size: int
    called: bool
    moves: dict[tuple[int, bool], tuple[tuple[int, bool, int | None, int | None], ...]]
    takes: dict[tuple[int, int, bool], tuple[int, bool, int | None, int | None]]

    def initial(self) -> tuple[Hashable, ...]:
        return tuple((0, own) for own in range(self.size))

    def events(self, component: int, state: Hashable) -> Iterator[Event]:
        assert isinstance(state, tuple)
        number, friend = state
        for rule in self.moves.get((number, friend == component), ()):
            yield Event("move", rule)

    def step(self, component: int, state: Hashable, event: Event) -> Step | None:
        return self._by_rule(component, state, component, event.argument)

    def receive(self, component: int, state: Hashable, message: Message) -> Step | None:
        assert isinstance(state, tuple)
        assert isinstance(message.body, tuple)
        (number, friend), (said, sender) = state, message.body
        rule = self.takes.get((number, said, friend == sender))
        return None if rule is None else self._by_rule(component, state, sender, rule)

    def _by_rule(self, component: int, state: Hashable, other: int, rule: Hashable) -> Step:
        assert isinstance(state, tuple)
        assert isinstance(rule, tuple)
        new, befriends, to_friend, to_all = rule
        friend = other if befriends else state[1]
        sends = [] if to_friend is None else [Message(friend, (to_friend, component), self.called)]
        if to_all is not None:
            sends += [Message(to, (to_all, component)) for to in range(self.size) if to != component]
        return Step((new, friend), tuple(sends))


def rename(value: Hashable, permutation: tuple[int, ...]) -> Hashable:
    """States and bodies are a number and a component."""
    assert isinstance(value, tuple)
    number, component = value
    return number, permutation[component]


SYMMETRIES: tuple[tuple[int, Any], ...] = (
    (2, (0, 1)),
    (3, (0, 1, 2)),
    (4, (((0, 1), (2, 3)),)),
    (4, (((0,), (1,)), ((2,), (3,)))),
    (4, (((3, 0), (1, 2)),)),
)
"""Sizes, and which components may be interchanged."""


def symmetric_models() -> st.SearchStrategy[Model]:
    return RANDOMS.map(draw_symmetric_model)


def draw_symmetric_model(random: Random) -> Model:
    """Two to four components. All are interchangeable, or only blocks of them."""

    def draw_rule() -> tuple[Any, ...]:
        said = None, None, 0, 1
        return random.randrange(3), random.choice((False, True)), random.choice(said), random.choice(said)

    size, chosen = random.choice(SYMMETRIES)
    system = Friends(
        size,
        random.choice((False, True)),
        draw_table(random, (3, 2), 5, lambda: draw_up_to_two(random, draw_rule)),
        draw_table(random, (3, 2, 2), 8, draw_rule),
    )
    names = tuple(f"component {number}" for number in range(size))
    symmetry = Symmetry(chosen, rename)
    return Model(system, names, random.choice(list(Network)), random.randint(1, 3), symmetry=symmetry, chain_max=4)


class Naive(NamedTuple):
    """What a plain search finds."""

    levels: list[int]
    generated: int
    outside: int
    ends: int
    states: set[GlobalState]


def naive(model: Model) -> Naive:
    """A breadth-first search over whole states in a Python set. It stops behind the level that breaks a property."""
    level, seen = [make_initial_state(model)], {make_initial_state(model)}
    levels, generated, outside, ends = [], 0, 0, 0
    while level:
        levels.append(len(level))
        if any(breaks(model, state) for state in level):
            break
        following = []
        for state in level:
            everything = list(generate_all_successors(model, state))
            inside = [reached for _, reached in everything if is_within_bounds(model, reached)]
            generated += len(inside)
            outside += len(everything) - len(inside)
            ends += not everything
            for reached in inside:
                if reached not in seen:
                    seen.add(reached)
                    following.append(reached)
        level = following
    return Naive(levels, generated, outside, ends, seen)


def breaks(model: Model, state: GlobalState) -> bool:
    """Whether the state breaks a property of all local states."""
    return any(not each.holds(*state.locals) for each in model.always)


def orbits(model: Model, states: set[GlobalState]) -> int:
    """How many states there are if renamed ones count as one."""
    chosen = [each for each in permutations(range(len(model.component_names))) if interchanges(model, each)]
    return len({min(map(repr, (renamed(state, each) for each in chosen))) for state in states})


def interchanges(model: Model, permutation: tuple[int, ...]) -> bool:
    """Whether a permutation moves only interchangeable blocks, each as a whole."""
    assert model.symmetry is not None
    chosen = model.symmetry.components
    if isinstance(chosen[0], int):
        return True
    groups: Any = chosen
    moved = [tuple(permutation[each] for each in block) for group in groups for block in group]
    stay = [group for group in groups for _ in group]
    return all(block in group for block, group in zip(moved, stay, strict=True))


def renamed(state: GlobalState, permutation: tuple[int, ...]) -> GlobalState:
    """A renamed image of a state of Friends."""
    locals_: list[Hashable] = [None] * len(permutation)
    for component, local in enumerate(state.locals):
        locals_[permutation[component]] = rename(local, permutation)
    messages = [
        UnderWay(
            Message(permutation[each.message.to], rename(each.message.body, permutation)),
            each.sender if each.sender < 0 else permutation[each.sender],
        )
        for each in state.messages
    ]
    in_order = any(each.sender >= 0 for each in messages)
    messages.sort(key=(lambda each: (each.sender, each.message.to)) if in_order else repr)
    return GlobalState(tuple(locals_), tuple(messages), state.budgets)


def without_symmetry(model: Model) -> Model:
    """The same, unreduced."""
    return replace(model, symmetry=None)


def given_examples(count: int, *strategies: st.SearchStrategy[Any]) -> Callable[[Callable[..., None]], Callable[[int], None]]:
    """Like `given`, with so many fixed examples each night, and with a third of them in CI."""

    def decorate(test: Callable[..., None]) -> Callable[[int], None]:
        @pytest.mark.parametrize("examples", sample_first([count // 3, count]))
        def run(examples: int) -> None:
            settings(max_examples=examples, derandomize=True)(given(*strategies)(test))()

        return run

    return decorate
