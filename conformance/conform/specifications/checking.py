"""Checks the writes of one test of `kubeproof conform` against the formal specifications of the tested controllers.

Each write is checked on its own (systems/kubernetes/refinement/real_writes/). If the current objects do not justify it, the stale
states that the controller's cache may have had are tried. A rejection with a *caveat*, such as a feature that the specification
does not model, counts as unchecked and not as violated.
"""

from collections.abc import Collection, Iterator, Mapping, Sequence
from typing import NamedTuple

from kubeproof.conformance.operators.harness.record import Key, RecordedWrite, RuleFinding, Witness, build_history
from kubeproof.conformance.refinement.judge import NotAllowed
from kubeproof.conformance.run.results.details.evidence import FailedGuard
from kubeproof.conformance.run.results.findings import Finding
from kubeproof.conformance.systems.kubernetes.objects import sentences
from kubeproof.conformance.systems.kubernetes.objects.caches import Caches
from kubeproof.conformance.systems.kubernetes.objects.fields import Object, uid
from kubeproof.conformance.systems.kubernetes.objects.history import History
from kubeproof.conformance.systems.kubernetes.objects.states import Objects, Version
from kubeproof.conformance.systems.kubernetes.objects.writes import BINDS, Write
from kubeproof.conformance.systems.kubernetes.refinement.real_writes.deciding import (
    DISRUPTION_CONTROLLER,
    ORACLES,
    Decider,
    Decision,
    is_accounted_for,
    relabel,
)
from kubeproof.conformance.systems.kubernetes.refinement.real_writes.excerpt import Oracle
from kubeproof.impl.control_plane.names import ALL_ACCOUNTS, CONTROLLER_MANAGER, SCHEDULER, find_flag_names


class Refinement(NamedTuple):
    """What the specifications say about a test, by their names.

    A `checked` one has decided about a write. Each forbidden write has a finding. An `unchecked` specification has the reason
    for which it could not decide about a write.
    """

    checked: frozenset[str]
    findings: Sequence[RuleFinding]
    unchecked: Mapping[str, str]


def check_refinement(
    setup: Mapping[Key, Object], writes: Sequence[RecordedWrite], replaces: Sequence[str], oracles: Sequence[Oracle] = ORACLES
) -> Refinement:
    """Check the writes of the component that `replaces` some controllers or the scheduler, from the objects of the setup on."""
    accounts = {ALL_ACCOUNTS[flag_name] for name in replaces for flag_name in find_flag_names(name)}
    accounts |= {SCHEDULER}.intersection(replaces)
    history = build_history(setup, writes)
    checked: set[str] = set()
    findings: list[RuleFinding] = []
    unchecked: dict[str, str] = {}
    for oracle in oracles:
        if accounts.isdisjoint(oracle.controllers):
            continue
        for index, decision in _decide_all(oracle, history, writes):
            if not decision.rejection:
                checked.add(oracle.name)
                continue
            write = writes[index].to_write()
            description = sentences.compose_sentence(write.actor, [sentences.describe_object_change(write.old, write.new)])
            if decision.caveat:
                unchecked.setdefault(oracle.name, f"{description}, which the specification cannot decide: {decision.caveat}")
            else:
                checked.add(oracle.name)
                witness = Witness(index, writes[index], (write.value,))
                findings.append(_make_finding(oracle.name, description, decision.rejection, writes[index], witness))
    return Refinement(frozenset(checked), findings, unchecked)


def is_action(oracle: Oracle, write: Write, objects: Objects) -> bool:
    """Whether a specification describes a write in a state, and has an action for it."""
    decision = Decider(oracle).decide(objects, write)
    return decision is not None and decision.rejection is None


def _make_finding(name: str, description: str, rejection: NotAllowed, write: RecordedWrite, witness: Witness) -> RuleFinding:
    guard = None
    if rejection.action and rejection.guard:
        guard = FailedGuard(name, rejection.action, rejection.guard)
    return Finding(name, f"{description}, but {rejection}", rejection.reason, (write.key,), write.step, (witness,), guard)


def _decide_all(oracle: Oracle, history: History, recorded: Sequence[RecordedWrite]) -> Iterator[tuple[int, Decision]]:
    """Yield the index and the decision for each write of the oracle's controllers that is no stutter.

    A write whose user agent names no controller may be one of them.
    """
    decider = Decider(oracle)
    for index, write in enumerate(history.writes):
        if write.actor != CONTROLLER_MANAGER and write.actor not in oracle.controllers:
            continue
        decision = decider.decide(history.get_state(index), write)
        if decision and decision.rejection:
            decision = decider.reconsider(decision, _iter_alternatives(history, recorded, index, oracle.cached))
            if write.actor == CONTROLLER_MANAGER:
                decision = decision._replace(caveat="the user agent of the request names no controller")
        if decision:
            yield index, decision


def _iter_alternatives(
    history: History, recorded: Sequence[RecordedWrite], index: int, kinds: Collection[str]
) -> Iterator[tuple[Objects, Write]]:
    """Yield the other states and forms in which its sender may have seen the write with an index."""
    own = recorded[index]
    write = own.to_write()
    present = history.get_state(index)
    if write.change == BINDS:
        olds = [earlier.old for earlier in recorded[own.observed : index] if earlier.old and uid(earlier.old) == uid(write.value)]
        yield from ((present, form) for form in relabel(write, olds))

    def is_observed(version: Version) -> bool:
        earlier = recorded[version.number - 1]
        is_listed_in_budget = earlier.verb == "evict" and write.actor == DISRUPTION_CONTROLLER
        return earlier.key == own.key or is_listed_in_budget or is_accounted_for(version.write, write.actor)

    cached = [each.narrow(is_observed) for each in history.list_cached(dict.fromkeys(kinds, own.observed), index)]
    # A fault holds back one watch of a replica, or all of them.
    yield from ((state.build_objects(), write) for state in Caches(present, cached).iter_with_one_lag())
