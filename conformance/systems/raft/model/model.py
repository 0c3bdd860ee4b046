"""The entry point of the Raft model: assembles the `Model` that `kubeproof explore` searches.

`model` takes the fields of `Setup` as its arguments. It combines the members' transition system with its initial state, the
bounds, the properties to check, symmetry reduction, and the functions that explain a counterexample.
"""

from collections.abc import Callable, Iterator
from dataclasses import dataclass
from functools import wraps

from kubeproof.conformance.explore import system
from kubeproof.conformance.explore.system import Model
from kubeproof.conformance.systems.raft.model.labels import list_possible_labels
from kubeproof.conformance.systems.raft.model.member import (
    CAMPAIGN,
    CUT_OFF,
    FORGET_LEADER,
    HEARTBEAT,
    RECONNECT,
    RESTART,
    STOP,
    Members,
    would_campaign,
)
from kubeproof.conformance.systems.raft.model.narration import narrate
from kubeproof.conformance.systems.raft.model.prepare import prepare_initial_state
from kubeproof.conformance.systems.raft.model.properties import list_invariants, list_witnesses
from kubeproof.conformance.systems.raft.model.record import record
from kubeproof.conformance.systems.raft.model.recovery import list_recovery_properties
from kubeproof.conformance.systems.raft.model.setup import OPENINGS, Setup
from kubeproof.conformance.systems.raft.model.state import Running
from kubeproof.conformance.systems.raft.model.symmetry import build_symmetry
from kubeproof.impl.raft.types import Message

TERMS = "terms"
LATER_CAMPAIGN = system.Event(CAMPAIGN, TERMS)


@dataclass(frozen=True)
class PreparedMembers(Members):
    """Members that start in a prepared state."""

    first: tuple[system.Local, ...] = ()

    def initial(self) -> tuple[system.Local, ...]:
        return self.first


@dataclass(frozen=True)
class TermBoundedMembers(PreparedMembers):
    """Members that also offer a campaign beyond the last term, so that the explorer can report that the bound cut it off."""

    def events(self, component: int, state: system.Local) -> Iterator[system.Event]:
        yield from super().events(component, state)
        if isinstance(state, Running) and state.term >= self.setup.terms and would_campaign(self.setup, component + 1, state):
            yield LATER_CAMPAIGN

    def step(self, component: int, state: system.Local, event: system.Event) -> system.Step | None:
        if event == LATER_CAMPAIGN:
            return system.Step(state, beyond=TERMS)
        return super().step(component, state, event)


def build_raft_model(setup: Setup) -> Model:
    """Build the model for a setup."""
    first, _ = prepare_initial_state(setup)
    names = [f"member {member}" for member in setup.ids]
    return Model(
        TermBoundedMembers(setup, first=tuple(first)),
        tuple([*names, "client"] if setup.has_client else names),
        messages_max=setup.messages,
        budgets=setup.collect_budgets(),
        symmetry=build_symmetry(setup),
        always=list_invariants(setup),
        sometimes=list_witnesses(setup),
        recoverable=list_recovery_properties(setup),
        labels=list_possible_labels(setup),
        describe=describe,
        narrate=narrate,
        record=lambda actions: record(setup, actions),
        bounds={TERMS: setup.terms},
        set_by={system.MESSAGES: "messages"},
        faults=(RESTART, STOP, CUT_OFF),
        timeouts=(CAMPAIGN, HEARTBEAT, FORGET_LEADER, RECONNECT),
    )


def _make_model_function[**P](setup: Callable[P, Setup]) -> Callable[P, Model]:
    """Return a builder with the signature of `setup`, from which `kubeproof explore` reads the options and defaults."""

    @wraps(setup)
    def build(*args: P.args, **kwargs: P.kwargs) -> Model:
        return build_raft_model(setup(*args, **kwargs))

    return build


model = _make_model_function(Setup)
vars(model)["choices"] = {"opening": ("", *OPENINGS)}


def describe(value: object) -> str:
    """Describe a local state or a message in one line."""
    if isinstance(value, Message):
        entries = f", {len(value.entries)} entries" if value.entries else ""
        rejected = ", rejected" if value.reject else ""
        return (
            f"{value.type.name} {value.from_}->{value.to} (term {value.term}, {value.log_term}/{value.index}, "
            f"commit {value.commit}{entries}{rejected})"
        )
    return str(value)
