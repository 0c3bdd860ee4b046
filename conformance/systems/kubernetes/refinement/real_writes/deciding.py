"""Checks one write against a specification, in the stored state and in the stale states that its sender may have had.

The relevant objects are mapped to a state of the specification. The write must be an action from there, or change nothing that
the specification mentions (a stutter).
"""

from collections.abc import Iterable, Iterator
from typing import NamedTuple

from kubeproof.conformance.refinement.judge import Abstract, NotAllowed, StepChecker, Undetermined, World
from kubeproof.conformance.systems.kubernetes.objects.fields import Object, at, labels, uid
from kubeproof.conformance.systems.kubernetes.objects.states import Objects
from kubeproof.conformance.systems.kubernetes.objects.writes import BINDS, Write
from kubeproof.conformance.systems.kubernetes.refinement.real_writes.cluster import CLUSTER, is_for_default_scheduler
from kubeproof.conformance.systems.kubernetes.refinement.real_writes.excerpt import Excerpt, Oracle
from kubeproof.conformance.systems.kubernetes.refinement.real_writes.workloads import WORKLOADS
from kubeproof.conformance.systems.kubernetes.rules.identities import DAEMON_SET_CONTROLLER, STATEFUL_SET_CONTROLLER
from kubeproof.conformance.systems.kubernetes.scripted.execution import Step
from kubeproof.models.logic.specification import Specification

DISRUPTION_CONTROLLER = "disruption-controller"
ORACLES = (*WORKLOADS, *CLUSTER)


class Decision(NamedTuple):
    """The `actions` that explain a write, or why a specification rejects it.

    A rejection with a `caveat`, such as a feature that the specification does not model, is outside its claim. So is a write that
    breaks the `hypothesis` of that name. A rejection with a `doubt` may be due to something that the input lacks.
    An accepted write may need a cache that is `lag_s` behind. `about` is another object because of which the write is rejected.
    """

    actions: tuple[str, ...] = ()
    rejection: NotAllowed | None = None
    caveat: str = ""
    doubt: str = ""
    hypothesis: str = ""
    lag_s: float = 0.0
    about: Object | None = None
    could_fail: bool = True
    """Whether the input shows a guard of the actions. If not, the write does not count as checked."""
    is_unfenced: bool = False
    """Whether the write is accepted only from a cache that lacks a write of another leader."""


class _RealStepChecker(StepChecker):
    """Checks the steps of real components, which are not to blame for what our mapping lacks."""

    def __init__(self, specification: Specification) -> None:
        super().__init__(specification, World({}, {}, {}))
        self._name = specification.name

    def check(self, step: Abstract) -> tuple[str, ...]:
        try:
            return super().check(step)
        except Undetermined as error:
            if not error.unmapped:
                raise
            raise error.blame_mapping(self._name, error.unmapped) from None


def make_step_checker(specification: Specification) -> StepChecker:
    """Return a checker for steps that bring their own elements and rigid relations."""
    return _RealStepChecker(specification)


class Decider:
    """Checks writes with an oracle."""

    def __init__(self, oracle: Oracle, checker: StepChecker | None = None) -> None:
        self._oracle = oracle
        self._checker = checker or make_step_checker(oracle.abstraction.specification)

    def decide(self, objects: Objects, write: Write) -> Decision | None:
        """Return the decision about a write in one state, or None if the specification says nothing about it."""
        excerpt = self._oracle.select(objects, write)
        return self._explain(excerpt, objects) if excerpt else None

    def reconsider(self, rejected: Decision, alternatives: Iterable[tuple[Objects, Write]]) -> Decision:
        """Return the decision about a rejected write, given other states and forms in which its sender may have seen it."""
        caveat = rejected.caveat
        for objects, write in alternatives:
            excerpt = self._oracle.select(objects, write)
            if excerpt is None:
                continue
            decision = self._explain(excerpt, objects) or Decision()
            if not decision.rejection:
                return decision
            caveat = caveat or decision.caveat
        return rejected._replace(caveat=caveat)

    def _explain(self, excerpt: Excerpt, objects: Objects) -> Decision | None:
        """Return None for a stutter."""
        try:
            actions = self._checker.check(translate_excerpt(self._oracle, excerpt, objects))
        except NotAllowed as error:
            rejection = error.with_traceback(None)
            return Decision(rejection=rejection, caveat=excerpt.caveat, hypothesis=excerpt.hypothesis, about=_find_cited(excerpt))
        return Decision(actions) if actions else None


def translate_excerpt(oracle: Oracle, excerpt: Excerpt, objects: Objects) -> Abstract:
    """Return the write of an excerpt as a step of the oracle's specification."""
    step = Step("write", excerpt.write, excerpt.objects or objects)
    abstraction = oracle.abstraction([*excerpt.past, excerpt.write])
    abstraction.resume(excerpt.past, step)
    return abstraction.localize(abstraction.take([excerpt.write], step))


def _find_cited(excerpt: Excerpt) -> Object | None:
    others = (write.value for write in excerpt.past if uid(write.value) != uid(excerpt.write.value))
    return excerpt.about or next(others, None)


def relabel(binding: Write, earlier: Iterable[Object]) -> Iterator[Write]:
    """Yield a binding with the other labels of its pod's earlier versions. The scheduler names no version."""
    for pod in earlier:
        if labels(pod) != labels(binding.value):
            yield binding._replace(old=pod, new=binding.value | {"metadata": pod["metadata"]})


def is_accounted_for(write: Write, actor: str) -> bool:
    """Whether a controller has to act as if its cache had a write.

    Specifications demand that of its own writes, if it has got their responses. Another scheduler may have the same name.
    An eviction is listed in the budget until the disruption controller has observed it. Any other may miss it.
    The StatefulSet controller awaits none of its writes of pods. But a creation shows that its cache is past the former pod.
    The DaemonSet controller takes any update of a terminating pod for the deletion that it awaits.
    """
    if actor in (STATEFUL_SET_CONTROLLER, DAEMON_SET_CONTROLLER) and write.kind == "pods" and not write.creates:
        return False
    if write.request.path.endswith("/eviction") and actor == DISRUPTION_CONTROLLER:
        return True
    if write.change == BINDS and not is_for_default_scheduler(write.value):
        return False
    return write.actor == actor and write.is_acknowledged and not _reports_earlier_spec(write)


def _reports_earlier_spec(write: Write) -> bool:
    """Whether a write is a status for an outdated spec.

    After a conflict, the ReplicaSet controller reads the object again, but writes the status that it computed from its cache.
    """
    observed = at(write.new, "status", "observedGeneration")
    is_status = write.old is not None and at(write.old, "spec") == at(write.new, "spec")
    return is_status and observed is not None and observed != at(write.new, "metadata", "generation")
