"""Tables of the core kinds that have no pods, network or volumes of their own."""

from kubeproof.impl.apiserver.strategy import Object
from kubeproof.impl.apiserver.tables.columns import AGE, NAME, NONE, UNKNOWN, Column, Layout, at, field, length, since, text, wide

ROLE = "node-role.kubernetes.io/"


def _data(value: Object, _now: str) -> int:
    return len(at(value, "data", ())) + len(at(value, "binaryData", ()))


# ---- nodes


def _node_status(node: Object, _now: str) -> str:
    conditions = {each.get("type"): each.get("status") for each in at(node, "status.conditions", ())}
    ready = {None: "Unknown", "True": "Ready"}.get(conditions.get("Ready"), "NotReady")
    return f"{ready},SchedulingDisabled" if at(node, "spec.unschedulable") else ready


def _roles(node: Object, _now: str) -> str:
    labels = at(node, "metadata.labels", {})
    roles = {key.removeprefix(ROLE) for key in labels if key.startswith(ROLE)} | {labels.get("kubernetes.io/role", "")}
    return ",".join(sorted(roles - {""})) or NONE


def _kernel(node: Object, _now: str) -> str:
    architecture = at(node, "status.nodeInfo.architecture")
    version = at(node, "status.nodeInfo.kernelVersion") or UNKNOWN
    return f"{version} ({architecture})" if architecture else version


def _address(sort: str) -> Column:
    def address(node: Object, _now: str) -> str:
        return next((each["address"] for each in at(node, "status.addresses", ()) if each.get("type") == sort), NONE)

    return wide(Column(sort.replace("IP", "-IP"), address))


def _info(name: str, key: str) -> Column:
    return wide(Column(name, lambda node, _: at(node, f"status.nodeInfo.{key}") or UNKNOWN))


# ---- events


def _first_seen(event: Object, now: str) -> str:
    path = "firstTimestamp" if event.get("firstTimestamp") else "eventTime"
    shown: str = since(path)(event, now)
    return shown


def _last_seen(event: Object, now: str) -> str:
    if at(event, "series") is not None:
        return str(since("series.lastObservedTime")(event, now))
    return str(since("lastTimestamp")(event, now)) if event.get("lastTimestamp") else _first_seen(event, now)


def _count(event: Object, _now: str) -> int:
    count: int = at(event, "count") or 1
    return count if at(event, "series") is None else at(event, "series.count", 0)


def _object(event: Object, _now: str) -> str:
    kind, name = at(event, "involvedObject.kind", "").lower(), at(event, "involvedObject.name")
    return f"{kind}/{name}" if name else kind


def _source(event: Object, _now: str) -> str:
    component = at(event, "source.component") or at(event, "reportingComponent", "")
    instance = at(event, "source.host") or at(event, "reportingInstance")
    return f"{component}, {instance}" if instance else component


# ---- quotas


def _quota(is_limit: bool) -> Column:
    """Limits have a column of their own."""

    def usage(quota: Object, _now: str) -> str:
        hard, used = at(quota, "status.hard", {}), at(quota, "status.used", {})
        names = [name for name in sorted(hard) if name.startswith("limits.") == is_limit]
        return ", ".join(f"{name}: {used.get(name, 0)}/{hard[name]}" for name in names)

    return Column("Limit" if is_limit else "Request", usage)


LAYOUTS: dict[tuple[str, str], Layout] = {
    ("", "ConfigMap"): (NAME, Column("Data", _data), AGE),
    ("", "Secret"): (NAME, text("Type", "type"), Column("Data", length("data")), AGE),
    ("", "Namespace"): (NAME, text("Status", "status.phase"), AGE),
    ("", "ServiceAccount"): (NAME, AGE),
    ("", "ResourceQuota"): (NAME, _quota(False), _quota(True), AGE),
    ("", "Node"): (
        NAME,
        Column("Status", _node_status),
        Column("Roles", _roles),
        AGE,
        text("Version", "status.nodeInfo.kubeletVersion"),
        _address("InternalIP"),
        _address("ExternalIP"),
        _info("OS-Image", "osImage"),
        wide(Column("Kernel-Version", _kernel)),
        _info("Container-Runtime", "containerRuntimeVersion"),
    ),
    ("", "Event"): (
        Column("Last Seen", _last_seen),
        text("Type", "type"),
        text("Reason", "reason"),
        Column("Object", _object),
        wide(text("Subobject", "involvedObject.fieldPath")),
        wide(Column("Source", _source)),
        Column("Message", lambda event, _: at(event, "message", "").strip()),
        wide(Column("First Seen", _first_seen)),
        wide(Column("Count", _count)),
        wide(Column("Name", field("metadata.name"), format="name")),
    ),
    ("coordination.k8s.io", "Lease"): (NAME, text("Holder", "spec.holderIdentity"), AGE),
    ("coordination.k8s.io", "LeaseCandidate"): (
        NAME,
        text("LeaseName", "spec.leaseName"),
        text("BinaryVersion", "spec.binaryVersion"),
        text("EmulationVersion", "spec.emulationVersion"),
        AGE,
    ),
    ("node.k8s.io", "RuntimeClass"): (NAME, text("Handler", "handler"), AGE),
}
ACCOUNTS_WITH_SECRETS: Layout = (NAME, Column("Secrets", length("secrets")), AGE)
