"""Tests the remedy for a missed event: a watch on all changes of a kind. A watch cannot affect the other properties."""

from collections.abc import Sequence
from copy import copy

from kubeproof.models.logic.formulas import TRUE
from kubeproof.models.typed_store.convergence.proof import ConvergenceProof
from kubeproof.models.typed_store.convergence.stalls import Stall
from kubeproof.models.typed_store.decisions import Property, Verb, Watch
from kubeproof.models.typed_store.outline import Outline
from kubeproof.models.typed_store.terms import Version


def find_watch(outline: Outline, stall: Stall, goals: Sequence[Property], proven: Sequence[Property]) -> Watch | None:
    """Return a watch with which the design is proven to reach these goals and to stop writing."""
    for kind in dict.fromkeys(each.kind for each in stall.run.versions[stall.noticed :] if not each.kind.is_external):
        nearest = next((each for each in outline.watches if each.kind is kind), outline.watches[-1])
        watch = Watch(Version("watched", kind), TRUE, tuple(Verb), None, nearest.origin)
        changed = copy(outline)
        changed.watches = [*outline.watches, watch]
        if ConvergenceProof(changed, proven).reaches(goals):
            return watch
    return None
