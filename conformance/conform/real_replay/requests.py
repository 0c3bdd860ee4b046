"""Matches real API requests and objects with those of a model's counterexample, for `kubeproof replay --real`.

The two are never equal: real objects have other UIDs and generated names, and many fields that the model omits. `find_target`
parses a request into its verb and object. `summarize` projects an object onto the fields that the model knows, and a write that
changes none of them is mere *bookkeeping*. `Names` translates names and UIDs in both directions.
"""

import re
from typing import Any, NamedTuple

from kubeproof.conformance.systems.kubernetes.failover_model.setup.fidelity import Fidelity
from kubeproof.conformance.systems.kubernetes.failover_model.states.items import normalize_stored
from kubeproof.conformance.systems.kubernetes.objects import fields
from kubeproof.impl.client import requests
from kubeproof.impl.client.requests import Object, Resource

RESOURCES = {
    "Node": requests.NODES,
    "PersistentVolume": requests.PERSISTENT_VOLUMES,
    "PersistentVolumeClaim": requests.PERSISTENT_VOLUME_CLAIMS,
    "Pod": requests.PODS,
    "ReplicaSet": requests.REPLICA_SETS,
    "Deployment": requests.DEPLOYMENTS,
    "StatefulSet": requests.STATEFUL_SETS,
    "DaemonSet": requests.DAEMON_SETS,
    "ControllerRevision": requests.CONTROLLER_REVISIONS,
    "Job": requests.JOBS,
    "CronJob": requests.CRON_JOBS,
    "PodDisruptionBudget": requests.POD_DISRUPTION_BUDGETS,
    "ResourceQuota": requests.RESOURCE_QUOTAS,
}
"""The kinds that a Run may have. None of them makes the API server call another host."""
COMPUTED_NAMES = (requests.REPLICA_SETS, requests.CONTROLLER_REVISIONS, requests.JOBS)
"""Controllers name these after a hash or a time, which need not be that of the Run."""
CREATE = "create"
UPDATE = "update"
DELETE = "delete"
_VERBS = {"POST": CREATE, "PUT": UPDATE, "PATCH": UPDATE, "DELETE": DELETE}
_NAME = r"[a-z0-9][a-z0-9.-]*"
_PATH = re.compile(
    rf"(?P<version>/api/v1|/apis/{_NAME}/\w+)(/namespaces/(?P<namespace>{_NAME}))?/(?P<plural>[a-z]+)"
    rf"(/(?P<name>{_NAME})(/(?P<subresource>status|binding|eviction))?)?(\?[\w=&%.-]*)?"
)


class Target(NamedTuple):
    """What a write does to which object. A creation has no `name` in its path."""

    verb: str
    resource: Resource
    namespace: str
    name: str
    subresource: str

    @property
    def path(self) -> str:
        """The path of the object itself."""
        return self.resource.path(self.namespace, self.name)

    def __str__(self) -> str:
        return " ".join(filter(None, (self.verb, "/".join(filter(None, (self.resource.plural, self.name, self.subresource))))))


def find_target(method: str, path: str) -> Target | None:
    """Return the target of a write to one of the RESOURCES, or None for any other request."""
    parts = _PATH.fullmatch(path)
    if parts is None or method not in _VERBS:
        return None
    resource = Resource(parts["version"], parts["plural"])
    if resource not in RESOURCES.values():
        return None
    return Target(_VERBS[method], resource, parts["namespace"] or "", parts["name"] or "", parts["subresource"] or "")


def get_path(value: Object) -> str:
    """Return the path of an object."""
    return RESOURCES[value["kind"]].path(fields.namespace(value), fields.name(value))


def summarize(value: Object | None, *, with_status: bool) -> Object | None:
    """Return the fields of an object on which the components of a Run act."""
    if value is None:
        return None
    spec = value.get("spec") or {}
    summary = {
        "owners": sorted(owner["uid"] for owner in fields.owners(value)),
        "finalizers": sorted(fields.finalizers(value)),
        "is_deleted": fields.is_deleted(value),
        "size": spec.get("replicas", spec.get("parallelism")),
        "node": spec.get("nodeName"),
        "images": [
            container["image"] for container in fields.at(spec, "template", "spec", "containers") or spec.get("containers", ())
        ],
        "taints": sorted(f"{taint['key']}:{taint['effect']}" for taint in spec.get("taints") or ()),
    }
    if with_status:
        # Real times are not those of the Run.
        status = normalize_stored(value, "pod", Fidelity()).value.get("status") or {}
        summary["status"] = status | {"lastScheduleTime": None, "disruptedPods": sorted(status.get("disruptedPods", ()))}
    return summary


def is_step(before: Object | None, after: Object | None) -> bool:
    """Whether a change of an object would be a step in a Run. Any other change is bookkeeping."""
    return summarize(before, with_status=True) != summarize(after, with_status=True)


class Names:
    """The real name and uid of each object of a Run, as far as it has been created."""

    def __init__(self) -> None:
        self._real: dict[str, str] = {}
        self._modelled: dict[str, str] = {}

    def learn(self, modelled: Object, real: Object) -> None:
        """Note that two objects correspond."""
        for read in (fields.name, fields.uid):
            self._real[read(modelled)] = read(real)
            self._modelled[read(real)] = read(modelled)

    def knows(self, name: str) -> bool:
        """Whether the object with this name in the Run has been created."""
        return name in self._real

    def to_real(self, value: Any) -> Any:
        """Return a JSON value of the Run with the real names and uids."""
        return _translate(value, self._real)

    def to_run(self, value: Any) -> Any:
        """Return a real JSON value with the names and uids of the Run."""
        return _translate(value, self._modelled)


def _translate(value: Any, names: dict[str, str]) -> Any:
    if isinstance(value, dict):
        return {names.get(field, field): _translate(child, names) for field, child in value.items()}
    if isinstance(value, list):
        return [_translate(child, names) for child in value]
    return names.get(value, value) if isinstance(value, str) else value
