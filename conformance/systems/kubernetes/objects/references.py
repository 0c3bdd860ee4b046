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


def parse_object_reference(path: str) -> dict[str, str]:
    """Parse /apis/GROUP/VERSION/namespaces/NAMESPACE/RESOURCE/NAME/SUBRESOURCE. Return {} for a path without a resource."""
    parts = path.strip("/").split("/")
    parts_min = 4 if parts[0] == "apis" else 3  # The core group, under /api, has no name.
    if parts[0] not in ("api", "apis") or len(parts) < parts_min:
        return {}
    group = parts[1] if parts[0] == "apis" else ""
    version, *rest = parts[2:] if group else parts[1:]
    found = {"apiGroup": group, "apiVersion": version} if group else {"apiVersion": version}
    # `finalize` and `status` are subresources of the Namespace itself, not resources within it.
    if rest[0] == "namespaces" and len(rest) > 2 and rest[2] not in ("finalize", "status"):
        found["namespace"] = rest[1]
        rest = rest[2:]
    return found | dict(zip(("resource", "name", "subresource"), rest, strict=False))
