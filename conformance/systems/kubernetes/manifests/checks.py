"""Makes properties of an exploration from users' invariants."""

from __future__ import annotations

from collections.abc import Callable, Iterable, Sequence
from dataclasses import dataclass

from kubeproof.conformance.systems.kubernetes import invariants
from kubeproof.conformance.systems.kubernetes.inputs.decoding import DECISIVE
from kubeproof.conformance.systems.kubernetes.manifests.problem import Invariant
from kubeproof.conformance.systems.kubernetes.objects.references import Json
from kubeproof.impl.apiserver.registry.kinds import KINDS

READABLE = tuple(kind for kind in KINDS if kind.plural in (*DECISIVE, "configmaps", "ingresses", "networkpolicies"))
"""Other kinds, such as EndpointSlices, are not derived in a state: an invariant would find none, and hold in vain."""


@dataclass(frozen=True, slots=True)
class Check:
    """Evaluates an invariant on a state. It can be sent to another process."""

    invariant: invariants.Invariant

    def __call__(self, objects: Callable[[str], Sequence[Json]]) -> bool:
        return self.invariant.holds(lambda kind: objects(kind.plural))


def checked_invariants(given: Iterable[invariants.Invariant]) -> tuple[Invariant, ...]:
    """The properties. Raises InvalidInput for a kind or field that no state has."""
    return tuple(
        Invariant(each.name, "eventually" if each.is_eventual else "always", Check(each.resolved(READABLE)), each.expression)
        for each in given
    )
