"""Tells hazards from violations, for the first word of `check` and `replay`. The verdict is `violated` for both."""

from __future__ import annotations

from collections.abc import Collection

from kubeproof.conformance.run.run import Header, peek_header
from kubeproof.conformance.run.verdict import InvalidInput
from kubeproof.conformance.systems.kubernetes.logs.facts.properties import HAZARDS


def are_hazards(path: str, properties: Collection[str]) -> bool:
    """Return whether the system allows by design all that a trace violates."""
    header = peek_header(path)
    if header is None:
        hazards: Collection[object] = HAZARDS
    elif isinstance(header.options.get("way"), str):
        hazards = _list_hazards_by_hand(header)
    elif header.is_counterexample:
        forbidden = header.options.get("forbid")
        # The other entries are goals of specifications, as SPEC.THEOREM.
        hazards = [name for name in forbidden if "." not in str(name)] if isinstance(forbidden, list) else ()
    elif header.system == "manifests":
        from kubeproof.conformance.manifests import traffic

        hazards = traffic.HAZARDS
    else:
        hazards = HAZARDS
    return bool(properties) and all(name in hazards for name in properties)


def _list_hazards_by_hand(header: Header) -> list[str]:
    """A path that was saved by hand forbids whatever it ends in, so only its model tells a hazard from a guarantee."""
    from kubeproof.conformance.scenarios.by_hand import UnboundedModel
    from kubeproof.conformance.scenarios.recorded import read_header

    try:
        scenario, _ = read_header(header)
        return [hazard.id for hazard in UnboundedModel(scenario).model.observable]
    except InvalidInput:  # The model is the user's code, which a Run cannot import.
        return []
