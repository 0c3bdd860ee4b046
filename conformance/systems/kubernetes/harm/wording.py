"""The sentences of an answer. The terminal, the report and the page for stepping all show these."""

from __future__ import annotations

from collections.abc import Iterator, Sequence

from kubeproof.conformance.run.details.exploration import HazardAnswer, HazardCause, HazardRecovery

COPIES = "pod copies"
NEIGHBOURS = "pods together"
"""Of these two units, only one is ever allowed."""
FAULT_NAMES = {
    "apiserver": "apiserver loss",
    "etcd-leader": "etcd-leader change",
    "machine": "machine loss",
    "node": "node outage",
}
"""Each contains the value of `--set fault`. The other values are nouns already."""


def state_causes(causes: Sequence[HazardCause]) -> str:
    """Return the faults of which each is enough, grouped by how long they must last."""
    groups: dict[str, list[str]] = {}
    for cause in causes:
        groups.setdefault(_state_duration(cause), []).append(_name_faults(cause))
    clauses = [f"{' or '.join(names)} {duration}" if duration else ", ".join(names) for duration, names in groups.items()]
    return "; ".join(clauses)


def state_harm(answer: HazardAnswer) -> str:
    """Return how large the harm is, and how it ends."""
    clauses = []
    if extent := answer.extent:
        size = f"{extent.reached} {extent.unit}"
        if extent.unit not in (COPIES, NEIGHBOURS):
            size += f", not {extent.allowed}"
        clauses.append(size if answer.is_complete else f"at least {size}")
    if answer.recovery:
        end = state_recovery(answer.recovery)
        clauses.append(f"this run {end}" if answer.recovery.heals and not answer.is_complete else end)
    return "; ".join(clauses)


def state_recovery(recovery: HazardRecovery) -> str:
    """Return when a harm heals, or what stays and how to repair it."""
    if recovery.repair:
        return f"{recovery.outcome}: {recovery.repair}"
    if recovery.seconds is None:
        return recovery.outcome
    return f"{recovery.outcome} in about {_format_seconds(recovery.seconds)}"


def list_grounds(answer: HazardAnswer) -> Iterator[str]:
    """Yield where the times come from, and what is proven for any size."""
    if not answer.is_complete:
        yield "a search has stopped early: other faults may cause it too, and it may get worse or stay"
    reasons: dict[str, list[HazardCause]] = {}
    for cause in answer.causes:
        if cause.timing:
            reasons.setdefault(cause.timing, []).append(cause)
    for reason, causes in reasons.items():
        yield f"{state_causes(causes)}: {reason}"
    if answer.extent and answer.extent.theorem:
        yield f"proven bound, without a restore: {answer.extent.bound} [{answer.extent.theorem}]"
    if answer.recovery and answer.recovery.theorem:
        yield f"proven recovery: {answer.recovery.proven} [{answer.recovery.theorem}]"


def _state_duration(cause: HazardCause) -> str:
    if not cause.seconds:
        return ""
    duration = f"over {_format_seconds(cause.seconds)}"
    return f"with a lag {duration}" if cause.is_lag else duration


def _name_faults(cause: HazardCause) -> str:
    return " + ".join(FAULT_NAMES.get(kind, kind) for kind in cause.faults) or "no fault is needed"


def _format_seconds(seconds: float) -> str:
    return f"{seconds:.1f}".removesuffix(".0") + " s"
