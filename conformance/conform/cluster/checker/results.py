"""What one pass over the trace of a whole cluster is given, and what it collects."""

from collections.abc import Callable, Collection, Sequence
from functools import partial
from typing import NamedTuple

from kubeproof.conformance.conform.cluster.comparison.exemptions import describe_unwatched, find_lack
from kubeproof.conformance.conform.cluster.trace.actors import CLUSTER
from kubeproof.conformance.conform.cluster.trace.completion import Fields
from kubeproof.conformance.conform.cluster.trace.trace import Change, Trace
from kubeproof.conformance.conform.explanations import EXPLAINED
from kubeproof.conformance.operators.harness.record import RuleFinding
from kubeproof.conformance.run.limits import Limits
from kubeproof.conformance.run.results.details.evidence import Evidence
from kubeproof.conformance.systems.kubernetes.objects.fields import READ_ERRORS
from kubeproof.conformance.systems.kubernetes.objects.history import History
from kubeproof.conformance.systems.kubernetes.objects.states import Unrecorded
from kubeproof.conformance.systems.kubernetes.rules.checker import Checker, select_rules_with
from kubeproof.conformance.systems.kubernetes.rules.rule import CONFORM, Check, Mismatch, any_of, list_mismatches
from kubeproof.conformance.systems.kubernetes.write_validation.calls import ALL
from kubeproof.impl.release import Release

CHECKER = Checker(select_rules_with(CONFORM))
Comparison = Callable[[History, Release, Fields], Check]
"""A function of reasons.py or reference.py that has been given the write or the object to compare."""


class Settings(NamedTuple):
    """The releases that a cluster may follow, its custom controllers and further schedulers, and the limits of the check."""

    releases: Sequence[Release]
    custom: Collection[str]
    profiles: Collection[str]
    limits: Limits


class Found(NamedTuple):
    """A finding, the lines that show it, and the change that it is about unless it was made at rest."""

    finding: RuleFinding
    evidence: Sequence[Evidence]
    change: Change | None = None
    causes: Sequence[RuleFinding] = ()
    """The other findings about its write, or about its object at the same rest, of which it may be a consequence."""


class Results:
    """Runs checks, and keeps what they have `found`, which properties they have `checked`, and why others are `unchecked`."""

    def __init__(self, trace: Trace, settings: Settings) -> None:
        self.settings = settings
        self.found: list[Found] = []
        self.checked: set[str] = set()
        self.unchecked: dict[str, str] = {}
        self.uncompared: set[str] = set()
        """The effects and the fields of writes for which the reference has neither found a reason, nor excluded one."""
        self.actors: set[str] = set()
        """The controllers that have had something to compare."""
        self.trace = trace

    def run(self, id_: str, check: Callable[[], Check]) -> Check:
        """Return the result of a check, or None if the trace lacks what it needs, or has that with a wrong type."""
        if lack := find_lack(self.trace, id_):
            self.unchecked.setdefault(id_, lack)
            return None
        result: Check = None
        with self.trace.mistypings.observe() as lacks:
            try:
                result = check()
            except Unrecorded as missing:
                lacks.append(describe_unwatched(str(missing)))
            except READ_ERRORS:
                if not lacks:  # Otherwise it has missed a field that was removed for its type.
                    raise
        if lacks:
            self.unchecked.setdefault(id_, lacks[0])
            return None
        return result

    def compare(self, actor: str, comparison: Comparison, history: History) -> Check:
        """Run a comparison of a controller with the reference, for which any of the possible releases will do."""
        self.actors.add(actor)
        custom = self.settings.custom
        if not {actor, ALL}.isdisjoint(custom) or (custom and actor == CLUSTER):
            return None
        checks = (comparison(history, release, self.trace.fields) for release in self.settings.releases)
        return self.run(EXPLAINED, partial(any_of, checks))

    def count(self, id_: str, result: Check) -> list[Mismatch]:
        """Count a property as checked if its check has applied, and return the mismatches."""
        if result is not None:
            self.checked.add(id_)
        return list_mismatches(result)
