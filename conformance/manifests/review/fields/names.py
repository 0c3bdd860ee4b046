"""Finds the objects that a change deletes although others still need them, where the search and `routes` do not look."""

from collections.abc import Callable, Collection, Iterator

from kubeproof.conformance.manifests.reading.accepted import WITHDRAWN
from kubeproof.conformance.manifests.reading.app_version import AppVersion
from kubeproof.conformance.manifests.review.risks import (
    CLAIMS_KEPT,
    NAMES_RESOLVE,
    Risk,
    locate,
    make_fact,
)
from kubeproof.conformance.systems.kubernetes.inputs.applying.references import Reference
from kubeproof.conformance.systems.kubernetes.inputs.applying.selectors import Target, read_reference
from kubeproof.conformance.systems.kubernetes.inputs.decoding.fields import walk
from kubeproof.conformance.systems.kubernetes.inputs.decoding.ownership import has_pods
from kubeproof.conformance.systems.kubernetes.inputs.parsing.documents import Key
from kubeproof.conformance.systems.kubernetes.inputs.parsing.files import Manifest, get_mapping
from kubeproof.conformance.systems.kubernetes.objects.references import Ref

KINDS_BY_FIELD: dict[tuple[str, ...], str] = {
    ("tls", "secretName"): "Secret",
    ("tls", "credentialName"): "Secret",
    ("certificateRefs", "name"): "Secret",
    ("imagePullSecrets", "name"): "Secret",
    ("roleRef", "name"): "Role",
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


def find_broken_names(
    old: AppVersion, new: AppVersion, pruned: Collection[Ref], is_external: Callable[[Ref, Ref], bool]
) -> Iterator[Risk]:
    """Yield a fact for each name of a pruned object, and for each route that leaves its Gateway for an absent one."""
    # An object of a cluster-wide kind is only taken to have a namespace, and survives a move to another.
    shared = {(ref.kind, ref.name) for ref in new.providers if ref.kind.startswith("Cluster")}
    for ref, manifest in new.given:
        for keys, target in _list_names(ref, manifest):
            if target in new.providers or (target.kind, target.name) in shared or is_external(target, ref):
                continue
            if target in pruned:
                text = f"it names {target}, which the change removes"
                fix = f"keep {target}, or remove this reference to it"
                yield make_fact(NAMES_RESOLVE, ref, locate(manifest.origin, *keys), text, "pruned", target, fix=fix)
            elif "parentRefs" in keys and (former := _find_left_gateway(old, new, ref, target)):
                text = f"it names {target}, which neither version has, instead of {former}"
                fix = f"add {target}, or name {former} again"
                yield make_fact(NAMES_RESOLVE, ref, locate(manifest.origin, *keys), text, "replaced", target, fix=fix)


def _find_left_gateway(old: AppVersion, new: AppVersion, route: Ref, target: Ref) -> Ref | None:
    if route not in old.unread or route not in new.unread:
        return None
    before = {ref for _, ref in _list_names(route, old.unread[route])}
    after = {ref for _, ref in _list_names(route, new.unread[route])}
    if target in before:
        return None
    return min((ref for ref in before - after if ref.kind == target.kind and ref in new.providers), default=None)


def find_pruned_claims(old: AppVersion, new: AppVersion, pruned: Collection[Ref]) -> Iterator[Risk]:
    """Yield a fact for each pruned claim whose workload stays. If that still names it, the search finds its pods pending."""
    for claim in old.list_kind("PersistentVolumeClaim"):
        if claim.ref not in pruned or Reference(claim.ref) in new.users:
            continue
        for user in old.users.get(Reference(claim.ref), ()):
            if user in new.by_ref:
                text = f"the change deletes its {claim.ref}, and the workload continues without that data"
                fix = f"keep {claim.ref}, or move its data first"
                fact = make_fact(CLAIMS_KEPT, user, locate(new.by_ref[user].origin), text, "pruned", claim.ref, fix=fix)
                yield fact._replace(accepted_as=WITHDRAWN)


def find_deserted_services(old: AppVersion, new: AppVersion, pruned: Collection[Ref]) -> Iterator[Risk]:
    """Yield a fact for each Service that outlasts the last workload of its application, since no search runs then."""
    if any(has_pods(manifest.value) for _, manifest in new.given):
        return
    for service in new.list_kind("Service"):
        servers = [found.ref for found in old.selected.get(service.ref, ())]
        if not servers or not all(ref in pruned for ref in servers):
            continue
        if service.value["spec"].get("selector") == old.by_ref[service.ref].value["spec"].get("selector"):
            text = f"it selects the pods of {servers[0]}, which the change removes"
            fix = "remove the Service too, or keep the workload"
            yield make_fact(NAMES_RESOLVE, service.ref, locate(service.origin), text, "pruned", servers[0], fix=fix)


def _list_names(ref: Ref, manifest: Manifest) -> Iterator[tuple[tuple[Key, ...], Ref]]:
    values = dict(walk(manifest.value))
    is_issued = any(str(keys[-1]).startswith("cert-manager.io/") for keys in values)
    for keys, value in values.items():
        field = tuple([key for key in keys if isinstance(key, str)][-2:])
        if not isinstance(value, str) or (is_issued and field == ("tls", "secretName")):
            continue
        if field in KINDS_BY_FIELD:
            namespace, _, name = value.rpartition("/")
            named = read_reference(
                get_mapping(values[keys[:-1]]), Target("", Ref(KINDS_BY_FIELD[field], ref.namespace, name))
            ).ref
            yield keys, Ref(named.kind, namespace or named.namespace, name)
