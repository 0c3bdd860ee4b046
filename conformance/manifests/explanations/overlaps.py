"""Marks the remedies that make pods overlap which the user has kept apart.

Such a remedy passes its test and may still destroy data, since no container runs. It therefore names that, and is offered last.
"""

from collections.abc import Mapping

from kubeproof.conformance.manifests.explanations.paces import Pace
from kubeproof.conformance.manifests.explanations.remedies import SCALED, Remedy
from kubeproof.conformance.manifests.review.fields.overlaps import list_overlaps
from kubeproof.conformance.systems.kubernetes.objects.references import Json, Ref


def mark_overlaps(remedy: Remedy, objects: Mapping[Ref, Json]) -> Remedy:
    """Return a remedy for these objects with the overlaps that it causes among its drawbacks."""
    changed = {ref: value for ref, value in {**objects, **remedy.objects}.items() if value is not None}
    overlaps: list[str] = []
    for ref in remedy.objects:
        if ref.kind in SCALED and ref in objects and ref in changed:
            before = Pace.read(ref, objects)
            after = Pace.read(ref, changed)
            overlaps += list_overlaps(before.workload, before.most, after.workload, after.most)
    if not overlaps:
        return remedy
    return remedy._replace(drawback="; ".join(filter(None, [*overlaps, remedy.drawback])), causes_overlap=True)
