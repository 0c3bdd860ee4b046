"""Kinds that are stored as they are given, with the few rules that most kinds have. One that gets others gets a file."""

from __future__ import annotations

from typing import Any

from kubeproof.impl.apiserver.strategy import METADATA, Kind, Strategy


def _rules(**attributes: Any) -> Strategy:
    """A strategy that differs from the general one in these attributes."""
    rules: type[Strategy] = type("Rules", (Strategy,), attributes)
    return rules()


STATUS: dict[str, Any] = {"subresources": ("status",), "kept_by_status": METADATA}
RESOURCE, STORAGE = "resource.k8s.io", "storage.k8s.io"

PLAIN: tuple[Kind, ...] = (
    Kind("apiregistration.k8s.io", "v1", "APIService", "apiservices", _rules(**STATUS), False, categories=("api-extensions",)),
    Kind(
        "certificates.k8s.io",
        "v1",
        "CertificateSigningRequest",
        "certificatesigningrequests",
        _rules(selectable=("signerName",), **STATUS),
        namespaced=False,
        short_names=("csr",),
    ),
    Kind("flowcontrol.apiserver.k8s.io", "v1", "FlowSchema", "flowschemas", _rules(keeps_generation=True, **STATUS), False),
    Kind(
        "flowcontrol.apiserver.k8s.io",
        "v1",
        "PriorityLevelConfiguration",
        "prioritylevelconfigurations",
        _rules(keeps_generation=True, **STATUS),
        namespaced=False,
    ),
    Kind("networking.k8s.io", "v1", "IPAddress", "ipaddresses", namespaced=False, short_names=("ip",)),
    Kind("networking.k8s.io", "v1", "ServiceCIDR", "servicecidrs", _rules(**STATUS), namespaced=False),
    Kind(
        "node.k8s.io", "v1", "RuntimeClass", "runtimeclasses", _rules(updates_without_version=False, creates_by_put=True), False
    ),
    Kind(RESOURCE, "v1", "DeviceClass", "deviceclasses", _rules(keeps_generation=True, returns_deleted=True), False),
    Kind(RESOURCE, "v1", "ResourceClaim", "resourceclaims", _rules(returns_deleted=True, **STATUS)),
    Kind(RESOURCE, "v1", "ResourceClaimTemplate", "resourceclaimtemplates", _rules(returns_deleted=True)),
    Kind(
        RESOURCE,
        "v1",
        "ResourceSlice",
        "resourceslices",
        _rules(keeps_generation=True, returns_deleted=True, selectable=("nodeName", "driver")),
        namespaced=False,
    ),
    Kind(STORAGE, "v1", "CSINode", "csinodes", _rules(updates_without_version=False, returns_deleted=True), False),
    Kind(STORAGE, "v1", "CSIStorageCapacity", "csistoragecapacities", _rules(updates_without_version=False)),
    Kind(
        STORAGE,
        "v1",
        "VolumeAttachment",
        "volumeattachments",
        _rules(updates_without_version=False, returns_deleted=True, **STATUS),
        namespaced=False,
    ),
    Kind(STORAGE, "v1", "VolumeAttributesClass", "volumeattributesclasses", _rules(returns_deleted=True), False, ("vac",)),
)
