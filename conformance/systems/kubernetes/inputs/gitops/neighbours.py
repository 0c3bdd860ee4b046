"""Gives each application of a cluster the objects of the others that bear on its pods.

Applications are explored one by one, but a team often deploys a budget beside a HelmRelease, or its classes and quotas in an
application of their own. Without them, a verdict would not be that of the cluster, and a pull request that changes them would
seem to leave the workloads alone.
"""

from collections import Counter
from collections.abc import Iterator, Sequence
from dataclasses import replace
from itertools import product

from kubeproof.conformance.systems.kubernetes.inputs.applying.references import find_made_secrets
from kubeproof.conformance.systems.kubernetes.inputs.applying.selectors import read_label_selector
from kubeproof.conformance.systems.kubernetes.inputs.decoding.ownership import has_pods
from kubeproof.conformance.systems.kubernetes.inputs.gitops.builds import refer_to
from kubeproof.conformance.systems.kubernetes.inputs.gitops.templates import flatten
from kubeproof.conformance.systems.kubernetes.inputs.parsing.files import Manifest, get_mapping, list_mappings
from kubeproof.conformance.systems.kubernetes.inputs.repository.applications import Application
from kubeproof.conformance.systems.kubernetes.objects.references import Json, Ref

GLOBAL = (
    "Namespace",
    "Node",
    "PriorityClass",
    "RuntimeClass",
    "StorageClass",
    "PersistentVolume",
    "CSIDriver",
    "ClusterRole",
    "ClusterRoleBinding",
)
NAMED = ("ConfigMap", "Secret", "ServiceAccount", "PersistentVolumeClaim", "Role")
LIMITS = ("ResourceQuota", "LimitRange")
SCALERS = ("HorizontalPodAutoscaler", "ScaledObject")
SELECTING = ("PodDisruptionBudget", "Service", "NetworkPolicy")
BINDINGS = ("RoleBinding", "ClusterRoleBinding")
ROUTES = ("Ingress", "HTTPRoute")
ROUTING = ("Gateway", "ReferenceGrant", "DestinationRule")
LENT = frozenset((*ROUTING, *GLOBAL, *NAMED, *LIMITS, *SCALERS, *SELECTING, *BINDINGS, *ROUTES))
Index = dict[tuple[str, str], list[tuple[int, Ref]]]
"""The objects of a namespace that bear only on pods with some label, and under "" all others, each with its position."""


def share_objects(applications: Sequence[Application], cluster: str) -> list[Application]:
    """Return the applications of one cluster with their neighbours. One without pods loses the objects that others check."""
    offered: dict[str, dict[Ref, Manifest]] = {}
    for application in applications:
        for manifest in application.manifests or ():
            ref = _refer(manifest, application)
            is_hook = any(name.endswith("/hook") for name in get_mapping(manifest.metadata, "annotations"))
            is_relevant = ref.kind in LENT or any(find_made_secrets(ref, manifest.value))
            if is_relevant and not is_hook:
                offered.setdefault(ref.namespace, {})[ref] = _mark(ref, manifest, application)
    index = _index_by_label(offered)
    borrowed = [_find_neighbours(application, offered, index) for application in applications]
    lent = {ref for found in borrowed for ref in found}
    services = [ref for objects in offered.values() for ref in objects if ref.kind == "Service"]
    shared = []
    for application, found in zip(applications, borrowed, strict=True):
        own = application.manifests
        handed_over: tuple[Manifest, ...] = ()
        if own and not any(has_pods(manifest.value) for manifest in own):
            handed_over = tuple(each for each in own if _refer(each, application) in lent or each.value["kind"] in LIMITS)
            own = tuple(each for each in own if _refer(each, application) not in lent and each.value["kind"] not in LIMITS)
        shared.append(
            replace(
                application,
                manifests=own,
                handed_over=handed_over,
                neighbours=tuple(found.values()),
                cluster_services=tuple(services),
                cluster=cluster,
            )
        )
    return shared


def list_offered(lender: Application | None, borrower: Application) -> dict[Ref, Json]:
    """Return the objects of an application that may bear on one that is not rendered, as far as its namespace tells."""
    if not (lender and lender.cluster and lender.cluster == borrower.cluster):
        return {}
    objects = {_refer(each, lender): each.value for each in (*(lender.manifests or ()), *lender.handed_over)}
    return {
        ref: value
        for ref, value in objects.items()
        if ref.kind in LENT and (not borrower.namespace or ref.namespace in ("", borrower.namespace))
    }


def _refer(manifest: Manifest, application: Application) -> Ref:
    ref = refer_to(manifest, application.namespace)
    return ref._replace(namespace="") if ref.kind in GLOBAL else ref


def _mark(ref: Ref, manifest: Manifest, lender: Application) -> Manifest:
    """Return an object with the namespace that its own application gives it."""
    metadata = manifest.metadata | ({"namespace": ref.namespace} if ref.namespace else {})
    return Manifest(manifest.value | {"metadata": metadata}, replace(manifest.origin, lender=lender.name))


def _index_by_label(offered: dict[str, dict[Ref, Manifest]]) -> Index:
    """Index each selecting object by the rarest label that it requires, so that not every workload has to try every selector."""
    required = {ref: _list_required_labels(manifest) for objects in offered.values() for ref, manifest in objects.items()}
    counts = Counter(label for labels in required.values() for label in labels)
    index: Index = {}
    for position, (ref, labels) in enumerate(required.items()):
        index.setdefault((ref.namespace, min(labels, key=counts.__getitem__, default="")), []).append((position, ref))
    return index


def _list_required_labels(manifest: Manifest) -> list[str]:
    labels = get_mapping(_get_selector(manifest), "matchLabels") if manifest.value["kind"] in SELECTING else {}
    return [f"{key}={value}" for key, value in labels.items()]


def _find_neighbours(application: Application, offered: dict[str, dict[Ref, Manifest]], index: Index) -> dict[Ref, Manifest]:
    own = {_refer(manifest, application): manifest for manifest in application.manifests or ()}
    users = [(ref, manifest) for ref, manifest in own.items() if has_pods(manifest.value)]
    reached = dict(users)
    for user_ref, user in users:  # The list grows, since a claim leads to its volume and that to its class.
        names = {user_ref.namespace, *list_names(user.value)}
        labels = ["", *[f"{key}={value}" for key, value in get_mapping(_get_template(user), "metadata", "labels").items()]]
        for _, ref in sorted(entry for key in product(("", user_ref.namespace), labels) for entry in index.get(key, ())):
            manifest = offered[ref.namespace][ref]
            if ref not in reached and _bears_on(own.get(ref, manifest), user, user_ref, names):
                reached[ref] = own.get(ref, manifest)
                if ref.kind in ("PersistentVolumeClaim", "PersistentVolume", "StorageClass", *BINDINGS):
                    users.append((ref, reached[ref]))
    for service in [ref for ref in reached if ref.kind == "Service"]:
        routes = {ref: manifest for ref, manifest in offered[service.namespace].items() if ref.kind in ROUTES}
        reached |= {ref: route for ref, route in routes.items() if f'"{service.name}"' in route.origin.text}
    for route_ref, route in (own | reached).items():
        if users and route_ref.kind.endswith(("Route", "VirtualService")):
            for objects in offered.values():
                reached |= {ref: manifest for ref, manifest in objects.items() if _governs(manifest, route_ref, route)}
    return {ref: manifest for ref, manifest in reached.items() if ref not in own}


def _governs(manifest: Manifest, route_ref: Ref, route: Manifest) -> bool:
    """Whether an object may decide if a route is served."""
    match manifest.value["kind"]:
        case "Gateway":
            return any(parent.get("name") == manifest.name for parent in list_mappings(route.value, "spec", "parentRefs"))
        case "ReferenceGrant":
            return any(user.get("namespace") == route_ref.namespace for user in list_mappings(manifest.value, "spec", "from"))
        case "DestinationRule":
            host = str(get_mapping(manifest.value, "spec").get("host"))
            return route_ref.kind == "VirtualService" and host.partition(".")[0].strip("*") in route.origin.text
    return False


def list_names(user: Json) -> Iterator[str]:
    """Yield the texts that may name another object. One too many only adds an object that nothing reads."""
    for path, text in flatten({name: part for name, part in user.items() if name != "metadata"}):
        if path.endswith(("Name", "Ref.name", "configMap.name", "secret.name", "serviceAccount", "provisioner", "driver")):
            yield text


def _bears_on(manifest: Manifest, user: Manifest, user_ref: Ref, names: set[str]) -> bool:
    kind = manifest.value["kind"]
    spec = get_mapping(manifest.value, "spec")
    if kind in SELECTING:
        return _selects(manifest, user)
    if kind in (*ROUTES, *ROUTING):
        return False
    if kind in BINDINGS:
        return _binds(manifest, user, user_ref.namespace)
    if kind in ("Role", "ClusterRole"):
        return get_mapping(user.value, "roleRef").get("name") == manifest.name
    if kind in SCALERS:
        return get_mapping(spec, "scaleTargetRef").get("name") == user.name
    if made := [*find_made_secrets(refer_to(manifest), manifest.value)]:
        return any(secret.name in names for secret in made)
    if kind == "PersistentVolume" and str(spec.get("storageClassName")) in names:
        return manifest.name in names or not get_mapping(user.value, "spec").get("volumeName")
    annotations = get_mapping(manifest.metadata, "annotations")
    is_default = manifest.value.get("globalDefault") or annotations.get("storageclass.kubernetes.io/is-default-class") == "true"
    return bool(kind in (*LIMITS, "Node") or is_default or manifest.name in names)


def _get_template(user: Manifest) -> Json:
    spec = get_mapping(user.value, "spec", "jobTemplate", "spec") or get_mapping(user.value, "spec")
    return user.value if user.value["kind"] == "Pod" else get_mapping(spec, "template")


def _binds(binding: Manifest, user: Manifest, namespace: str) -> bool:
    pod = get_mapping(_get_template(user), "spec")
    subjects = binding.value.get("subjects")
    if not pod or not isinstance(subjects, list):
        return False
    account = pod.get("serviceAccountName") or pod.get("serviceAccount") or "default"
    return any(
        (each.get("name"), each.get("namespace", namespace)) == (account, namespace) for each in map(get_mapping, subjects)
    )


def _get_selector(manifest: Manifest) -> object:
    spec = get_mapping(manifest.value, "spec")
    selector = get_mapping(spec, "podSelector") if manifest.value["kind"] == "NetworkPolicy" else spec.get("selector")
    if manifest.value["kind"] == "Service":
        selector = {"matchLabels": selector} if selector else None
    return selector


def _selects(manifest: Manifest, user: Manifest) -> bool:
    template = _get_template(user)
    return bool(template) and read_label_selector(_get_selector(manifest)).matches(get_mapping(template, "metadata", "labels"))
