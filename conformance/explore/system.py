"""The interface between the model checker and a system that it explores. Start here to write a model.

A `System` is a set of components, such as Raft nodes, each with a local state. A `Step` is the reaction of one component to an
`Event` of its own, such as a timeout, or to a `Message`. A `Model` adds the kind of network, the bounds that keep the state
space finite, and the properties to check. systems/examples/ has small models.

The explorer interns every local state and every message as a small integer, and calls the system once for each (local state,
event) that occurs: a few thousand calls for millions of global states. Steps must therefore be pure, and states and messages
immutable, hashable and canonical: equal situations are equal values.
"""

from collections.abc import Callable, Hashable, Iterable, Mapping, Sequence
from dataclasses import dataclass, field
from enum import Enum
from typing import Any, NamedTuple, Protocol, runtime_checkable

from msgspec import Struct

Local = Hashable


class Network(Enum):
    """The delivery semantics of messages that are not synchronous (`Message.synchronous`)."""

    CONSUMED = "consumed"  # unordered: any message in flight may be delivered next, once for each time it was sent
    KEPT = "kept"  # unordered, and a message that was sent stays deliverable forever
    FIFO = "fifo"  # messages from one component to another are delivered in the order in which they were sent


class Message(NamedTuple):
    """A message to the component of index `to`; `body` holds the sender and the contents.

    A synchronous message is received in the same step in which it is sent, like a call. If the receiver does not accept it, the
    whole step is disabled.
    """

    to: int
    body: Hashable
    synchronous: bool = False


Costs = str | tuple[str, ...] | None
"""The budgets from which an event takes one each."""


def list_budget_names(costs: Costs) -> tuple[str, ...]:
    """Return the names of the budgets that an event takes from."""
    if isinstance(costs, str):
        return (costs,)
    return costs or ()


class Event(NamedTuple):
    """An event that a component triggers by itself."""

    name: str
    argument: Hashable = None
    costs: Costs = None


class JointEvent(NamedTuple):
    """An event of several components at once, for example the passage of time.

    `parts` has an event for each component, None for those that do not take part. The joint event is enabled only if all of its
    parts are. `System.events` does not offer the parts.
    """

    name: str
    parts: tuple[Event | None, ...]
    costs: Costs = None


class Step(NamedTuple):
    """A component's new local state, the messages that it sends, and for coverage, the names of the branches taken.

    On FIFO links, its connections to the components in `cuts` break before it sends: messages in flight between it and them are
    lost, in both directions. A step that is `beyond` one of `Model.bounds` is not taken, but counted: the real system could take
    it.
    """

    state: Local
    sends: tuple[Message, ...] = ()
    labels: tuple[str, ...] = ()
    cuts: tuple[int, ...] = ()
    beyond: str | None = None


class System(Protocol):
    """The interface that the explorer calls. Components are numbered from 0."""

    def initial(self) -> Sequence[Local]:
        """Return the initial local state of each component."""

    def events(self, component: int, state: Local) -> Iterable[Event]:
        """Return the events that the component may trigger by itself in this state: timeouts, client input, a crash."""

    def step(self, component: int, state: Local, event: Event) -> Step | None:
        """Apply one of these events. Returns None if it is disabled after all."""

    def receive(self, component: int, state: Local, message: Message) -> Step | None:
        """Receive a message. Returns None if this state does not accept it; the message then stays in flight."""


@dataclass(frozen=True, slots=True)
class Property:
    """A predicate on local states that always holds or, as a witness (`sometimes`), holds in some reachable state.

    `holds` is called with the local states of `components`: of each single component (1), of each pair in both orders (2), or of
    all components (None). With `ascending`, pairs are given only in the order of their components, which halves the calls.
    """

    id: str
    sentence: str
    holds: Callable[..., bool]
    components: int | None = 1
    ascending: bool = False


DEADLOCK = Property("deadlock", "A state without any enabled step is a valid final state.", lambda: False)


@dataclass(frozen=True, slots=True)
class Recoverable:
    """AG EF: from every reachable state in which `when` holds, a state in which `goal` holds is reachable.

    Both are called with all local states. The path to the goal takes nothing from the budgets in `without`: a recovery that
    needs another crash does not count. (`messages_max` limits the path, too.)
    """

    id: str
    sentence: str
    goal: Callable[..., bool]
    when: Callable[..., bool] = lambda *_: True
    without: tuple[str, ...] = ()


@dataclass(frozen=True, slots=True)
class Eventually:
    """Every fair run from a state in which `when` holds reaches a state in which `goal` holds.

    Both are called with all local states. Fairness is weak: the delivery of a message, a joint event, or an event of one
    component cannot stay enabled forever without happening. Events named in `unfair` are exempt (a crash need not happen). No
    run takes from a limited budget forever.
    """

    id: str
    sentence: str
    goal: Callable[..., bool]
    when: Callable[..., bool] = lambda *_: True
    unfair: frozenset[str] = frozenset()


Block = tuple[int, ...]
"""Components that are renamed together, such as the processes of one machine."""


@dataclass(frozen=True, slots=True)
class Symmetry:
    """Interchangeable components, and the function that renames the references to them.

    `components` are interchangeable with each other; or there are several groups of interchangeable blocks. `rename` is called
    with a local state or a message's body, and with the new number of each component; components that are not interchangeable
    keep theirs. A local state moves to the component with the new number.
    """

    components: tuple[int, ...] | tuple[tuple[Block, ...], ...]
    rename: Callable[[Any, tuple[int, ...]], Any]

    @property
    def groups(self) -> tuple[tuple[Block, ...], ...]:
        """The groups of interchangeable blocks."""
        single = tuple([(component,) for component in self.components if isinstance(component, int)])
        return (single,) if single else tuple([group for group in self.components if not isinstance(group, int)])


class Taken(NamedTuple):
    """A local step: the component that takes it, its cause (an event or a message), and the step."""

    component: int
    cause: Event | Message
    step: Step


Transition = tuple[int, Local, Event | Message, Step]
"""A local step with the state that it starts from: the component, its state before, the event or message, and the step."""


EndStep = Callable[[bool], None]
"""Is told that a step has ended, and whether it was due to the latest request that a component has sent."""


@runtime_checkable
class Retaking(Protocol):
    """A system of one component that computes many steps at once, so that `step` does not run the code of a single one."""

    def retake(self, path: Sequence[Transition], end_step: EndStep) -> None:
        """Run the code of each step of a path again, with nothing memoized. The steps of a setup may come first."""


class Action(NamedTuple):
    """A transition between global states: an event, a joint event, a delivery, or the loss or duplication of a message.

    `taken` has the local steps in the order in which they are taken, including those for synchronous messages. It is empty if
    the network drops or duplicates `message`.
    """

    name: str
    message: Message | None
    taken: tuple[Taken, ...]

    @property
    def component(self) -> int:
        """The component that takes the first step, or the receiver of the message that is dropped or duplicated."""
        if self.taken:
            return self.taken[0].component
        assert self.message is not None
        return self.message.to

    @property
    def sends(self) -> tuple[Message, ...]:
        """The messages that the action puts in flight."""
        return tuple([message for taken in self.taken for message in taken.step.sends if not message.synchronous])


class Narrated(NamedTuple):
    """A step for people: who takes it, and a sentence with all that it does.

    `conflict` names the objects that contradict each other after the step, if any. It follows the message of a violation.
    `args` describe the step for tools, and are added to its event in a Run. `headline` is a shorter sentence, for the list of
    next steps. If a model knows which steps explain a path, these have a short `gist`, and a step that is a `fault` has its kind.
    A sentence that `adds_only_state` to its headline is not needed beside a picture of that state.
    """

    actor: str
    sentence: str
    conflict: str = ""
    args: Mapping[str, object] | None = None
    headline: str = ""
    gist: str = ""
    fault: str = ""
    cause: str = ""
    """The fault as the subject of a sentence, where its kind says too little."""
    adds_only_state: bool = False
    client: str = ""
    """The client that the fault cuts off, if the system itself keeps working."""
    code: str = ""
    """What tells a violation at this step from those of the same property at other steps."""


class Label(NamedTuple):
    """A possible next step in one line. Variants of one step share the `headline`, and `variant` says how each differs."""

    actor: str
    headline: str
    variant: str = ""

    @property
    def sentence(self) -> str:
        """The headline with the variant."""
        separator = " " if self.variant.startswith("[") else ", "
        return f"{self.headline}{separator}{self.variant}" if self.variant else self.headline


class Default(int):
    """A bound that the author of a model has not chosen. If it drops a step, the search is incomplete."""


MESSAGES_MAX = Default(8)


@dataclass(frozen=True, slots=True)
class Model:
    """A system with its network, its bounds, and the properties to check.

    Bounds:

    - At most `messages_max` messages are in flight, and at most `link_max` on one FIFO link (None: `messages_max`).
    - An action has at most `chain_max` local steps. A longer chain of synchronous messages counts as a call that never returns.
    - `budgets` limits how often the events that cost one may happen (None: no limit).
    - `bounds` has the values of the bounds that the system applies itself, by `Step.beyond`. A step that is taken instead of
      one beyond such a bound has the bound's name as a label.
    - The result counts the steps that each bound and budget has dropped, under the name of the setting that raises it. `set_by`
      has the names that differ.

    Checks:

    - `may_end` is called with all local states of a state that has no successor, even outside the bounds. If it returns False,
      the state is a deadlock. Without it, deadlocks are not checked.
    - `observable` are situations that may occur or not: `holds` returns False where one does. The result has a shortest path to
      each, or says that it cannot happen. `preventions` has the setting that prevents each such situation, or hazard.
    - `not_guaranteed` has the properties of which the system gives only a part, each with the reason. That part is checked, but
      the property is never reported to hold.
    - `validate` is called with all local steps of a complete search, and raises InvalidInput if they show that the model is not
      what its author meant.

    Output:

    - `labels` lists all labels that steps may have, so that the result can list those never reached.
    - `describe` formats local states and messages for people.
    - `verbs` has a sentence for the steps with each name, in which $actor, $argument and $message are replaced.
    - `narrate` words each step of a path, which is given as the local states before the step and its action.
    - `record` turns a path into the events of a Run, in the system's own vocabulary, so that its trace checker can check them.
      Without it, the Run has the explorer's events.

    A model that `is_whole` has a single component, and is searched without the compiler (whole.py).
    """

    system: System
    component_names: tuple[str, ...]
    network: Network = Network.CONSUMED
    messages_max: int = MESSAGES_MAX
    link_max: int | None = None
    budgets: Mapping[str, int | None] = field(default_factory=dict)
    joint_events: tuple[JointEvent, ...] = ()
    symmetry: Symmetry | None = None
    always: tuple[Property, ...] = ()
    sometimes: tuple[Property, ...] = ()
    observable: tuple[Property, ...] = ()
    may_end: Callable[..., bool] | None = None
    recoverable: tuple[Recoverable, ...] = ()
    eventually: tuple[Eventually, ...] = ()
    labels: tuple[str, ...] = ()
    describe: Callable[[Any], str] = str
    record: Callable[[Sequence[Action]], Sequence[Struct]] | None = None
    chain_max: int = 16
    bounds: Mapping[str, int] = field(default_factory=dict)
    set_by: Mapping[str, str] = field(default_factory=dict)
    validate: Callable[[Iterable[Transition]], None] | None = None
    preventions: Mapping[str, str] = field(default_factory=dict)
    narrate: Callable[[tuple[tuple[tuple[Local, ...], Action], ...]], Sequence[Narrated]] | None = None
    is_whole: bool = False
    not_guaranteed: Mapping[str, str] = field(default_factory=dict)
    time_budget: str = "time"
    """The budget that limits the passage of time. For the goals of theorems, all others limit faults, which need not happen."""
    omits_interleavings: bool = False
    """Whether a state may offer only one of the moves that could come next. A fair run then takes it, even if it is a fault."""
    classify: Callable[[Any, Event], Hashable] = lambda _, event: event
    """Returns the fairness class of an event in a local state, for the goals of theorems."""
    faults: tuple[str, ...] = ()
    """The events that are faults, by their names or their budgets. When one steps by hand, they are listed apart."""
    timeouts: tuple[str, ...] = ()
    """The events that happen only if a component has waited too long. Running on until nothing happens does not take them."""
    verbs: Mapping[str, str] = field(default_factory=dict)
    independent: tuple[str, ...] = ()
    """The invariants that each get a verdict: a search of whole states goes on after a violation while one of them is open."""
    undecided: Mapping[str, str] = field(default_factory=dict)
    """The properties of a user that are `unknown` unless they are violated, each with what the model lacks for them."""
    limits: Mapping[str, Callable[..., bool]] = field(default_factory=dict)
    """The limits in the structure of a whole model, each with the states in which it may omit a step."""
    name_elements: Callable[[Sequence[Transition]], Mapping[str, str]] = lambda _: {}
    """Returns the names that `narrate` has for the placeholders in the last step of a path."""


# The network's own events, which are enabled if the model has a budget of that name.
DROP = "drops"
DUPLICATE = "duplicates"

# The names of the network's bounds.
MESSAGES = "messages_max"
LINK = "link_max"
