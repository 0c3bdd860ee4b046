"""The fields in which the reference may differ from Kubernetes in the corpus, each with its reason."""

from __future__ import annotations

DECLARED: dict[str, str] = {}


def is_declared(place: str) -> bool:
    """Whether a difference in this field of a kind is no fault."""
    return place in DECLARED
