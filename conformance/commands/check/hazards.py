"""Tells hazards from violations, for the first word of `check` and `replay`. The verdict is `violated` for both."""

from collections.abc import Collection

from kubeproof.conformance.catalogue import SWEEP
from kubeproof.conformance.run.results.details.check import CheckDetails
from kubeproof.conformance.run.results.result import InvalidInput, Result
from kubeproof.conformance.run.run import Header, peek_header


def is_hazard(result: Result, property_: str) -> bool:
    """Return whether the system allows by design each violation of a property. In logs, the evidence of each must show why."""
    if isinstance(result.details, CheckDetails):
        violations = [each for each in result.details.violations or () if each.property == property_]
        if violations and all(each.is_hazard for each in violations):
            return True
    header = peek_header(result.subject)
    return header is not None and property_ in _list_hazards_of_model(header)


def _list_hazards_of_model(header: Header) -> Collection[object]:
    """Return the hazards of the model that a Run is a path of, if it is one."""
    if isinstance(header.options.get("way"), str):
        return _list_hazards_by_hand(header)
    if header.is_counterexample:
        forbidden = header.options.get("forbid")
        # The other entries are goals of specifications, as SPEC.THEOREM.
        return [name for name in forbidden if "." not in str(name)] if isinstance(forbidden, list) else ()
    if header.system == SWEEP:
        return (header.options.get("hazard"),)
    if header.system == "manifests":
        from kubeproof.conformance.manifests.review import traffic

        return traffic.HAZARDS
    return ()


def _list_hazards_by_hand(header: Header) -> list[str]:
    """A path that was saved by hand forbids whatever it ends in, so only its model tells a hazard from a guarantee."""
    from kubeproof.conformance.scenarios.by_hand import UnboundedModel
    from kubeproof.conformance.scenarios.recorded import read_header

    try:
        scenario, _ = read_header(header)
        return [hazard.id for hazard in UnboundedModel(scenario).model.observable]
    except InvalidInput:  # The model is the user's code, which a Run cannot import.
        return []
