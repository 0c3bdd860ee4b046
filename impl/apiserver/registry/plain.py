"""Kinds that are stored as they are given, with the few rules that most kinds have. One that gets others gets a file."""

from __future__ import annotations

from typing import Any

from kubeproof.impl.apiserver.strategy import METADATA, Kind, Strategy


def _rules(**attributes: Any) -> Strategy:
    """A strategy that differs from the general one in these attributes."""
    rules: type[Strategy] = type("Rules", (Strategy,), attributes)
    return rules()


STATUS: dict[str, Any] = {"subresources": ("status",), "kept_by_status": METADATA}

PLAIN: tuple[Kind, ...] = (
    Kind(
        "certificates.k8s.io",
        "v1",
        "CertificateSigningRequest",
        "certificatesigningrequests",
        _rules(selectable=("signerName",), **STATUS),
        namespaced=False,
        short_names=("csr",),
    ),
)
