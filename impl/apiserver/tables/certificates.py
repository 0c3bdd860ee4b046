"""The table of CertificateSigningRequests."""

from kubeproof.impl.apiserver.strategy import Object
from kubeproof.impl.apiserver.tables.columns import AGE, NAME, NONE, Column, Layout, at, duration, text


def _duration(value: Object, _now: str) -> str:
    seconds = at(value, "spec.expirationSeconds")
    return NONE if seconds is None else duration(seconds)


def _condition(value: Object, _now: str) -> str:
    """The decision, and what has become of it. A denial outweighs an approval."""
    types = {each.get("type") for each in at(value, "status.conditions", ())}
    decision = next((each for each in ("Denied", "Approved") if each in types), "Pending")
    return decision + (",Failed" if "Failed" in types else "") + (",Issued" if at(value, "status.certificate") else "")


LAYOUTS: dict[tuple[str, str], Layout] = {
    ("certificates.k8s.io", "CertificateSigningRequest"): (
        NAME,
        AGE,
        Column("SignerName", lambda value, _: at(value, "spec.signerName") or NONE),
        text("Requestor", "spec.username"),
        Column("RequestedDuration", _duration),
        Column("Condition", _condition),
    ),
}
