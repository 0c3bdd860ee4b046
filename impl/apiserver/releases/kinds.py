"""Decides which built-in kinds a release serves.

The others cannot be created. Their empty collections stay readable, since the garbage collector watches a fixed list of kinds.
"""

from kubeproof.impl.apiserver.registry.admission_policy import MUTATING_BINDING, MUTATING_POLICY
from kubeproof.impl.apiserver.strategy import Kind
from kubeproof.impl.release import Behaviour, Release


def is_served(kind: Kind, release: Release) -> bool:
    """Return whether a release serves a kind with its default feature gates."""
    return release.has(Behaviour.MUTATING_POLICIES) or kind not in (MUTATING_POLICY, MUTATING_BINDING)
