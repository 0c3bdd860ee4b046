"""Checks the writes of one test of `kubeproof conform` against the formal specifications of the tested controllers.

Each write is checked on its own. The relevant objects are mapped to a state of the specification, and the write must be an
action from there, or change nothing that it mentions (a stutter). If the current objects do not justify the write, the stale
states that the controller's cache may have had are tried. A rejection with a *caveat*, such as a feature that the specification
does not model, counts as unchecked and not as violated.
"""

from __future__ import annotations

from collections.abc import Iterator, Mapping, Sequence
from typing import NamedTuple

from kubeproof.conformance.conform.specifications.cluster import CLUSTER
from kubeproof.conformance.conform.specifications.excerpt import Excerpt, Oracle
from kubeproof.conformance.conform.specifications.views import Views
from kubeproof.conformance.conform.specifications.workloads import WORKLOADS
from kubeproof.conformance.operators.harness.record import Key, RecordedWrite, RuleFinding, Witness
from kubeproof.conformance.refinement.judge import NotAllowed, StepChecker, World
from kubeproof.conformance.run.details.evidence import FailedGuard
from kubeproof.conformance.run.findings import Finding
from kubeproof.conformance.systems.kubernetes.objects import sentences
from kubeproof.conformance.systems.kubernetes.objects.fields import Object
from kubeproof.conformance.systems.kubernetes.objects.states import Objects
from kubeproof.conformance.systems.kubernetes.objects.writes import Write
from kubeproof.conformance.systems.kubernetes.scripted.execution import Step
from kubeproof.impl.control_plane.names import ALL_ACCOUNTS, CONTROLLER_MANAGER, SCHEDULER, find_flag_names

ORACLES = (*WORKLOADS, *CLUSTER)


class Refinement(NamedTuple):
    """What the specifications say about a test, by their names.

    A `checked` one has decided about a write. Each forbidden write has a finding. An `unchecked` specification has the reason
    for which it could not decide about a write.
    """

    checked: frozenset[str]
    findings: Sequence[RuleFinding]
    unchecked: Mapping[str, str]


def check_refinement(setup: Mapping[Key, Object], writes: Sequence[RecordedWrite], replaces: Sequence[str]) -> Refinement:
    """Check the writes of the component that `replaces` some controllers or the scheduler, from the objects of the setup on."""
    accounts = {ALL_ACCOUNTS[flag_name] for name in replaces for flag_name in find_flag_names(name)}
    accounts |= {SCHEDULER}.intersection(replaces)
    views = Views(setup, writes)
    checked: set[str] = set()
    findings: list[RuleFinding] = []
    unchecked: dict[str, str] = {}
    for oracle in ORACLES:
        if accounts.isdisjoint(oracle.controllers):
            continue
        for index, decision in _Checker(oracle, views).decide_all():
            if not decision.rejection:
                checked.add(oracle.name)
                continue
            write = views.writes[index]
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
    decision = _Checker(oracle, Views({}, ())).decide(objects, write)
    return decision is not None and decision.rejection is None


def _make_finding(name: str, description: str, rejection: NotAllowed, write: RecordedWrite, witness: Witness) -> RuleFinding:
    guard = None
    if rejection.action and rejection.guard:
        guard = FailedGuard(name, rejection.action, rejection.guard)
    return Finding(name, f"{description}, but {rejection}", rejection.reason, (write.key,), write.step, (witness,), guard)


class _Decision(NamedTuple):
    """Why a specification rejects a write, or None if an action explains it."""

    rejection: NotAllowed | None = None
    caveat: str = ""


class _Checker:
    """Checks the writes of one test against one specification."""

    def __init__(self, oracle: Oracle, views: Views) -> None:
        self._oracle = oracle
        self._views = views
        self._judge = StepChecker(oracle.abstraction.specification, World({}, {}, {}))

    def decide_all(self) -> Iterator[tuple[int, _Decision]]:
        """Yield the index and the decision for each write of the oracle's controllers that is no stutter.

        A write whose user agent names no controller may be one of them.
        """
        for index, write in enumerate(self._views.writes):
            if write.actor != CONTROLLER_MANAGER and write.actor not in self._oracle.controllers:
                continue
            decision = self.decide(self._views.get_present(index), write)
            if decision and decision.rejection:
                decision = self._reconsider(index, decision)
            if decision:
                yield index, decision

    def _reconsider(self, index: int, rejected: _Decision) -> _Decision:
        """Return the decision about a write that the present state does not justify."""
        write = self._views.writes[index]
        for relabelled in self._views.list_relabelled(index):
            if (decision := self.decide(self._views.get_present(index), relabelled)) and not decision.rejection:
                return decision
        caveat = rejected.caveat
        for objects in self._views.list_stale(index, self._oracle.cached):
            if (excerpt := self._oracle.select(objects, write)) is None:
                continue
            decision = self._explain(excerpt, objects) or _Decision()
            if not decision.rejection:
                return decision
            caveat = caveat or decision.caveat
        if write.actor == CONTROLLER_MANAGER:
            caveat = "the user agent of the request names no controller"
        return rejected._replace(caveat=caveat)

    def decide(self, objects: Objects, write: Write) -> _Decision | None:
        """Return the decision about a write in one state, or None if the specification says nothing about it."""
        excerpt = self._oracle.select(objects, write)
        return self._explain(excerpt, objects) if excerpt else None

    def _explain(self, excerpt: Excerpt, objects: Objects) -> _Decision | None:
        """Return None for a stutter."""
        step = Step("write", excerpt.write, objects)
        abstraction = self._oracle.abstraction([*excerpt.past, excerpt.write])
        abstraction.resume(excerpt.past, step)
        try:
            actions = self._judge.check(abstraction.localize(abstraction.take([excerpt.write], step)))
        except NotAllowed as error:
            return _Decision(error, excerpt.caveat)
        return _Decision() if actions else None
