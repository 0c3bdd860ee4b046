"""Handles the updates that the API server rejects. A user who accepts one replaces the object by hand before the release."""

from collections.abc import Collection, Sequence
from copy import deepcopy

from kubeproof.conformance.manifests.reading.accepted import Acceptance, advise_acceptance
from kubeproof.conformance.manifests.reading.app_version import AppVersion
from kubeproof.conformance.manifests.reading.changing import LEFT_TO_OPERATOR
from kubeproof.conformance.manifests.review.risks import OBJECTS_ACCEPTED, Risk, make_rejection
from kubeproof.conformance.systems.kubernetes.inputs.applying.updates import NotReplaced
from kubeproof.conformance.systems.kubernetes.inputs.decoding.decoding import Found, find_pod_template
from kubeproof.conformance.systems.kubernetes.inputs.parsing.documents import Location
from kubeproof.conformance.systems.kubernetes.objects.references import Ref


def require_accepted(ref: Ref, error: NotReplaced, accepted: Sequence[Acceptance]) -> Risk:
    """Return a rejected update as a fact if the user accepts it. Raises NotReplaced."""
    file, line, problem = error.args
    fact = make_rejection(ref, Location(file, line or 1), error.complaint, "replaced")
    if not any(entry.covers(OBJECTS_ACCEPTED, "", [ref], cause=fact.cause) for entry in accepted):
        advice = advise_acceptance(OBJECTS_ACCEPTED, ref, "If you replace it by hand before the release", [fact.cause])
        raise NotReplaced(file, line, f"{problem}. {advice}", source=error.source)
    return fact


def replace_by_hand(old: AppVersion, new: AppVersion, refs: Collection[Ref]) -> list[Found]:
    """Return the deployed objects after some are replaced. A workload gets only its immutable fields and labels."""
    objects = dict(old.by_ref)
    for ref in old.by_ref.keys() & refs:
        if ref not in old.pod_labels:
            if find_pod_template(objects[ref].value):  # A Job or a pod is simply created anew.
                del objects[ref]
            continue
        objects[ref] = _adopt(objects[ref], new.by_ref[ref], ("selector", *LEFT_TO_OPERATOR))
        metadata = objects[ref].value["spec"]["template"]["metadata"]
        metadata["labels"] = {**old.pod_labels[ref], **new.pod_labels[ref]}
        for other, workloads in old.selected.items():
            if old.by_ref[ref] in workloads and new.by_ref[ref] in new.selected.get(other, ()):
                objects[other] = _adopt(objects[other], new.by_ref[other], ("selector",))
    return [*objects.values()]


def _adopt(old: Found, new: Found, fields: Collection[str]) -> Found:
    spec = {name: deepcopy(part) for name, part in old.value["spec"].items() if name not in fields}
    spec |= {name: part for name, part in new.value["spec"].items() if name in fields}
    return old._replace(value=old.value | {"spec": spec})
