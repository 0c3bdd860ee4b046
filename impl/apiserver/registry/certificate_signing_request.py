"""CertificateSigningRequests (kubernetes, pkg/registry/certificates and pkg/apis/certificates/validation).

The standard library cannot read X.509, so of requests and certificates only the PEM frame is checked.
"""

import re
from base64 import b64decode
from collections.abc import Iterator

from kubeproof.impl.apiserver.checks import choice, supports
from kubeproof.impl.apiserver.errors import Cause, duplicate, forbidden_field, invalid_value, required
from kubeproof.impl.apiserver.names import LABEL, PATH_SEGMENT, SUBDOMAIN
from kubeproof.impl.apiserver.strategy import Kind, Object, Strategy

USAGES = (
    "any", "cert sign", "client auth", "code signing", "content commitment", "crl sign", "data encipherment", "decipher only",
    "digital signature", "email protection", "encipher only", "ipsec end system", "ipsec tunnel", "ipsec user", "key agreement",
    "key encipherment", "microsoft sgc", "netscape sgc", "ocsp signing", "s/mime", "server auth", "signing", "timestamping",
)  # fmt: skip
DECISIONS = "Approved", "Denied"
FINAL = (*DECISIONS, "Failed")
"""Conditions that are always true, and stay."""
EXPIRATION_MIN_S = 600
PEM = re.compile(rb"^-----BEGIN ([A-Z0-9 ]+)-----\r?\n[A-Za-z0-9+/=\s]+-----END \1-----", re.MULTILINE)
CONDITIONS = "status.conditions"


class RequestStrategy(Strategy):
    """The spec never changes. /approval writes the conditions, and /status all but the decision."""

    name_format = PATH_SEGMENT
    subresources = ("approval", "status")
    selectable = ("signerName",)

    def prepare_for_create(self, value: Object) -> None:
        value["status"] = {}

    def prepare_for_update(self, value: Object, old: Object, subresource: str) -> None:
        value["spec"] = old["spec"]
        if not subresource:
            value["status"] = old["status"]
        elif subresource == "approval":
            value["status"] = old["status"] | {"conditions": _conditions(value)}
        elif [each["type"] for each in _decisions(value)] == [each["type"] for each in _decisions(old)]:
            kept = {each["type"]: each for each in _decisions(old)}
            value["status"]["conditions"] = [kept.get(each.get("type"), each) for each in _conditions(value)]

    def changeable(self, value: Object, subresource: str) -> Object:
        own = {"approval": "conditions", "status": "certificate"}.get(subresource)
        status = {name: each for name, each in (value.get("status") or {}).items() if name == own}
        return {name: each for name, each in value.items() if name not in ("spec", "status")} | (
            {"status": status} if status else {}
        )

    def note_time(self, value: Object, old: Object | None, now: str) -> None:
        before = {(each["type"], each["status"]): each.get("lastTransitionTime") for each in _conditions(old or {})}
        for each in _conditions(value):
            each["lastUpdateTime"] = each.get("lastUpdateTime") or now
            each["lastTransitionTime"] = (
                each.get("lastTransitionTime") or before.get((each.get("type"), each.get("status"))) or now
            )

    def validate(self, value: Object, old: Object | None, subresource: str) -> Iterator[Cause]:
        if old is None:
            yield from _spec_problems(value["spec"])
            return
        yield from _condition_problems(_conditions(value))
        types, before = ([each.get("type") for each in _conditions(one)] for one in (value, old))
        for type_ in FINAL:
            if type_ in before and type_ not in types:
                yield forbidden_field(CONDITIONS, f'updates may not remove a condition of type "{type_}"')
            elif type_ in DECISIONS and types.count(type_) > before.count(type_) and subresource != "approval":
                yield forbidden_field(CONDITIONS, f'updates may not add a condition of type "{type_}"')
        certificate, issued = (one["status"].get("certificate") or "" for one in (value, old))
        if certificate != issued:
            if certificate and {*_pem_types(certificate)} != {b"CERTIFICATE"}:
                yield invalid_value("status.certificate", "<certificate data>", "must contain only CERTIFICATE PEM blocks")
            if issued:
                yield forbidden_field("status.certificate", "updates may not modify existing certificate content")


def _conditions(value: Object) -> list[Object]:
    return (value.get("status") or {}).get("conditions") or []


def _decisions(value: Object) -> list[Object]:
    return [each for each in _conditions(value) if each.get("type") in DECISIONS]


def _pem_types(data: str) -> list[bytes]:
    return PEM.findall(b64decode(data))


def _spec_problems(spec: Object) -> Iterator[Cause]:
    if _pem_types(spec.get("request") or "")[:1] != [b"CERTIFICATE REQUEST"]:
        yield invalid_value("spec.request", spec.get("request"), "PEM block type must be CERTIFICATE REQUEST")
    usages = spec.get("usages") or []
    if not usages:
        yield required("spec.usages")
    for number, usage in enumerate(usages):
        yield from supports(f"spec.usages[{number}]", usage, USAGES)
        if usage in usages[:number]:
            yield duplicate(f"spec.usages[{number}]", usage)
    yield from _signer_problems(spec.get("signerName") or "")
    if (seconds := spec.get("expirationSeconds")) is not None and seconds < EXPIRATION_MIN_S:
        yield invalid_value("spec.expirationSeconds", seconds, "may not specify a duration less than 600 seconds (10 minutes)")


def _signer_problems(name: str) -> Iterator[Cause]:
    field, (domain, _, path) = "spec.signerName", name.partition("/")
    if not name:
        yield required(field)
    elif name == "kubernetes.io/legacy-unknown":
        yield invalid_value(field, name, "the legacy signerName is not allowed via this API version")
    elif "." not in domain or any(map(LABEL.problem, domain.split("."))) or any(map(SUBDOMAIN.problem, path.split("."))):
        yield invalid_value(field, name, "must be a fully qualified domain and path of the form 'example.com/signer-name'")


def _condition_problems(conditions: list[Object]) -> Iterator[Cause]:
    types = [each.get("type") or "" for each in conditions]
    for number, (type_, each) in enumerate(zip(types, conditions, strict=True)):
        field = f"{CONDITIONS}[{number}]"
        if not type_:
            yield required(f"{field}.type")
        yield from choice(f"{field}.status", each.get("status"), ("True",) if type_ in FINAL else ("False", "True", "Unknown"))
        if type_ in types[:number]:
            yield duplicate(f"{field}.type", type_)
    if {*DECISIONS} <= {*types}:
        yield invalid_value(CONDITIONS, "Denied", "Approved and Denied conditions are mutually exclusive")


CERTIFICATE_SIGNING_REQUEST = Kind(
    "certificates.k8s.io",
    "v1",
    "CertificateSigningRequest",
    "certificatesigningrequests",
    RequestStrategy(),
    namespaced=False,
    short_names=("csr",),
)
