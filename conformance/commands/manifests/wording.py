"""Puts the ids in the results of `kubeproof manifests` into the words of their reader."""

from __future__ import annotations

from collections.abc import Iterable

CLAIMS = {
    "available": "Services keep a ready pod",
    "budget_kept": "PodDisruptionBudgets stay met",
    "rollout_ends": "rollouts finish",
    "drain_ends": "drains finish",
    "pods_placed": "no pod stays Pending",
    "pods_ready": "no pod stays unready",
    "spread_kept": "pods end up within their maxSkew",
    "comes_to_rest": "the cluster can settle",
    "autoscalers_active": "autoscalers can scale their targets",
    "ports_served": "pods have the ports that their Services name",
    "rendered": "the manifests can be rendered",
    "objects_accepted": "the API server accepts the objects",
}
"""What it means that a property holds."""


def state_claims(properties: Iterable[str]) -> str:
    """Return in a few words what some properties guarantee."""
    return "; ".join(CLAIMS[name] for name in properties if name in CLAIMS)


def name_event(event: str) -> str:
    """Return the name of an event. Helm's users would take a bare `upgrade` for that of their release."""
    return "upgrade (of the nodes)" if event == "upgrade" else event
