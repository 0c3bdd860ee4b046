"""The fields of a service that go together: `clusterIP` and `clusterIPs`, and the families of addresses.

Kubernetes, pkg/registry/core/service/storage: storage.go and alloc.go. The cluster has addresses of one family.
"""

from collections.abc import Iterator

from kubeproof.impl.apiserver import addresses
from kubeproof.impl.apiserver.errors import Cause, invalid_value
from kubeproof.impl.apiserver.registry.service import HEADLESS, validated_addresses
from kubeproof.impl.apiserver.strategy import Object

FAMILY = "IPv4"
SINGLE = "SingleStack"


def align_addresses(spec: Object, old: Object | None) -> None:
    """Let `clusterIPs` follow `clusterIP` if the client has set only this."""
    first, given = spec.get("clusterIP", ""), spec.get("clusterIPs", [])
    if old is None:
        given = given or [first] * bool(first)
    elif first == old.get("clusterIP", ""):
        given = given or old.get("clusterIPs", [])
    elif given == old.get("clusterIPs", []):
        given = [first] * bool(first)
    for name, value in (("clusterIP", first), ("clusterIPs", given)):
        spec[name] = value
        if not value:
            del spec[name]


def choose_families(spec: Object, old: Object | None) -> list[Cause]:
    """Set the families of addresses. Returns what this cluster cannot do."""
    if spec["type"] == "ExternalName" or (old is not None and _stays_as_preferred(spec, old)):
        return []
    is_free = spec.get("clusterIP") == HEADLESS and not spec.get("selector")
    if not spec.get("ipFamilyPolicy"):
        default = "RequireDualStack" if is_free else SINGLE
        spec["ipFamilyPolicy"] = (old or {}).get("ipFamilyPolicy") or default
    if causes := [*validated_addresses(spec)] or [*_of_policy(spec, old)]:
        return causes
    families = spec.get("ipFamilies") or [FAMILY]
    if is_free:
        if len(families) == 1 and spec["ipFamilyPolicy"] != SINGLE:
            families = [*families, "IPv6" if families[0] == FAMILY else FAMILY]
    elif causes := [*_not_configured(spec, families)]:
        return causes
    spec["ipFamilies"] = families
    return []


def _stays_as_preferred(spec: Object, old: Object) -> bool:
    fields = ("type", "ipFamilyPolicy", "clusterIPs", "ipFamilies")
    return spec.get("ipFamilyPolicy") == "PreferDualStack" and all(spec.get(name) == old.get(name) for name in fields)


def _of_policy(spec: Object, old: Object | None) -> Iterator[Cause]:
    """Complete the families from the addresses. An update to a single family gives up the second."""
    policy = spec["ipFamilyPolicy"]
    for name, title in (("clusterIPs", "cluster IPs"), ("ipFamilies", "IP families")):
        given, before = spec.get(name, []), (old or {}).get(name, [])
        if policy == SINGLE and old is not None and given == before and len(given) > 1:
            spec[name] = given = given[:1]
        elif policy != SINGLE and given and len(given) < len(before):
            yield invalid_value("spec.ipFamilyPolicy", policy, f"must be 'SingleStack' to release the second of the {title}")
        if policy == SINGLE and len(given) > 1:
            message = f"must be 'RequireDualStack' or 'PreferDualStack' when multiple {title} are specified"
            yield invalid_value("spec.ipFamilyPolicy", policy, message)
    assigned, families = spec.get("clusterIPs", []), spec.get("ipFamilies", [])
    for place, address in enumerate(assigned):
        if address == HEADLESS or place < len(families):
            continue
        if addresses.family(address) == FAMILY:
            spec["ipFamilies"] = families = [*families, FAMILY]
        else:
            message = f"{addresses.family(address)} is not configured on this cluster"
            yield invalid_value(f"spec.clusterIPs[{place}]", assigned, message)


def _not_configured(spec: Object, families: list[str]) -> Iterator[Cause]:
    if spec["ipFamilyPolicy"] == "RequireDualStack":
        message = "this cluster is not configured for dual-stack services"
        yield invalid_value("spec.ipFamilyPolicy", spec["ipFamilyPolicy"], message)
    for place, family in enumerate(families):
        if family != FAMILY:
            yield invalid_value(f"spec.ipFamilies[{place}]", family, "not configured on this cluster")
