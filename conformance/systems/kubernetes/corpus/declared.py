"""The fields in which the reference may differ from Kubernetes in the corpus, each with its reason."""

from __future__ import annotations

DECLARED = {
    "Secret data.token": "A token is signed with the key of its cluster.",
    "Secret data.ca.crt": "Each cluster has its own certificate.",
    "ConfigMap data.ca.crt": "Each cluster has its own certificate.",
}


def is_declared(place: str) -> bool:
    """Whether a difference in this field of a kind is no fault."""
    return place in DECLARED
