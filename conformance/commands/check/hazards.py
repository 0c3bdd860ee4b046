"""Tells hazards from violations, for the first word of `check` and `replay`. The verdict is `violated` for both."""

from __future__ import annotations

from collections.abc import Collection

from kubeproof.conformance.run.run import peek_header
from kubeproof.conformance.systems.kubernetes.logs.facts.properties import HAZARDS


def are_hazards(path: str, properties: Collection[str]) -> bool:
    """Return whether the system allows by design all that a trace violates."""
    header = peek_header(path)
    if header is None:
        hazards: Collection[object] = HAZARDS
    elif header.is_counterexample:
        forbidden = header.options.get("forbid")
        # The other entries are goals of specifications, as SPEC.THEOREM.
        hazards = [name for name in forbidden if "." not in str(name)] if isinstance(forbidden, list) else ()
    elif header.system == "manifests":
        from kubeproof.conformance.systems.kubernetes.manifests import traffic

        hazards = traffic.HAZARDS
    else:
        hazards = HAZARDS
    return bool(properties) and all(name in hazards for name in properties)
