"""Decides which rows the user has accepted together with the loss of a machine or a process."""

from math import inf

from kubeproof.conformance.outages.advice.effects import list_effects
from kubeproof.conformance.outages.bounds.outages import bound_failure
from kubeproof.conformance.outages.inputs.failures import Failure
from kubeproof.conformance.outages.inputs.plane import API_WRITES
from kubeproof.conformance.outages.inputs.spec import ClusterSpec, name_entry
from kubeproof.conformance.run.results.details.failover import STUCK_CLIENTS


def extend_accepted(spec: ClusterSpec) -> dict[str, str]:
    """Return the accepted rows, with those faults of their processes that are no worse."""
    accepted = dict(spec.accepted)
    rows = {failure.name: failure for failure in spec.list_failures(1)} if accepted else {}
    for failure in rows.values():
        for loss in [rows[name] for name in failure.within if name in accepted]:
            if (failure.is_process_loss or failure.is_implied) and _is_no_worse(spec, failure, loss):
                accepted.setdefault(failure.name, accepted[loss.name])
                if (hazard := name_entry(STUCK_CLIENTS, loss.name)) in accepted:
                    accepted.setdefault(name_entry(STUCK_CLIENTS, failure.name), accepted[hazard])
    return accepted


def _is_no_worse(spec: ClusterSpec, failure: Failure, loss: Failure) -> bool:
    own, borne = bound_failure(spec, failure), bound_failure(spec, loss)
    longer = [outage for name, outage in own.items() if outage.proven_s > borne[name].proven_s]
    if any(outage.proven_s >= spec.limits.get(outage.limit, inf) for outage in longer):
        return False
    blamed = [effect.places for effect in list_effects(spec, loss, borne[API_WRITES])]
    return all(effect.places in blamed for effect in list_effects(spec, failure, own[API_WRITES]))
