"""What stepping through a model shows, as data that can be sent as JSON: a screen, and the result of a search from it."""

from typing import Literal

from msgspec import Struct

from kubeproof.conformance.interactive.views.parts import View


class Choice(Struct, frozen=True, kw_only=True):
    """A possible next step. No other choice of its screen has the same `sentence`.

    Choices with the same `headline` are variants of one step, and `variant` says how this one differs; it is "" for the plain
    step. `address` is the path after it. `beyond` names the budgets that would keep a search from taking it.
    """

    number: int
    actor: str
    sentence: str
    headline: str
    variant: str
    is_fault: bool
    beyond: list[str]
    address: str


class Variants(Struct, frozen=True):
    """The variants of one step. The plain one comes first, if there is one."""

    headline: str
    choices: list[Choice]


class Actor(Struct, frozen=True):
    """The next steps of one actor, or the faults that can strike it."""

    name: str
    steps: list[Variants]


class PastStep(Struct, frozen=True, kw_only=True):
    """A step of the path. `sentence` has all that it did. `address` is the path up to it, and `reached` what holds after it."""

    actor: str
    headline: str
    sentence: str
    is_fault: bool
    address: str
    reached: list[str]
    adds_only_state: bool = False
    """Whether the sentence is the headline and the actor's new state."""


class Goal(Struct, frozen=True, kw_only=True):
    """What a search can look for: a `hazard`, the violation of an `invariant`, a `witness`, a `deadlock`, or a state
    from which a `recovery` is impossible.

    The `sentence` of an invariant or a recovery says what should hold.
    `detail` names the objects concerned, once the goal is reached. A hazard of a failover then also has the faults of the
    path with their times (`when`), its size and its end (`harm`), and the timers and theorems behind these (`grounds`).
    """

    id: str
    kind: Literal["hazard", "invariant", "witness", "deadlock", "recovery"]
    sentence: str
    prevention: str = ""
    detail: str = ""
    when: str = ""
    harm: str = ""
    grounds: tuple[str, ...] = ()


class Screen(Struct, frozen=True, kw_only=True):
    """A state with the path to it, and the next steps.

    `budgets` has what the path has left of the scenario's budgets, which limit only a search, as do the other `bounds`.
    `hidden` names the bounds that cannot be lifted, and that hide a step. In a state that `is_converged`, nothing happens without
    a fault, a timeout or a user.
    """

    title: str
    address: str
    view: View
    path: list[PastStep]
    actors: list[Actor]
    faults: list[Actor]
    reached: list[Goal]
    goals: list[Goal]
    budgets: dict[str, int]
    bounds: dict[str, int]
    hidden: list[str]
    is_converged: bool


class Frame(Struct, frozen=True):
    """A state of a path for a static report. The first one has no `step`."""

    step: PastStep | None
    view: View
    reached: list[Goal]


class Progress(Struct, frozen=True):
    """How many states a search has seen, and the number of steps up to which it has seen all."""

    states: int
    depth: int


class DocumentedHazard(Struct, frozen=True, kw_only=True):
    """A hazard of the manual: the `scenario` with these `settings` reaches it by the path at `address`."""

    id: str
    title: str
    sentence: str
    prevention: str
    scenario: str
    settings: list[str]
    address: str
