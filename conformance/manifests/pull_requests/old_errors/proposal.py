"""`Proposal`: an application and its base, while their errors are set aside."""

from collections.abc import Hashable, Sequence
from dataclasses import dataclass, field
from pathlib import Path

from kubeproof.conformance.manifests.reading.accepted import Acceptance, advise_acceptance
from kubeproof.conformance.manifests.review.risks import OBJECTS_ACCEPTED, Risk, make_rejection
from kubeproof.conformance.manifests.settings import Settings
from kubeproof.conformance.run.limits import Limits
from kubeproof.conformance.run.results.machine import record_fault
from kubeproof.conformance.run.results.result import InvalidInput
from kubeproof.conformance.systems.kubernetes.inputs.custom_kinds.custom import LeftOut
from kubeproof.conformance.systems.kubernetes.inputs.decoding.fields import identify_field
from kubeproof.conformance.systems.kubernetes.inputs.parsing.documents import Location
from kubeproof.conformance.systems.kubernetes.inputs.parsing.files import InvalidField, state_problem
from kubeproof.conformance.systems.kubernetes.inputs.rendering.rendering import FailedBuild, get_doubt, read_complaint
from kubeproof.conformance.systems.kubernetes.inputs.repository.applications import Application
from kubeproof.conformance.systems.kubernetes.objects.references import Ref


@dataclass(slots=True)
class Proposal:
    """A changed application, and its `old` version unless it is new."""

    new: Application
    old: Application | None
    settings: Settings
    limits: Limits
    accepted: Sequence[Acceptance]
    left_out: dict[Ref, LeftOut] = field(default_factory=dict)
    """The objects and files that are not checked."""
    changed: set[Ref] = field(default_factory=set)
    """Those of them that the change touches."""
    guessed: dict[Ref, str] = field(default_factory=dict)
    """Those of them that are still explored, each with the field whose value is a guess."""
    facts: list[Risk] = field(default_factory=list)
    """The accepted errors, which a result lists like other accepted violations."""
    remarks: list[str] = field(default_factory=list)

    def excuse(self, error: InvalidInput, property_: str, ref: Ref, *, is_old: bool, hides_change: bool = True) -> str:
        """Return why an error does not count. Raises InvalidInput, with the entry that accepts it, if it does.

        An old error that may be due to the version of a program is a fault of this machine, while the rest is still checked.
        That does not matter if it is known to hide no change.
        """
        doubt = get_doubt(error)
        if is_old and not (doubt and hides_change):
            return "also in the base"
        where, line, problem = error.args
        facts = []
        if property_ == OBJECTS_ACCEPTED:
            facts.append(make_rejection(ref, Location(where, line or 1), state_problem(error, ref), "invalid"))
        causes = [fact.cause for fact in facts]
        for entry in self.accepted:
            if entry.name and entry.covers(property_, "", [ref], cause="".join(causes)):
                self.facts += facts
                return f"which is accepted ({entry.reason})"
        if is_old and doubt:
            record_fault(doubt)
            return "perhaps only on this machine"
        advice = advise_acceptance(property_, ref, "To pass without checking it", causes)
        raise InvalidInput(where, line, f"{problem.rstrip('.')}. {advice}", source=error.source)


def list_causes(error: InvalidInput) -> frozenset[Hashable]:
    """Return what the same error has in another version."""
    if isinstance(error, FailedBuild):
        return error.causes
    if isinstance(error, InvalidField):
        return frozenset([(str(error.manifest), identify_field(error.manifest.value, error.keys))])
    return frozenset([(Path(error.args[0]).name, read_complaint(error.gist))])
