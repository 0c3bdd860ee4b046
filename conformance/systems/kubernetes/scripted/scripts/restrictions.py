"""Scripts of requests that admission or authorization must reject: LimitRanges, quotas, RBAC escalation and policies.

Most of the reference API server is tested against recordings of the real one. These scripts cover the steps of admission that
no recording reaches, with requests that Kubernetes' documentation forbids. Each function in SCRIPTS builds one test case
(../script.py) for the rule `forbidden_requests_fail`. guards.py has more of this kind.
"""

from collections.abc import Sequence
from typing import Any

from kubeproof.conformance.systems.kubernetes.objects.fields import REQUIRED, Object
from kubeproof.conformance.systems.kubernetes.rules import api
from kubeproof.conformance.systems.kubernetes.rules.autoscalers import WEB
from kubeproof.conformance.systems.kubernetes.scripted.objects import (
    ACCOUNT,
    CLUSTER_ROLES,
    LIMIT_RANGES,
    PRIORITY_CLASSES,
    bind,
    claim,
    container,
    evict,
    node,
    pod,
    report,
)
from kubeproof.conformance.systems.kubernetes.scripted.script import (
    Script,
    Send,
    as_user,
    create,
    delete,
    forbidden,
    patch,
    send,
    together,
)
from kubeproof.impl.apiserver.access import Access
from kubeproof.impl.client.requests import (
    CONFIG_MAPS,
    PERSISTENT_VOLUME_CLAIMS,
    POD_DISRUPTION_BUDGETS,
    PODS,
    RESOURCE_QUOTAS,
    SERVICE_ACCOUNTS,
    SERVICES,
    STORAGE_CLASSES,
    Resource,
)
from kubeproof.impl.release import Behaviour

ADMISSION = "/apis/admissionregistration.k8s.io/v1"
RBAC = "rbac.authorization.k8s.io"
BINDINGS = Resource(f"/apis/{RBAC}/v1", "clusterrolebindings")
RUNTIME_CLASSES = Resource("/apis/node.k8s.io/v1", "runtimeclasses")


def _make_script(setup: Sequence[Send], *actions: Send) -> Script:
    return Script([api.forbidden_requests_fail], [ACCOUNT, *setup], actions)


def _make_container(name: str = "app", request: str = "", **limits: str) -> Object:
    return {"name": name, "image": "app", "resources": {"limits": limits, "requests": {"cpu": request} if request else {}}}


def grow(name: str, size: str) -> Send:
    """Return the change of the size that a claim requests."""
    return patch(PERSISTENT_VOLUME_CLAIMS, name, spec={"resources": {"requests": {"storage": size}}})


def _create_bound_claim(name: str, class_: str) -> Send:
    return together(claim(name, storageClassName=class_), patch(PERSISTENT_VOLUME_CLAIMS, name, status={"phase": "Bound"}))


def _resize(name: str, cpu: str) -> Send:
    change = {"spec": {"containers": [{"name": "app", "resources": {"requests": {"cpu": cpu}}}]}}
    return send("PATCH", PODS, name, change, "/resize", "application/strategic-merge-patch+json")


EXPANDABLE = create(STORAGE_CLASSES, "expandable", provisioner="example.com/disk", allowVolumeExpansion=True)


def limits() -> Script:
    """Pods and claims are created and resized beyond their LimitRanges, their nodes, and what their classes allow."""
    ranges = [
        {"type": "Container", "min": {"cpu": "500m"}, "max": {"cpu": "2"}, "maxLimitRequestRatio": {"cpu": "3"}},
        {"type": "Pod", "min": {"memory": "1Gi"}, "max": {"cpu": "3", "memory": "2Gi"}},
        {"type": "PersistentVolumeClaim", "min": {"storage": "1Gi"}, "max": {"storage": "3Gi"}},
    ]
    right = _make_container(request="1", cpu="2", memory="1Gi")
    setup = [
        create(LIMIT_RANGES, "range", spec={"limits": ranges}),
        EXPANDABLE,
        create(STORAGE_CLASSES, "fixed", provisioner="example.com/disk"),
        *(
            _create_bound_claim("expandable", "expandable"),
            _create_bound_claim("fixed", "fixed"),
            _create_bound_claim("plain", ""),
            grow("expandable", "2Gi"),
        ),
        *(node("a", allocatable={"cpu": "1"}), node("b", {"kubernetes.io/os": "windows"}), node("c")),
        *(pod(f"on-{name}", nodeName=name, containers=[right]) for name in "abc"),
        *(_resize("on-c", "1500m"), create(PRIORITY_CLASSES, "usual", value=10, globalDefault=True)),
    ]
    refused = [
        pod("two", containers=[right, right | {"name": "other"}]),
        pod("init", containers=[right], initContainers=[_make_container("init", cpu="2500m")]),
        pod("uneven", containers=[_make_container(request="500m", cpu="2", memory="1Gi")]),
        pod("no-memory", containers=[_make_container(cpu="1")]),
        pod("unlimited", containers=[container(cpu="1", memory="1Gi")]),
        claim("small", "500Mi"),
        claim("large", "4Gi"),
        grow("expandable", "4Gi"),
        grow("fixed", "2Gi"),
        grow("plain", "2Gi"),
        _resize("on-c", "600m"),
        *(create(PRIORITY_CLASSES, "second", value=20, globalDefault=True), pod("modest", containers=[right], priority=0)),
    ]
    beyond_nodes = forbidden(_resize("on-a", "1500m"), _resize("on-b", "1500m"), by=Behaviour.POD_CHANGES_CHECKED_WITH_NODE)
    return _make_script(setup, forbidden(*refused), beyond_nodes)


def full_quotas() -> Script:
    """Objects are created and changed beyond ResourceQuotas of each scope and resource, or before their usage is known."""

    def quota(name: str, hard: Object, *, is_counted: bool = True, **spec: Any) -> Send:
        status = {"hard": hard, "used": dict.fromkeys(hard, "0") if is_counted else {}}
        return together(create(RESOURCE_QUOTAS, name, spec={"hard": hard} | spec), patch(RESOURCE_QUOTAS, name, status=status))

    def scope(name: str, operator: str = "Exists", *values: str) -> Object:
        return {"matchExpressions": [{"scopeName": name, "operator": operator, "values": values}]}

    def small(name: str, **spec: Any) -> Send:
        defaults: Object = {"containers": [_make_container(request="100m", cpu="1")]}
        return pod(name, **defaults | spec)

    def service(name: str, type_: str, *ports: int) -> Send:
        return create(SERVICES, name, spec={"type": type_, "ports": [{"name": f"p{port}", "port": port} for port in ports]})

    term = {"topologyKey": "zone", "labelSelector": {}, "namespaces": ["other"]}
    storage = {"requests.storage": "4Gi", "expandable.storageclass.storage.k8s.io/requests.storage": "2Gi"}
    setup = [
        quota("compute", {"requests.cpu": "1", "limits.cpu": "4", "requests.example.com/gpu": "1"}),
        *(quota("storage", storage), quota("network", {"services.nodeports": "1", "services.loadbalancers": "0"})),
        quota("high", {"pods": "0"}, scopeSelector=scope("PriorityClass", "In", "high")),
        quota("brief", {"pods": "0"}, scopes=["Terminating"]),
        quota("across", {"pods": "0"}, scopeSelector=scope("CrossNamespacePodAffinity")),
        quota("new", {"configmaps": "9"}, is_counted=False),
        *(create(PRIORITY_CLASSES, "high", value=10), create(PRIORITY_CLASSES, "low", value=1), node("a"), EXPANDABLE),
        create(RUNTIME_CLASSES, "heavy", handler="heavy", overhead={"podFixed": {"cpu": "900m"}}),
        create(RUNTIME_CLASSES, "light", handler="light", overhead={"podFixed": {"cpu": "100m"}}),
        *(small("one", nodeName="a"), _resize("one", "500m"), small("two", priorityClassName="low")),
        *(_create_bound_claim("data", "expandable"), grow("data", "2Gi"), service("inner", "ClusterIP", 80, 81)),
    ]
    refused = [
        small("heavy", runtimeClassName="heavy"),
        small("init", initContainers=[_make_container("init", "1", cpu="1")]),
        _resize("one", "1"),
        small("light", containers=[_make_container(request="100m", cpu="2")], runtimeClassName="light"),
        small("sidecar", initContainers=[_make_container("proxy", "400m", cpu="1") | {"restartPolicy": "Always"}]),
        small("gpu", containers=[_make_container(request="100m", cpu="1", **{"example.com/gpu": "2"})]),
        small("vague", containers=[container(cpu="100m")]),
        small("high", priorityClassName="high"),
        small("across", affinity={"podAffinity": {REQUIRED: [term]}}),
        small("brief", activeDeadlineSeconds=5),
        patch(PODS, "one", spec={"activeDeadlineSeconds": 5}),
        create(CONFIG_MAPS, "early"),
        *(claim("large", "3Gi"), claim("classy", storageClassName="expandable"), grow("data", "3Gi")),
        service("outer", "NodePort", 80, 81),
        service("balanced", "LoadBalancer", 80),
        patch(SERVICES, "inner", spec={"type": "NodePort"}),
    ]
    return _make_script(setup, forbidden(*refused))


def privileges() -> Script:
    """A user tries to get more permissions by roles, bindings and aggregation. Tokens are requested for the wrong account.

    Users whose names resemble those of the subjects of a binding try to use its role.
    """

    def role(name: str, *verbs: str, **fields: Any) -> Send:
        return create(CLUSTER_ROLES, name, rules=[{"apiGroups": [RBAC], "resources": ["*"], "verbs": verbs}], **fields)

    def binding(name: str, role_name: str) -> Send:
        reference = {"apiGroup": RBAC, "kind": "ClusterRole", "name": role_name}
        return create(BINDINGS, name, roleRef=reference, subjects=[{"apiGroup": RBAC, "kind": "User", "name": "dev"}])

    def token(account: str, **fields: Any) -> Send:
        return send("POST", SERVICE_ACCOUNTS, account, fields, "/token")

    account = "system:serviceaccount:default:bot"
    subjects = [{"kind": "ServiceAccount", "namespace": "default", "name": "bot"}, {"kind": "Group", "name": "team"}]
    everything = {"clusterRoleSelectors": [{"matchLabels": WEB}]}
    of_pod = {"boundObjectRef": {"apiVersion": "v1", "kind": "Pod", "name": "web"}}
    setup = [
        *(role("roles", "create", "patch"), binding("roles", "roles"), role("all", "create", aggregationRule=everything)),
        as_user("dev", role("own", "create"), binding("own", "own")),
        create(SERVICE_ACCOUNTS, "bot"),
        create(BINDINGS, "others", roleRef={"kind": "ClusterRole", "name": "own"}, subjects=subjects),
        as_user(account, role("of-bot", "create")),
        pod("web"),
        token("default", spec=of_pod),
    ]
    escalations = [
        *(role("more", "delete"), role("sum", "create", aggregationRule=everything), binding("admin", "cluster-admin")),
        *(patch(CLUSTER_ROLES, "own", aggregationRule=everything), patch(CLUSTER_ROLES, "all", aggregationRule=None)),
        *(patch(CLUSTER_ROLES, "cluster-admin", metadata={"labels": WEB}), delete(CLUSTER_ROLES, "own"), token("bot")),
    ]
    foreign = token("bot", spec=of_pod), token("bot", metadata={"uid": "other"})
    similar = f"{account}-2", account[:-1], account.replace("default", "other"), "bot", "team", "dev-2", "de", "Dev"
    unbound = [as_user(user, role("unbound", "create")) for user in similar]
    return _make_script(setup, forbidden(as_user("dev", *escalations), *foreign, *unbound))._replace(access=Access("RBAC"))


def policies() -> Script:
    """Policies deny bindings, evictions and deletions, or fail. Budgets forbid evictions, and dry runs try each kind of write."""

    def policy(kind: str, name: str, operation: str, resource: str, binding: Object, **spec: Any) -> Send:
        rule = {
            "apiGroups": [""],
            "apiVersions": ["v1"],
            "operations": [operation],
            "resources": [resource],
            "resourceNames": [name],
        }
        return together(
            create(
                Resource(ADMISSION, f"{kind}admissionpolicies"), name, spec={"matchConstraints": {"resourceRules": [rule]}} | spec
            ),
            create(Resource(ADMISSION, f"{kind}admissionpolicybindings"), name, spec={"policyName": name} | binding),
        )

    def deny(name: str, operation: str, resource: str, expression: str = "false") -> Send:
        return policy(
            "validating", name, operation, resource, {"validationActions": ["Deny"]}, validations=[{"expression": expression}]
        )

    def create_pod_with_budgets(name: str, ready: str, *statuses: Object) -> Send:
        budgets = [
            together(
                create(
                    POD_DISRUPTION_BUDGETS,
                    f"{name}-{number}",
                    spec={"selector": {"matchLabels": {"app": name}}, "minAvailable": 2},
                ),
                patch(POD_DISRUPTION_BUDGETS, f"{name}-{number}", status={"observedGeneration": 1, "desiredHealthy": 2} | status),
            )
            for number, status in enumerate(statuses)
        ]
        return together(pod(name, {"app": name}, nodeName="a"), report(name, ready), *budgets)

    broken = [
        {"patchType": "JSONPatch", "jsonPatch": {"expression": '[JSONPatch{op: "add", path: "/data", value: object.absent}]'}}
    ]
    spare = {"currentHealthy": 3, "disruptionsAllowed": 1}
    checked = {"type": "LoadBalancer", "externalTrafficPolicy": "Local", "ports": [{"port": 80}], "healthCheckNodePort": 30001}
    setup = [
        *(*map(pod, ("unbound", "unevicted", "undeleted", "free")), create(SERVICES, "first", spec=checked)),
        create_pod_with_budgets("twice", "True", spare, spare),
        create_pod_with_budgets("ailing", "False", {"currentHealthy": 1}),
        create_pod_with_budgets("spare", "True", spare),
        deny("unbound", "CREATE", "pods/binding"),
        deny("unevicted", "CREATE", "pods/eviction"),
        deny("undeleted", "DELETE", "pods"),
        deny("unknown", "CREATE", "configmaps", "object.absent == 1"),
        policy("mutating", "unmutated", "CREATE", "configmaps", {}, mutations=broken, reinvocationPolicy="Never"),
    ]
    refused = [
        bind("unbound", "a"),
        evict("unevicted"),
        delete(PODS, "undeleted"),
        create(CONFIG_MAPS, "unknown"),
        create(CONFIG_MAPS, "unmutated"),
        evict("twice"),
        evict("ailing"),
        evict("free", preconditions={"resourceVersion": "1"}),
        create(SERVICES, "second", spec=checked),
    ]
    service = {"metadata": {"name": "dry"}, "spec": {"type": "NodePort", "ports": [{"port": 80}]}}
    dry = bind("free", "a", "?dryRun=All"), evict("spare", dryRun=["All"]), send("POST", SERVICES, "", service, "?dryRun=All")
    return _make_script(setup, forbidden(*refused, *dry))


SCRIPTS = limits, full_quotas, privileges, policies
