"""Words a field in which an object differs from that of the reference, for reasons.py and reference.py."""

from collections.abc import Iterable
from itertools import islice

from kubeproof.conformance.run.settings.acceptance import is_accepting
from kubeproof.conformance.systems.kubernetes.objects.confidential import Concealer
from kubeproof.conformance.systems.kubernetes.objects.fields import Object
from kubeproof.conformance.systems.kubernetes.rules.rule import Check, Mismatch, each_of
from kubeproof.conformance.systems.kubernetes.write_validation.accounts import Difference
from kubeproof.conformance.systems.kubernetes.write_validation.wording import format_path, format_value
from kubeproof.impl.controllers.deployment_revisions import MAXIMUM
from kubeproof.impl.controllers.rollout import DESIRED

REVISION = "deployment.kubernetes.io/revision"
"""Unlike other annotations it has an effect, on `kubectl rollout undo`."""
COUNTERS = (REVISION, DESIRED, MAXIMUM)
"""These annotations are no secrets. The last two tell any later controller how to share a scaling among the ReplicaSets."""
HASHES = frozenset({"pod-template-hash", "controller-revision-hash", "pod-template-generation"})
"""Their values are up to the implementation."""


def combine_mismatches(mismatches: Iterable[Mismatch]) -> Check:
    """Return the first mismatch of an object, or True. With `--accepted` return all, since the user may accept the first."""
    combined = each_of(mismatches if is_accepting() else islice(mismatches, 1))
    return True if combined is None else combined


def make_mismatch(difference: Difference, kind: str, about: Object | None = None) -> Mismatch:
    """Return the mismatch for a field of an object, without any secret in its values."""
    concealer = Concealer()
    got, wanted = [format_value(concealer.conceal(value, difference.path)) for value in difference[1:]]
    if difference.path[-1] in COUNTERS:
        got, wanted = map(format_value, difference[1:])
    path = format_path(difference.path)
    return Mismatch(f"{path} {wanted}, as in the reference", got, about, code=f"{kind} {path}")
