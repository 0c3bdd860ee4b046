"""The values of `--feature-gates` with which kube-apiserver behaves like the reference. Other values are rejected."""

from kubeproof.impl.feature_gates import Decision, load_gates
from kubeproof.impl.release import SUPPORTED, Release

ALWAYS_ON = ("StaleControllerConsistencyHPA",)
"""The reference has these features even in the releases that lack them."""


def find_supported_values(name: str, release: Release) -> set[bool]:
    """Return the values that a suite may give a gate; none for an unknown gate."""
    if name == "AllAlpha":
        return {False}
    gate = load_gates().get(name)
    if gate is None:
        return set()
    if name in ALWAYS_ON:
        return {gate.is_on(release), True}
    if gate.decision is Decision.IRRELEVANT:
        return {gate.is_on(supported) for supported in SUPPORTED}
    if gate.list_behaviours():
        return {gate.is_on(release)}
    # To name a default is the same as to omit it. And without a behaviour for the gate, the API server is that of 1.36.
    return {gate.is_on(release), gate.is_on(Release.V1_36)}
