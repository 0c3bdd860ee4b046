"""Keeps a change of objects that no search reads, such as an alert or a NetworkPolicy, from starting searches.

`affected` decides before an application is read, and so must doubt every kind that it does not know. This step comes after the
review and the static invariants, which have seen all objects. It compares what the search would get of both versions: the decoded
objects, the stand-ins, what pods lack, and the objects of other kinds that invariants read. Where those are equal, the base has
every violation that the search could find.
"""

from collections.abc import Iterable
from dataclasses import replace

from kubeproof.conformance.manifests.pull_requests.affected import (
    SEPARABLE,
    SETTINGS,
    describe_omission,
    find_unaffected,
    may_omit_workloads,
)
from kubeproof.conformance.manifests.reading.reading import Inputs
from kubeproof.conformance.manifests.review.risks import Effect
from kubeproof.conformance.manifests.settings import Settings
from kubeproof.conformance.systems.kubernetes.inputs.repository.applications import Application
from kubeproof.conformance.systems.kubernetes.objects.references import Json, Ref, make_ref

NO_SEARCH = "no event is explored, since the change affects no workload"


def narrow_search(inputs: Inputs, application: Application, settings: Settings) -> Inputs:
    """Return the assessed inputs of a pull request without the workloads that only an unread change would have searched."""
    if inputs.old is None or not inputs.has_workloads or not inputs.changed or _has_other_effects(inputs):
        return inputs
    old = _index(inputs.old)
    new = _index(inputs.objects)
    searched_changes = {ref for ref in old | new if old.get(ref) != new.get(ref)}
    if not searched_changes:
        return _omit_search(inputs)
    unread = {*inputs.changed} - old.keys() - new.keys()
    is_narrowed = all(ref.kind in (*SEPARABLE, *SETTINGS) for ref in unread)  # `affected` knows these kinds.
    has_changed_stand_in = not searched_changes.issubset(inputs.changed)
    if (
        is_narrowed
        or has_changed_stand_in
        or inputs.assessment.needs_all_workloads
        or not may_omit_workloads(application, settings)
    ):
        return inputs
    # Unread objects count as unchanged, but may still link others, as a Rollout links its budget to its Service.
    common = [manifest for ref, manifest in (*inputs.formerly_given, *inputs.given) if ref in unread]
    before = [manifest for ref, manifest in inputs.formerly_given if ref not in unread]
    after = [manifest for ref, manifest in inputs.given if ref not in unread]
    unaffected = find_unaffected([*before, *common], [*after, *common], application.namespace or settings.namespace)
    if not (remark := describe_omission(unaffected)):
        return inputs
    return replace(
        inputs,
        objects=tuple([value for ref, value in new.items() if ref not in unaffected]),
        old=tuple([value for ref, value in old.items() if ref not in unaffected]),
        assumptions=(remark, *inputs.assumptions),
    )


def _has_other_effects(inputs: Inputs) -> bool:
    """Whether the change may alter the result of a workload whose own objects are as before."""
    assessment = inputs.assessment
    if inputs.base_error or inputs.former_choice or inputs.change != inputs.former_change:
        return True
    if assessment.former is not None or assessment.written.new != assessment.written.old:
        return True
    # Unexplored pods and new risks leave gaps in some events and properties, which would be lost with the search.
    if any(owner.ref not in inputs.inherited for owner in inputs.left_out):
        return True
    new_risks = [risk for risk in inputs.risks if risk.key not in inputs.inherited]
    return any(risk.effect in (Effect.FACT, Effect.GAP) or risk.accepted_as in inputs.forbidden for risk in new_risks)


def _omit_search(inputs: Inputs) -> Inputs:
    of_nodes = (inputs.cluster_assumption, *inputs.label_assumptions)
    return replace(
        inputs,
        has_workloads=False,
        assessment=replace(inputs.assessment, searched=[]),
        assumptions=(NO_SEARCH, *[text for text in inputs.assumptions if text not in of_nodes]),
        cluster_assumption="",
        label_assumptions=(),
    )


def _index(objects: Iterable[Json]) -> dict[Ref, Json]:
    return {make_ref(value): value for value in objects}
