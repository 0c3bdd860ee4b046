"""`Ref`, the identity of a Kubernetes object: its kind, namespace and name.

Objects are JSON dictionaries, which cannot be hashed. A `Ref` stands for one in sets and dictionary keys, and prints as
"Deployment web" in messages.
"""

from typing import Any, NamedTuple

Json = dict[str, Any]


class Ref(NamedTuple):
    """Names an object. The namespace is empty for the kinds that have none."""

    kind: str
    namespace: str
    name: str

    def __str__(self) -> str:
        return f"{self.kind} {self.name}"


def make_ref(value: Json) -> Ref:
    """Return the reference to an object."""
    return Ref(value["kind"], value["metadata"].get("namespace", ""), value["metadata"]["name"])
