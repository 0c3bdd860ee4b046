"""The table of APIServices (kube-aggregator, pkg/registry/apiservice/etcd/etcd.go)."""

from kubeproof.impl.apiserver.strategy import Object
from kubeproof.impl.apiserver.tables.columns import AGE, NAME, Column, Layout, at


def _service(value: Object, _now: str) -> str:
    service = at(value, "spec.service")
    return "Local" if service is None else f"{service.get('namespace', '')}/{service.get('name', '')}"


def _available(value: Object, _now: str) -> str:
    found: Object = next((each for each in at(value, "status.conditions", ()) if each.get("type") == "Available"), {})
    status, reason = found.get("status", "Unknown"), found.get("reason")
    return f"{status} ({reason})" if reason and status != "True" else status


LAYOUTS: dict[tuple[str, str], Layout] = {
    ("apiregistration.k8s.io", "APIService"): (NAME, Column("Service", _service), Column("Available", _available), AGE),
}
