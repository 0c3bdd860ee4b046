"""The entry point of the refinement mapping from the model of etcd's leases to the proven specification, models/lease.py.

`kubeproof explore` uses it to check that the specification allows each step of the implementation. `Map.abstract` translates a
step, by combining the states from `views` with the actions from `steps`.

An action of the specification reads a member and the log at once. Here they are components that call each other synchronously. So
the receiver of a call knows the relevant part of its sender's state, and the action is refined by the log's step if it appends,
otherwise by the member's step. Time passes for each member separately, and once more for clients, which live in real time.

A member that became primary after it had been deposed is not mapped to a primary: it reads older checkpoints than the
specification's, and its proposals have no effect.

The specification clears the checkpoint of a revoked lease, which is safe because that lease gets no more time. It proposes the
revocation of an expired lease only after the leader was confirmed, which is safe because the entry is appended in the same term.
"""

from collections.abc import Iterable, Iterator
from dataclasses import replace
from functools import partial

from kubeproof.conformance.explore.system import Message, Model, Step, Transition
from kubeproof.conformance.refinement.judge import Abstract, Call, Facts, Known, World
from kubeproof.conformance.refinement.maps import First, OtherSystems, Reading, RefinementMap
from kubeproof.conformance.refinement.once import IdentityCache
from kubeproof.conformance.systems.lease.model import LeaseSystem
from kubeproof.conformance.systems.lease.model.client import Client
from kubeproof.conformance.systems.lease.model.log import Log, Proposal
from kubeproof.conformance.systems.lease.model.member import TERMS, Member
from kubeproof.conformance.systems.lease.refinement.steps import (
    ProposedAction,
    derive_client_actions,
    derive_log_actions,
    derive_member_actions,
    is_lost,
    parse_advance,
)
from kubeproof.conformance.systems.lease.refinement.views import (
    NO_SENDER_STATE,
    MemberView,
    SenderState,
    Views,
    derive_append_facts,
    derive_facts,
    derive_knowledge,
    derive_primary_facts,
    set_false,
)
from kubeproof.models import lease as spec
from kubeproof.models.logic.actions import Action
from kubeproof.models.logic.formulas import Variable, ite
from kubeproof.models.logic.rewriting import Update

NO_FACTS: Facts = frozenset()

# ---- time


def _restrict_to_member(action: Action) -> Action:
    """Return the part of the action `time_passes` that advances one member's clock."""
    own = Variable("m", spec.Member)
    part = Action(action.name, (own, *action.parameters), action.says)
    parameters, body = action.updates[spec.remaining]
    part.updates[spec.remaining] = Update(parameters, ite(parameters[0] == own, body, spec.remaining(*parameters)))
    return part


def _restrict_to_clients(action: Action) -> Action:
    """Return the part of the action `time_passes` that concerns clients: the time since every past moment increases."""
    part = Action("real_time_passes", action.parameters, action.says)
    part.updates = {symbol: update for symbol, update in action.updates.items() if symbol is not spec.remaining}
    return part


TIME_PASSES = spec.lease.actions["time_passes"]
PARTS = {"time_passes": _restrict_to_member(TIME_PASSES), "real_time_passes": _restrict_to_clients(TIME_PASSES)}
BY_COMPONENT = replace(spec.lease, actions=spec.lease.actions | PARTS)
"""The specification with a separate action of time passing for each component.

These have no guards, and their updates are independent.
"""

# ---- the world


def list_unsupported(model: Model) -> list[str]:
    """Return the features of a model that this mapping does not cover."""
    return [] if isinstance(model.system, LeaseSystem) else [OtherSystems.than("lease")]


def build_world(model: Model, system: LeaseSystem) -> World:
    """Build the universes and constants. The terms include one that is never reached, and durations are in ticks."""
    leases = [client.lease for client in system.clients]
    keepalives = {
        client.compute_context(position): client.lease for client in system.clients for position in range(client.keepalives)
    }
    parts = [joint.parts[: len(system.members)] for joint in model.joint_events]
    passages = [tuple(parse_advance(part.name) for part in clocks if part is not None) for clocks in parts]
    return World(
        universes={
            spec.Member: range(len(system.members)),
            spec.Term: range(1, (model.budgets[TERMS] or 0) + 2),
            spec.Lease: leases,
            spec.Keepalive: list(keepalives),
            spec.Passage: passages,
        },
        rigid={},
        values={
            spec.ttl: {(x,): system.ttl for x in leases},
            spec.lease_of: {(a,): x for a, x in keepalives.items()},
            spec.extend.symbol: {(): 0},
            spec.clock_ratio.symbol: {(): system.clock_ratio},
            spec.passes: {(p,): 1 for p in passages},
            spec.ticks: {(p, m): advance for p in passages for m, advance in enumerate(p)},
        },
    )


def read(model: Model, taken: Iterable[Transition]) -> Reading:
    """Translate the steps of members, the log and clients. The resource has no counterpart in the specification."""
    assert isinstance(model.system, LeaseSystem)
    common = build_world(model, model.system)
    mapped = Map(common, model.system)
    first = [First(mapped.map_state(component, state), NO_FACTS) for component, state in enumerate(model.system.initial())]
    return Reading(common, first, list(taken), mapped.abstract)


# ---- the mapping


class Map:
    """Maps steps. Facts are computed once for all states with the same view."""

    def __init__(self, world: World, system: LeaseSystem) -> None:
        self.system = system
        self.passages = world.universes[spec.Passage]
        lease_of = {a: x for (a,), x in world.values[spec.lease_of].items()}
        members, terms, leases = (world.universes[sort] for sort in (spec.Member, spec.Term, spec.Lease))
        self.views = Views(members, terms, leases, lease_of, system.members[0].tick_ms)
        self._seen = IdentityCache(self.views.view_member)
        self._remembered = IdentityCache(derive_knowledge)
        self._log = IdentityCache(self.views.map_log)
        self._clients = [IdentityCache(partial(self.views.map_client, client)) for client in system.clients]
        self._members: dict[tuple[int, MemberView], Known] = {}
        self._told: dict[tuple[Known, SenderState, Facts], Known] = {}
        self._nothing = Known()

    def abstract(self, taken: Transition) -> Abstract:
        """Translate a step into the specification's terms."""
        component, before, trigger, step = taken
        cause = trigger.body if isinstance(trigger, Message) else trigger
        sender_state, given = self._map_cause(component, before, cause)
        claims = [fact for message in step.sends for fact in derive_facts(message.to, message.body)]
        if isinstance(before, Member) and not before.is_late:
            claims += (fact for message in step.sends for fact in derive_primary_facts(message.body))
        return Abstract(
            self._merge_call(self.map_state(component, before), sender_state, given),
            given,
            tuple(
                [Call(name, tuple(arguments.items())) for name, arguments in self._derive_actions(component, before, cause, step)]
            ),
            self.map_state(component, step.state),
            self._derive_knowledge(step.state).union(claims),
        )

    def map_state(self, component: int, state: object) -> Known:
        """Return what the state of a component determines in the specification."""
        if isinstance(state, Member):
            at = component, self._seen(state)
            if at not in self._members:
                self._members[at] = self.views.map_member(*at)
            return self._members[at]
        if isinstance(state, Log):
            return self._log(state)
        return self._clients[self.system.client(component).number](state) if isinstance(state, Client) else self._nothing

    def _derive_knowledge(self, state: object) -> Facts:
        return self._remembered(state) if isinstance(state, Member) else NO_FACTS

    def _map_cause(self, component: int, before: object, cause: object) -> tuple[SenderState, Facts]:
        """Return what a call conveys to its receiver: a part of the sender's state, and facts."""
        if isinstance(before, Log):
            if isinstance(cause, Proposal) and not is_lost(before, cause):
                return self.views.map_call_to_log(cause), derive_append_facts(before, cause)
            return self.views.map_call_to_log(cause), NO_FACTS
        given = self._derive_knowledge(before).union(derive_facts(component, cause))
        return self.views.map_call_to_member(before, cause) if isinstance(before, Member) else NO_SENDER_STATE, given

    def _merge_call(self, known: Known, sender_state: SenderState, given: Facts) -> Known:
        """Return what a component knows when it receives a call. The facts of the call override its own."""
        new = frozenset((relation, at) for relation, at in given if at in known.closed.get(relation, ()))
        if sender_state == NO_SENDER_STATE and not new:
            return known
        key = known, sender_state, new
        if key not in self._told:
            both = self._told[key] = Known(
                {relation: set(tuples) for relation, tuples in known.true.items()},
                {relation: {at for at in tuples if (relation, at) not in new} for relation, tuples in known.closed.items()},
                {function: dict(assigned) for function, assigned in known.values.items()},
            )
            set_false(both, sender_state.false)
            for function, at, value in sender_state.values:
                both.assign(function, at, value)
        return self._told[key]

    def _derive_actions(self, component: int, before: object, cause: object, step: Step) -> Iterator[ProposedAction]:
        if isinstance(before, Member):
            assert isinstance(step.state, Member)
            views = self._seen(before), self._seen(step.state)
            yield from derive_member_actions(component, before, cause, step, views, self.passages)
        elif isinstance(before, Log):
            yield from derive_log_actions(before, cause)
        elif isinstance(before, Client):
            yield from derive_client_actions(self.system.client(component), before, cause, self.passages)


LEASE = RefinementMap(BY_COMPONENT, list_unsupported, read)
