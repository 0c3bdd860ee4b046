"""Finds the names that just miss an object of the input, where `resolving` and `routes` do not look.

These are certificates, issuers, gateways and secrets that other controllers look up. They often come from elsewhere, so a name
counts only if the input has an object of that kind which nothing names, and which seems to be meant.
"""

from __future__ import annotations

import re
from collections.abc import Iterator

from kubeproof.conformance.systems.kubernetes.inputs.documents import Key
from kubeproof.conformance.systems.kubernetes.inputs.fields import walk
from kubeproof.conformance.systems.kubernetes.inputs.files import Manifest
from kubeproof.conformance.systems.kubernetes.inputs.references import Reference
from kubeproof.conformance.systems.kubernetes.manifests.app_version import AppVersion
from kubeproof.conformance.systems.kubernetes.manifests.resolving import are_similar, have_same_ending
from kubeproof.conformance.systems.kubernetes.manifests.risks import Risk, locate, make_risk
from kubeproof.conformance.systems.kubernetes.objects.references import Ref

KINDS_BY_FIELD: dict[tuple[str, ...], str] = {
    ("tls", "secretName"): "Secret",
    ("tls", "credentialName"): "Secret",
    ("certificateRefs", "name"): "Secret",
    ("imagePullSecrets", "name"): "Secret",
    ("issuerRef", "name"): "Issuer",
    ("annotations", "cert-manager.io/issuer"): "Issuer",
    ("annotations", "cert-manager.io/inject-ca-from"): "Certificate",
    ("parentRefs", "name"): "Gateway",
    ("spec", "gateways"): "Gateway",
    ("middlewares", "name"): "Middleware",
    ("secretStoreRef", "name"): "SecretStore",
    ("authenticationRef", "name"): "TriggerAuthentication",
}
"""What a field names by default, by the last two names of its path."""


def find_near_misses(version: AppVersion) -> Iterator[Risk]:
    """Yield a risk for each such name, and for each certificate that is issued for the wrong Service."""
    uses = [(ref, manifest, keys, target) for ref, manifest in version.given for keys, target in _list_names(ref, manifest)]
    named = {target for *_, target in uses}
    unused = [ref for ref in version.providers if ref not in named and Reference(ref) not in version.users]
    for ref, manifest, keys, target in uses:
        if "uid" in manifest.metadata or any(_is_same(target, other) for other in version.providers):
            continue
        if meant := next((other for other in unused if _may_be_meant(target, other)), None):
            text = f"it names {target}, and the input has only {meant} in the namespace {meant.namespace}"
            yield make_risk(ref, locate(manifest.origin, *keys), text)


def _is_same(target: Ref, other: Ref) -> bool:
    """Whether a name leads to an object. One without a namespace may be applied to any."""
    is_near = other.namespace in (target.namespace, "default") or target.kind.startswith("Cluster")
    return is_near and (target.kind, target.name) == (other.kind, other.name)


def _may_be_meant(target: Ref, other: Ref) -> bool:
    if target.kind.removeprefix("Cluster") != other.kind.removeprefix("Cluster"):
        return False
    if target.namespace != other.namespace:
        return target.name == other.name
    return are_similar(target.name, other.name) or have_same_ending(target.name, other.name)


def _list_names(ref: Ref, manifest: Manifest) -> Iterator[tuple[tuple[Key, ...], Ref]]:
    values = dict(walk(manifest.value))
    is_issued = any(str(keys[-1]).startswith("cert-manager.io/") for keys in values)
    for keys, value in values.items():
        field = tuple([key for key in keys if isinstance(key, str)][-2:])
        if not isinstance(value, str) or (is_issued and field == ("tls", "secretName")):
            continue
        if field == ("spec", "dnsNames") and (host := re.match(r"([\w-]+)\.([\w-]+)\.svc\b", value)):
            yield keys, Ref("Service", host[2], host[1])
        elif field in KINDS_BY_FIELD:
            namespace, _, name = value.rpartition("/")
            kind = values.get((*keys[:-1], "kind"), KINDS_BY_FIELD[field])
            yield keys, Ref(str(kind), str(namespace or values.get((*keys[:-1], "namespace"), ref.namespace)), name)
