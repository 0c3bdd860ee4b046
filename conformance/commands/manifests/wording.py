"""Puts the ids in the results of `kubeproof manifests` into the words of their reader."""

from __future__ import annotations

from collections.abc import Collection, Iterable

from kubeproof.conformance.systems.kubernetes.objects.sentences import join_with_and

CLAIMS = {
    "available": "Services keep a ready pod",
    "budget_kept": "PodDisruptionBudgets stay met",
    "rollout_ends": "rollouts finish",
    "drain_ends": "drains finish",
    "pods_placed": "no pod stays Pending",
    "pods_ready": "no pod stays unready",
    "spread_kept": "pods end up within their maxSkew",
    "comes_to_rest": "no controller is stuck in a loop",
    "autoscalers_active": "autoscalers can scale their targets",
    "ports_served": "pods have the ports that their Services name",
    "rendered": "the manifests can be rendered",
    "objects_accepted": "the API server accepts the objects",
}
"""What it means that a property holds."""
OCCASIONS = {
    "install": "during the installation",
    "rollout": "during a rollout",
    "next_rollout": "during the rollout after this change",
    "bad_rollout": "during a rollout whose pods never become ready",
    "drain": "if any one node is drained",
    "upgrade": "while the nodes are drained one by one",
    "node_loss": "if any one node fails",
    "zone_loss": "if any one zone fails",
    "scale": "while autoscalers scale",
    "failover": "if the leading scheduler or controller manager crashes",
}
"""What happens in an event."""


def state_claims(properties: Iterable[str]) -> str:
    """Return in a few words what some properties guarantee."""
    return "; ".join(CLAIMS[name] for name in properties if name in CLAIMS)


def join_claims(properties: Iterable[str]) -> str:
    """Return what some properties guarantee, as clauses that can follow "that" or "whether"."""
    return join_with_and(CLAIMS.get(name, f"{name} holds") for name in properties)


def name_claims(properties: Collection[str]) -> str:
    """Return the same with their ids, by which a user can require or accept them."""
    ids = ", ".join(name for name in properties if name in CLAIMS)
    return join_claims(properties) + (f" ({ids})" if ids else "")


def name_event(event: str) -> str:
    """Return the name of an event. Helm's users would take a bare `upgrade` for that of their release."""
    return "upgrade (of the nodes)" if event == "upgrade" else event
