"""Tables of dynamic resource allocation."""

from kubeproof.impl.apiserver.strategy import Object
from kubeproof.impl.apiserver.tables.columns import AGE, NAME, Column, Layout, at, text


def _state(claim: Object, _now: str) -> str:
    is_deleted = at(claim, "metadata.deletionTimestamp") is not None
    if at(claim, "status.allocation") is None:
        return "deleted" if is_deleted else "pending"
    states = {"deleted": is_deleted, "allocated": True, "reserved": bool(at(claim, "status.reservedFor"))}
    return ",".join(state for state, is_shown in states.items() if is_shown)


LAYOUTS: dict[tuple[str, str], Layout] = {
    ("resource.k8s.io", "DeviceClass"): (NAME, AGE),
    ("resource.k8s.io", "ResourceClaim"): (NAME, Column("State", _state), AGE),
    ("resource.k8s.io", "ResourceClaimTemplate"): (NAME, AGE),
    ("resource.k8s.io", "ResourceSlice"): (
        NAME,
        text("Node", "spec.nodeName"),
        text("Driver", "spec.driver"),
        text("Pool", "spec.pool.name"),
        AGE,
    ),
}
