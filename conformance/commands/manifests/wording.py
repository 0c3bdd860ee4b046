"""Puts the ids in the results of `kubeproof manifests` into the words of their reader."""

from collections.abc import Collection, Iterable

from kubeproof.conformance.manifests.model.events import name_event
from kubeproof.conformance.run.text.english import format_count, join_with_and
from kubeproof.conformance.systems.kubernetes.inputs.repository.application_names import name_application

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
    "install": "the installation",
    "rollout": "a rollout",
    "next_rollout": "the rollout after this change",
    "bad_rollout": "a rollout whose pods never become ready",
    "drain": "a drain",
    "upgrade": "a node upgrade",
    "node_loss": "the loss of a node",
    "zone_loss": "the loss of a zone",
    "scale": "autoscaling",
    "failover": "a failover of the scheduler or controller manager",
}
"""What happens in an event. Helm's users would take a bare `upgrade` for that of their release."""


def join_claims(properties: Iterable[str]) -> str:
    """Return what some properties guarantee, as clauses that can follow "that" or "whether"."""
    return join_with_and(CLAIMS.get(name, f"{name} holds") for name in properties)


def name_claims(properties: Collection[str]) -> str:
    """Return the same with their ids, by which a user can require or accept them."""
    ids = ", ".join(name for name in properties if name in CLAIMS)
    return join_claims(properties) + (f" ({ids})" if ids else "")


def name_occasions(events: Iterable[str]) -> str:
    """Return some events as words that can follow "during"."""
    return join_with_and(OCCASIONS.get(event) or name_event(event) for event in events)


def name_few(names: Iterable[str]) -> str:
    """Return one or two names, or the first of more."""
    first, *others = dict.fromkeys(names)
    return join_with_and([first, *others] if len(others) < 2 else [first, format_count(len(others), "other")])


def name_applications(subjects: Iterable[str]) -> str:
    """Return the same for the subjects of results."""
    return name_few(map(name_application, subjects))
