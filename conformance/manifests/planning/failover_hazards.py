"""Adds to the results of the event `failover` the hazards that the search of `kubeproof failover --search` finds.

That search has the caches and the requests in flight that the states here lack. So it also covers a leader that is paused, and
a write without a response, though for one workload at a time.

It runs only briefly here, so it can miss hazards, and does not change the verdict.
"""

from collections.abc import Sequence
from dataclasses import replace

import msgspec

from kubeproof.conformance.manifests.model.cluster.api import Api
from kubeproof.conformance.manifests.reading.left_out import list_event_names
from kubeproof.conformance.manifests.reading.reading import Inputs
from kubeproof.conformance.run.limits import LimitReached, Limits
from kubeproof.conformance.run.results.details.manifests import ManifestsDetails
from kubeproof.conformance.run.results.result import Result
from kubeproof.conformance.run.text.english import format_count, join_with_and
from kubeproof.conformance.systems.kubernetes.failover_model.transitions import faults
from kubeproof.conformance.systems.kubernetes.workload_reduction.discovery import discover_owners
from kubeproof.conformance.systems.kubernetes.workload_reduction.survey import Survey, survey_hazards

FAULTS = (faults.CRASH, faults.PAUSE, faults.ETCD_LEADER)


def add_hazards(results: Sequence[Result], inputs: Inputs, limits: Limits) -> list[Result]:
    """Return the results, of which those of a failover have the hazards, and the limits of the search for them."""
    workloads: dict[str, dict[str, None]] = {}
    survey = _survey_workloads(inputs, limits)
    for finding in survey.hazards:
        workloads.setdefault(finding.hazard, {})[str(finding.owner.ref)] = None
    hazards = {hazard: [*names] for hazard, names in workloads.items()}
    changed = []
    for result in results:
        details = result.details
        if isinstance(details, ManifestsDetails) and "failover" in list_event_names(details.event):
            if hazards:
                notes = [_describe_hazards(hazards), *details.notes]  # The warnings must stay the last notes.
                details = msgspec.structs.replace(details, notes=notes, hazards=hazards)
            details = msgspec.structs.replace(
                details, hazards_incomplete=survey.stop or msgspec.UNSET, hazards_states_max=survey.states_max or msgspec.UNSET
            )
            result = replace(result, details=details)
        changed.append(result)
    return changed


def _survey_workloads(inputs: Inputs, limits: Limits) -> Survey:
    """Return the hazards of the user's own workloads."""
    stand_ins = {stand_in.ref for stand_in in inputs.stand_ins}
    try:
        api = Api(inputs.objects, limits, inputs.choice.model, inputs.choice.unmodelled_minor)
        owners = discover_owners(inputs.objects, api.admit).owners
    except LimitReached as limit:
        return Survey(stop=str(limit))
    owners = [owner for owner in owners if owner.ref not in stand_ins]
    return survey_hazards(owners, FAULTS, inputs.choice.model, limits)


def _describe_hazards(hazards: dict[str, list[str]]) -> str:
    texts = []
    for hazard, (first, *others) in hazards.items():
        texts.append(f"{hazard} ({first} and {format_count(len(others), 'other')})" if others else f"{hazard} ({first})")
    return f"with other faults too, such as a pause, a failover has the hazards {join_with_and(texts)}"
