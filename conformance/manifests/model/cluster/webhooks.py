"""Determines which requests for a workload an admission webhook with `failurePolicy: Fail` intercepts.

While the Service of such a webhook has no endpoint, the API server rejects these requests. That can deadlock a drain or a
rollout, above all if the webhook intercepts its own pods. `dependencies` uses the result to tie workloads to the webhook's
pods.

Rules, selectors and match conditions are not evaluated here. Instead, each webhook is registered in the reference API server as
unreachable, and each `Operation` is sent as a dry run to find out whether it fails.
"""

import re
from collections.abc import Sequence
from functools import cached_property
from typing import NamedTuple

from kubeproof.conformance.manifests.model.cluster.api import RESOURCES, Api, strip_server_fields
from kubeproof.conformance.manifests.model.cluster.workloads import ROLLING, Workload
from kubeproof.conformance.run.limits import Limits
from kubeproof.conformance.systems.kubernetes.inputs.decoding.decoding import WEBHOOKS
from kubeproof.conformance.systems.kubernetes.objects.references import Json, Ref, make_ref
from kubeproof.impl.apiserver.messages import Request
from kubeproof.impl.apiserver.webhook_calls import Webhooks as Calls
from kubeproof.impl.client.requests import PODS, create, delete_by_name, merge
from kubeproof.impl.client.view import key_of
from kubeproof.impl.release import Release

UNKNOWABLE = re.compile(r"\bauthorizer\b|\bdryRun\b")
"""A match condition with one of these words cannot be evaluated here, and is taken as true."""
CONTROLLERS = {
    "Deployment": "replicaset-controller",
    "ReplicaSet": "replicaset-controller",
    "StatefulSet": "statefulset-controller",
    "DaemonSet": "daemon-set-controller",
    "Job": "job-controller",
}
NODE = "any"
ACCOUNT = "system:serviceaccount:kube-system:"


class Operation(NamedTuple):
    """A kind of request that the search sends for a workload. `resource` is empty for the workload itself."""

    verb: str
    resource: str
    words: str


CREATE_POD = Operation("CREATE", "pods", "the creation of a pod")
DELETE_POD = Operation("DELETE", "pods", "the deletion of a pod")
EVICT_POD = Operation("CREATE", "pods/eviction", "the eviction of a pod")
BIND_POD = Operation("CREATE", "pods/binding", "the binding of a pod")
REPORT_POD = Operation("UPDATE", "pods/status", "the status of a pod")
CREATE_SET = Operation("CREATE", "replicasets", "the creation of a ReplicaSet")
UPDATE_SET = Operation("UPDATE", "replicasets", "the update of a ReplicaSet")
APPLY = Operation("UPDATE", "", "the new version")


class Webhook(NamedTuple):
    """A webhook with `failurePolicy: Fail`, and the configuration that has it."""

    configuration: Ref
    name: str
    service: Ref | None
    """None if it is called at a URL."""


def find_fail_closed(objects: Sequence[Json]) -> dict[Webhook, Json]:
    """Return the webhooks among some objects that fail closed, with their definitions."""
    definitions: dict[Webhook, Json] = {}
    for configuration in objects:
        if configuration["kind"] not in WEBHOOKS:
            continue
        for definition in configuration.get("webhooks") or ():
            if definition.get("failurePolicy", "Fail") == "Fail":
                service = definition["clientConfig"].get("service")
                ref = Ref("Service", service["namespace"], service["name"]) if service else None
                definitions[Webhook(make_ref(configuration), definition["name"], ref)] = definition
    return definitions


class Webhooks:
    """The webhooks of an input that fail closed."""

    def __init__(self, objects: Sequence[Json], limits: Limits | None, release: Release, minor: int | None) -> None:
        self._release = release
        self._minor = minor
        self._objects = objects
        self._limits = limits
        self.definitions = find_fail_closed(objects)

    def find_intercepted(self, webhook: Webhook, workload: Workload, pod: Json) -> set[Operation]:
        """Return the requests for a workload and one of its pods that a webhook intercepts."""
        value = workload.versions[-1]
        rules = self.definitions[webhook].get("rules") or ()
        operations = [
            possible for possible in _list_operations(value) if any(_may_match(rule, possible, value) for rule in rules)
        ]
        if not operations:
            return set()
        api = self._api
        subjects = _build_targets(value, pod)
        api.admit(workload.ref.namespace, subjects[0])  # This creates its namespace and its account.
        # The webhook is created last and deleted first, so that it does not intercept the setup and the cleanup.
        present = [*subjects, self._build_configuration(webhook)]
        for subject in present:
            api.handle(create(RESOURCES[subject["kind"]].path(key_of(subject).namespace), subject))
        intercepted = set()
        for operation in operations:
            request = _build_request(operation, value, subjects, pod["spec"])
            response = api.handle(request, is_dry_run=True, webhooks=Calls.UNREACHABLE)
            if f'failed calling webhook "{webhook.name}"' in response.body.get("message", ""):
                intercepted.add(operation)
        for subject in reversed(present):
            api.handle(delete_by_name(_get_path(subject), gracePeriodSeconds=0, propagationPolicy="Background"))
        return intercepted

    @cached_property
    def _api(self) -> Api:
        objects = [value for value in self._objects if value["kind"] != "ResourceQuota"]
        return Api(objects, self._limits, self._release, self._minor)

    def _build_configuration(self, webhook: Webhook) -> Json:
        definition = self.definitions[webhook]
        conditions = [
            condition for condition in definition.get("matchConditions") or () if not UNKNOWABLE.search(condition["expression"])
        ]
        return {
            "apiVersion": "admissionregistration.k8s.io/v1",
            "kind": webhook.configuration.kind,
            "metadata": {"name": webhook.configuration.name},
            "webhooks": [definition | {"matchConditions": conditions}],
        }


def _list_operations(workload: Json) -> list[Operation]:
    operations = [CREATE_POD, DELETE_POD, EVICT_POD, BIND_POD, REPORT_POD]
    if workload["kind"] in ROLLING:
        operations.append(APPLY)
    if workload["kind"] == "Deployment":
        operations += [CREATE_SET, UPDATE_SET]
    return operations


def _may_match(rule: Json, operation: Operation, workload: Json) -> bool:
    """Return False for a rule that is about other requests. Most are, and that saves calling the server."""
    resource = (operation.resource or RESOURCES[workload["kind"]].plural).partition("/")[0]
    return any(pattern.partition("/")[0] in ("*", resource) for pattern in rule.get("resources") or ())


def _build_targets(workload: Json, pod: Json) -> list[Json]:
    """Return the objects that requests change: the pod, the workload unless it is a pod or a Job, and its ReplicaSet."""
    namespace, name = key_of(workload)
    metadata = pod["metadata"] | {"namespace": namespace, "name": f"{name}-1"}
    subjects = [
        strip_server_fields({"apiVersion": "v1", "kind": "Pod", "metadata": metadata, "spec": pod["spec"] | {"nodeName": NODE}})
    ]
    if workload["kind"] in ROLLING:
        subjects.append(strip_server_fields(workload))
    if workload["kind"] == "Deployment":
        spec = {field: workload["spec"][field] for field in ("replicas", "selector", "template")}
        subjects.append(subjects[0] | {"apiVersion": "apps/v1", "kind": "ReplicaSet", "spec": spec})
    return subjects


def _build_request(operation: Operation, workload: Json, subjects: Sequence[Json], spec: Json) -> Request:
    """Return a request in the name of its sender, since match conditions often exempt components. `spec` is that of a new pod."""
    pod = subjects[0]
    last = subjects[-1]
    namespace, name = key_of(pod)
    renamed = {"metadata": pod["metadata"] | {"name": f"{workload['metadata']['name']}-0"}}
    change = {"metadata": {"annotations": {"kubeproof.io/changed": "true"}}}
    eviction = {"apiVersion": "policy/v1", "kind": "Eviction", "metadata": {"name": name}}
    binding = {"apiVersion": "v1", "kind": "Binding", "metadata": {"name": name}, "target": {"kind": "Node", "name": NODE}}
    controller = ACCOUNT + CONTROLLERS[workload["kind"]] if workload["kind"] in CONTROLLERS else ""
    request, user = {
        CREATE_POD: (create(PODS.path(namespace), pod | renamed | {"spec": spec}), controller),
        DELETE_POD: (delete_by_name(_get_path(pod)), controller),
        EVICT_POD: (create(f"{_get_path(pod)}/eviction", eviction), ""),
        BIND_POD: (create(f"{_get_path(pod)}/binding", binding), "system:kube-scheduler"),
        REPORT_POD: (merge(f"{_get_path(pod)}/status", {"status": {"phase": "Running"}}), f"system:node:{NODE}"),
        CREATE_SET: (create(RESOURCES["ReplicaSet"].path(namespace), last | renamed), f"{ACCOUNT}deployment-controller"),
        UPDATE_SET: (merge(_get_path(last), change), f"{ACCOUNT}deployment-controller"),
        APPLY: (merge(_get_path(workload), change), ""),
    }[operation]
    headers = dict(request.headers)
    if user:
        headers["impersonate-user"] = user
    if operation == REPORT_POD:
        headers["impersonate-group"] = "system:nodes"
    return request._replace(headers=headers)


def _get_path(value: Json) -> str:
    return RESOURCES[value["kind"]].path(*key_of(value))
