"""The roles and bindings of a new cluster with RBAC.

They are those of Kubernetes (The Kubernetes Authors, Apache License 2.0: plugin/pkg/auth/authorizer/rbac/bootstrappolicy),
without `system:controller:*`: the reference's own components act as the administrator. The order is that in which the
real server creates them, which resource versions reveal.
"""

from collections.abc import Iterator

from kubeproof.impl.apiserver.registry.role import GROUP
from kubeproof.impl.apiserver.strategy import Object
from kubeproof.impl.release import Behaviour, Release

AUTOUPDATE = "rbac.authorization.kubernetes.io/autoupdate"
READ, WRITE = "get list watch", "create delete deletecollection patch update"
ALL = f"{READ} {WRITE}"
CORE, AUTHENTICATION, AUTHORIZATION = "core", "authentication.k8s.io", "authorization.k8s.io"
CERTIFICATES, COORDINATION, DISCOVERY = "certificates.k8s.io", "coordination.k8s.io", "discovery.k8s.io"
NETWORKING, DEVICES, STORAGE, EVENTS = "networking.k8s.io", "resource.k8s.io", "storage.k8s.io", "core events.k8s.io"


def _on(verbs: str, groups: str, resources: str, name: str = "") -> Object:
    """A rule. `pods+log+status` stands for pods, pods/log and pods/status."""
    families = [each.split("+") for each in resources.split()]
    names = [each for resource, *parts in families for each in (resource, *(f"{resource}/{part}" for part in parts))]
    rule = {"verbs": sorted(verbs.split()), "apiGroups": [group.removeprefix(CORE) for group in groups.split()]}
    return rule | {"resources": sorted(names)} | ({"resourceNames": [name]} if name else {})


def _urls(urls: str, verb: str = "get") -> Object:
    return {"verbs": [verb], "nonResourceURLs": sorted(urls.split())}


RECORD_EVENTS = _on("create patch update", EVENTS, "events")
DELEGATE = _on("create", AUTHENTICATION, "tokenreviews"), _on("create", AUTHORIZATION, "subjectaccessreviews")
REQUEST_CERTIFICATES = _on(f"create {READ}", CERTIFICATES, "certificatesigningrequests")
LOCK = tuple(_on(f"create update {READ}", COORDINATION, resource) for resource in ("leases", "leasecandidates"))
SIGNERS = "legacy-unknown", "kubelet-serving", "kube-apiserver-client", "kube-apiserver-client-kubelet"

CLUSTER_ROLES: dict[str, tuple[Object, ...]] = {
    "cluster-admin": (_on("*", "*", "*"), _urls("*", "*")),
    "system:discovery": (_urls("/api /api/* /apis /apis/* /healthz /livez /openapi /openapi/* /readyz /version /version/"),),
    "system:monitoring": (
        _urls("/flagz /healthz /healthz/* /livez /livez/* /metrics /metrics/slis /readyz /readyz/* /statusz"),
        _on("get", CORE, "nodes/metrics"),
    ),
    "system:basic-user": (
        _on("create", AUTHORIZATION, "selfsubjectaccessreviews selfsubjectrulesreviews"),
        _on("create", AUTHENTICATION, "selfsubjectreviews"),
    ),
    "system:public-info-viewer": (_urls("/healthz /livez /readyz /version /version/"),),
    "admin": (),
    "edit": (),
    "view": (),
    "system:aggregate-to-admin": (
        _on("create", AUTHORIZATION, "localsubjectaccessreviews"),
        _on(ALL, GROUP, "roles rolebindings"),
    ),
    "system:aggregate-to-edit": (
        _on(READ, CORE, "pods/attach pods/exec pods/portforward pods/proxy secrets services/proxy"),
        _on("impersonate", CORE, "serviceaccounts"),
        _on(WRITE, CORE, "pods+attach+exec+portforward+proxy"),
        _on("create", CORE, "pods/eviction"),
        _on(WRITE, CORE, "configmaps persistentvolumeclaims replicationcontrollers+scale secrets serviceaccounts services+proxy"),
        _on("create", CORE, "serviceaccounts/token"),
        _on(WRITE, EVENTS, "events"),
        _on(WRITE, "apps", "daemonsets deployments+rollback+scale replicasets+scale statefulsets+scale"),
        _on(WRITE, "autoscaling", "horizontalpodautoscalers"),
        _on(WRITE, "batch", "cronjobs jobs"),
        _on(
            WRITE,
            "extensions",
            "daemonsets deployments+rollback+scale ingresses networkpolicies replicasets+scale replicationcontrollers/scale",
        ),
        _on(WRITE, "policy", "poddisruptionbudgets"),
        _on(WRITE, NETWORKING, "ingresses networkpolicies"),
        _on(ALL, COORDINATION, "leases"),
        _on(WRITE, DEVICES, "resourceclaims resourceclaimtemplates"),
    ),
    "system:aggregate-to-view": (
        _on(
            READ,
            CORE,
            "configmaps endpoints persistentvolumeclaims+status pods replicationcontrollers+scale "
            "serviceaccounts services+status",
        ),
        _on(
            READ,
            CORE,
            "bindings limitranges namespaces/status pods/log pods/status replicationcontrollers/status resourcequotas+status",
        ),
        _on(READ, CORE, "namespaces"),
        _on(READ, EVENTS, "events"),
        _on(READ, DISCOVERY, "endpointslices"),
        _on(
            READ,
            "apps",
            "controllerrevisions daemonsets+status deployments+scale+status replicasets+scale+status statefulsets+scale+status",
        ),
        _on(READ, "autoscaling", "horizontalpodautoscalers+status"),
        _on(READ, "batch", "cronjobs+status jobs+status"),
        _on(
            READ,
            "extensions",
            "daemonsets+status deployments+scale+status ingresses+status networkpolicies replicasets+scale+status "
            "replicationcontrollers/scale",
        ),
        _on(READ, "policy", "poddisruptionbudgets+status"),
        _on(READ, NETWORKING, "ingresses+status networkpolicies"),
        _on(READ, DEVICES, "resourceclaims+status resourceclaimtemplates"),
    ),
    "system:heapster": (_on(READ, CORE, "events namespaces nodes pods"), _on(READ, "extensions", "deployments")),
    "system:node": (
        _on("create", AUTHENTICATION, "tokenreviews"),
        _on("create", AUTHORIZATION, "localsubjectaccessreviews subjectaccessreviews"),
        _on(READ, CORE, "services"),
        _on(f"create {READ}", CORE, "nodes"),
        _on("patch update", CORE, "nodes/status"),
        _on("patch update", CORE, "nodes"),
        RECORD_EVENTS,
        _on(READ, CORE, "pods"),
        _on("create delete", CORE, "pods"),
        _on("patch update", CORE, "pods/status"),
        _on("create", CORE, "pods/eviction"),
        _on(READ, CORE, "configmaps secrets"),
        _on("get", CORE, "persistentvolumeclaims persistentvolumes"),
        _on("get", CORE, "endpoints"),
        REQUEST_CERTIFICATES,
        _on("create delete get patch update", COORDINATION, "leases"),
        _on("get", STORAGE, "volumeattachments"),
        _on("create", CORE, "serviceaccounts/token"),
        _on("get patch update", CORE, "persistentvolumeclaims/status"),
        _on(READ, STORAGE, "csidrivers"),
        _on("create delete get patch update", STORAGE, "csinodes"),
        _on(READ, "node.k8s.io", "runtimeclasses"),
        _on("get", DEVICES, "resourceclaims"),
        _on("deletecollection", DEVICES, "resourceslices"),
        _on("get", CORE, "serviceaccounts"),
    ),
    "system:node-problem-detector": (_on("get", CORE, "nodes"), _on("patch", CORE, "nodes/status"), RECORD_EVENTS),
    "system:node-bootstrapper": (REQUEST_CERTIFICATES,),
    "system:auth-delegator": DELEGATE,
    "system:kube-aggregator": (_on(READ, CORE, "endpoints services"),),
    "system:kube-controller-manager": (
        RECORD_EVENTS,
        _on("create", COORDINATION, "leases"),
        _on("get update", COORDINATION, "leases", "kube-controller-manager"),
        _on("create", CORE, "secrets serviceaccounts"),
        _on("delete", CORE, "secrets"),
        _on("get", CORE, "configmaps namespaces secrets serviceaccounts"),
        _on("update", CORE, "secrets serviceaccounts"),
        *DELEGATE,
        _on("list watch", "*", "*"),
        _on("create", CORE, "serviceaccounts/token"),
    ),
    "system:kube-dns": (_on("list watch", CORE, "endpoints services"),),
    "system:persistent-volume-provisioner": (
        _on(f"create delete {READ}", CORE, "persistentvolumes"),
        _on(f"update {READ}", CORE, "persistentvolumeclaims"),
        _on(READ, STORAGE, "storageclasses"),
        _on("watch", CORE, "events"),
        RECORD_EVENTS,
    ),
    **{
        f"system:{CERTIFICATES}:certificatesigningrequests:{client}": (
            _on("create", CERTIFICATES, f"certificatesigningrequests/{client}"),
        )
        for client in ("nodeclient", "selfnodeclient")
    },
    "system:volume-scheduler": (
        _on(f"patch update {READ}", CORE, "persistentvolumes"),
        _on(READ, STORAGE, "storageclasses"),
        _on(f"patch update {READ}", CORE, "persistentvolumeclaims"),
    ),
    **{
        f"system:{CERTIFICATES}:{signer}-approver": (_on("approve", CERTIFICATES, "signers", f"kubernetes.io/{signer}"),)
        for signer in SIGNERS
    },
    "system:service-account-issuer-discovery": (
        _urls("/.well-known/openid-configuration /.well-known/openid-configuration/ /openid/v1/jwks /openid/v1/jwks/"),
    ),
    "system:kubelet-api-admin": (
        _on(READ, CORE, "nodes"),
        _on("proxy", CORE, "nodes"),
        _on("*", CORE, "nodes/log nodes/metrics nodes/proxy nodes/stats"),
        _on("*", CORE, "nodes/configz nodes/healthz nodes/pods"),
    ),
    "system:node-proxier": (
        _on("list watch", CORE, "endpoints services"),
        _on(READ, CORE, "nodes"),
        RECORD_EVENTS,
        _on("list watch", NETWORKING, "servicecidrs"),
        _on("list watch", DISCOVERY, "endpointslices"),
    ),
    "system:kube-scheduler": (
        RECORD_EVENTS,
        _on("create", COORDINATION, "leases"),
        _on(f"update {READ}", COORDINATION, "leases", "kube-scheduler"),
        _on(ALL, COORDINATION, "leasecandidates"),
        _on(READ, CORE, "nodes"),
        _on(f"delete {READ}", CORE, "pods"),
        _on("create", CORE, "bindings pods/binding"),
        _on("patch update", CORE, "pods/status"),
        _on(READ, CORE, "replicationcontrollers services"),
        _on(READ, "apps extensions", "replicasets"),
        _on(READ, "apps", "statefulsets"),
        _on(READ, "policy", "poddisruptionbudgets"),
        _on(READ, CORE, "persistentvolumeclaims persistentvolumes"),
        *DELEGATE,
        _on(READ, STORAGE, "csinodes"),
        _on(READ, STORAGE, "volumeattachments"),
        _on(READ, CORE, "namespaces"),
        _on(READ, STORAGE, "csidrivers"),
        _on(READ, STORAGE, "csistoragecapacities"),
        _on(READ, DEVICES, "deviceclasses"),
        _on(f"patch update {READ}", DEVICES, "resourceclaims"),
        _on(f"patch update {READ}", DEVICES, "resourceclaims/status"),
        _on("update", CORE, "pods/finalizers"),
        _on(READ, DEVICES, "resourceslices"),
        _on("create delete", DEVICES, "resourceclaims"),
        _on("patch update", DEVICES, "resourceclaims/binding"),
    ),
}
AGGREGATED = "admin", "edit", "view"
PART_OF = {"edit": "admin", "view": "edit"} | {f"system:aggregate-to-{name}": name for name in AGGREGATED}
ROLES: dict[str, tuple[Object, ...]] = {
    "extension-apiserver-authentication-reader": (_on(READ, CORE, "configmaps", "extension-apiserver-authentication"),),
    "system::leader-locking-kube-controller-manager": LOCK,
    "system::leader-locking-kube-scheduler": LOCK,
}
"""The roles of the namespace kube-system."""


def _subjects(kind: str, names: str) -> list[Object]:
    """Users and groups get the prefix system:, and service accounts are those of kube-system."""
    if kind == "ServiceAccount":
        return [{"kind": kind, "name": name, "namespace": "kube-system"} for name in names.split()]
    return [{"kind": kind, "apiGroup": GROUP, "name": f"system:{name}"} for name in names.split()]


MANAGER, SCHEDULER = _subjects("User", "kube-controller-manager"), _subjects("User", "kube-scheduler")
SUBJECTS: dict[str, list[Object]] = {
    "cluster-admin": _subjects("Group", "masters"),
    "system:monitoring": _subjects("Group", "monitoring"),
    "system:discovery": _subjects("Group", "authenticated"),
    "system:basic-user": _subjects("Group", "authenticated"),
    "system:public-info-viewer": _subjects("Group", "authenticated unauthenticated"),
    "system:node-proxier": _subjects("User", "kube-proxy"),
    "system:kube-controller-manager": MANAGER,
    "system:kube-dns": _subjects("ServiceAccount", "kube-dns"),
    "system:kube-scheduler": SCHEDULER,
    "system:volume-scheduler": SCHEDULER,
    "system:node": [],
    "system:service-account-issuer-discovery": _subjects("Group", "serviceaccounts"),
    "extension-apiserver-authentication-reader": MANAGER + SCHEDULER,
    "system::leader-locking-kube-controller-manager": MANAGER
    + _subjects("ServiceAccount", "kube-controller-manager leader-election-controller"),
    "system::leader-locking-kube-scheduler": SCHEDULER + _subjects("ServiceAccount", "kube-scheduler"),
}
"""Those to whom each role is bound."""
TRUST_BUNDLE_DISCOVERY = "system:cluster-trust-bundle-discovery"


def _list_cluster_roles(release: Release) -> dict[str, tuple[Object, ...]]:
    """Return the ClusterRoles of a release. CLUSTER_ROLES has those of the default one."""
    roles = dict(CLUSTER_ROLES)
    if not release.has(Behaviour.ROLES_COVER_EVENTS_GROUP):
        for name in ("system:aggregate-to-edit", "system:aggregate-to-view", "system:node"):
            roles[name] = tuple(rule | {"apiGroups": [""]} if rule["resources"] == ["events"] else rule for rule in roles[name])
    if release.has(Behaviour.ROLES_COVER_TRUST_BUNDLES):
        read_bundles = _on(READ, CERTIFICATES, "clustertrustbundles")
        roles[TRUST_BUNDLE_DISCOVERY] = (read_bundles,)
        roles["system:node"] += (read_bundles, _on(f"create {READ}", CERTIFICATES, "podcertificaterequests"))
        roles["system:kube-scheduler"] += (_on(READ, DEVICES, "devicetaintrules"),)
    return roles


def objects(release: Release) -> Iterator[Object]:
    """All roles, then all bindings."""
    for name, rules in _list_cluster_roles(release).items():
        role = _object("ClusterRole", name, rules=[*rules])
        if name in PART_OF:
            role["metadata"]["labels"] |= _part_of(PART_OF[name])
        if name in AGGREGATED:
            role["aggregationRule"] = {"clusterRoleSelectors": [{"matchLabels": _part_of(name)}]}
        yield role
    for name, rules in ROLES.items():
        yield _object("Role", name, rules=[*rules])
    bound = dict(SUBJECTS)
    if release.has(Behaviour.ROLES_COVER_TRUST_BUNDLES):
        bound[TRUST_BUNDLE_DISCOVERY] = _subjects("Group", "serviceaccounts")
    for name, subjects in bound.items():
        kind = "Role" if name in ROLES else "ClusterRole"
        own_name = f"system::{name.removeprefix('system::')}" if name in ROLES else name
        yield _object(f"{kind}Binding", own_name, subjects=subjects, roleRef={"apiGroup": GROUP, "kind": kind, "name": name})


def restored(present: Object, built_in: Object) -> Object:
    """A stored role or binding with all that the built-in one has, unless its annotation turns that off."""
    metadata = present["metadata"]
    if (metadata.get("annotations") or {}).get(AUTOUPDATE) == "false":
        return present
    value = present | {"metadata": metadata | {"labels": built_in["metadata"]["labels"] | (metadata.get("labels") or {})}}
    for field in ("rules", "subjects"):
        own = present.get(field) or []
        if lost := [each for each in built_in.get(field, ()) if each not in own]:
            value[field] = own + lost
    return value


def _part_of(name: str) -> dict[str, str]:
    return {f"{GROUP}/aggregate-to-{name}": "true"}


def _object(kind: str, name: str, **fields: object) -> Object:
    metadata = {"name": name, "labels": {"kubernetes.io/bootstrapping": "rbac-defaults"}, "annotations": {AUTOUPDATE: "true"}}
    scope = {} if kind.startswith("Cluster") else {"namespace": "kube-system"}
    return {"apiVersion": f"{GROUP}/v1", "kind": kind, "metadata": metadata | scope, **fields}
