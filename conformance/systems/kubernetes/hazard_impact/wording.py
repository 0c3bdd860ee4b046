"""The sentences of an answer. The terminal, the report and the page for stepping all show these."""

from collections import Counter
from collections.abc import Iterator, Sequence
from typing import NamedTuple

from kubeproof.conformance.run.results.details.exploration import HazardAnswer, HazardCause, HazardRecovery
from kubeproof.conformance.run.settings.failures import name_faults
from kubeproof.conformance.run.text.english import format_count

COPIES = "pod copies"
NEIGHBOURS = "pods together"
EXTENTS = {
    "pods": "the workload has {reached} pods where it should have at most {allowed}",
    "pods on a node": "{reached} pods are bound to a node that has capacity for {allowed}",
    NEIGHBOURS: "{reached} pods share a node or zone despite their anti-affinity",
    "successes": "the Job's count of successes is {reached} where it should be {allowed}",
    COPIES: "{reached} copies of one pod run at the same time",
    "Jobs": "{reached} Jobs run at the same time",
    "pods down": "{reached} pods are unavailable where the PodDisruptionBudget allows {allowed}",
}
"""The sentence for each unit in which a harm is measured."""
FAULTS = {
    "crash": "a leader crashes",
    "pause": "a leader is paused",
    "partition": "a leader is cut off",
    "apiserver": "an API server is lost",
    "etcd-leader": "etcd elects a new leader",
    "machine": "a control-plane machine is lost",
    "restore": "etcd is restored from a backup",
    "node": "a worker node is unreachable",
    # Only a coordinated election has the following ones.
    "stop": "a candidate is stopped",
    "start": "a candidate starts",
    "rollback": "a candidate starts with an older version",
    "lose_write": "a candidate's update of the Lease is lost",
    "lose_response": "the response to a candidate's update of the Lease is lost",
    "lose_grant": "the API server's update of the Lease is lost",
    "lag": "a candidate responds late",
    "skew": "a clock is behind",
    "controller_failover": "another API server takes over the election",
}


class WholeWorkload(NamedTuple):
    """The active pods and the replicas of a workload in one state, and the `part` of it for which a surplus is counted."""

    pods: int
    replicas: int | None
    part: str


def state_causes(causes: Sequence[HazardCause]) -> str:
    """Return the faults of which each is enough, how long they must last, and their names for `--set fault`."""
    return ", or ".join(map(_state_cause, causes))


def state_harm(answer: HazardAnswer, whole: WholeWorkload | None = None) -> str:
    """Return how large the harm is, and how it ends. Beside a picture, a surplus also has the `whole` workload's numbers."""
    clauses = []
    if extent := answer.extent:
        reached = str(extent.reached) if answer.is_complete else f"{extent.reached} or more"
        if whole and extent.unit == "pods" and (whole.pods, whole.replicas) != (extent.reached, extent.allowed):
            wanted = "" if whole.replicas is None else f" for {format_count(whole.replicas, 'replica')}"
            surplus = f"{whole.part} has {extent.reached} where it should have at most {extent.allowed}"
            clauses.append(f"the workload has {whole.pods} pods{wanted}, and {surplus}")
        else:
            clauses.append(EXTENTS[extent.unit].format(reached=reached, allowed=extent.allowed))
    if answer.recovery:
        end = state_recovery(answer.recovery)
        clauses.append(f"in this run, {end}" if answer.recovery.heals and not answer.is_complete else end)
    return "; ".join(clauses)


def state_recovery(recovery: HazardRecovery) -> str:
    """Return when a harm heals, or what stays and how to repair it."""
    if recovery.repair:
        return f"{recovery.outcome} (to recover, {recovery.repair})"
    if recovery.seconds is None:
        return recovery.outcome
    if not recovery.seconds:
        return "this heals as soon as the fault ends"
    return f"this heals by itself in about {_format_seconds(recovery.seconds)}"


def list_grounds(answer: HazardAnswer) -> Iterator[str]:
    """Yield where the times come from, and what is proven for any size."""
    if not answer.is_complete:
        yield "a search has stopped early: other faults may cause it too, and it may get worse or stay"
    reasons: dict[str, list[HazardCause]] = {}
    for cause in answer.causes:
        if cause.timing:
            reasons.setdefault(cause.timing, []).append(cause)
    for reason, causes in reasons.items():
        needed = [cause for cause in causes if cause.faults]
        yield f"if {state_causes(needed)}: {reason}" if needed else reason
    if answer.extent and answer.extent.theorem:
        yield f"unless etcd is restored, it is proven that {answer.extent.bound} [{answer.extent.theorem}]"
    if answer.recovery and answer.recovery.theorem:
        yield f"it is proven that {answer.recovery.proven} [{answer.recovery.theorem}]"


def _state_cause(cause: HazardCause) -> str:
    if not cause.faults:
        return "this happens without any fault"
    counts = Counter(cause.faults)
    text = " and ".join(FAULTS[kind] + (f" {count} times" if count > 1 else "") for kind, count in counts.items())
    if cause.seconds:
        text += f"{' while a cache lags' if cause.is_lag else ''} for more than {_format_seconds(cause.seconds)}"
    return f"{text} ({' and '.join(map(name_faults, counts))})"


def _format_seconds(seconds: float) -> str:
    return f"{seconds:.1f}".removesuffix(".0") + " s"
