"""Edits that make one write of a controller or of the scheduler wrong, whatever its cache contained.

They follow from what Kubernetes documents, and use nothing of the checker. They assume fewer than `SURPLUS` pods in a workload,
no mutating webhook, and an administrator who deletes pods only while their owners exist.
"""

from collections.abc import Callable
from copy import deepcopy
from typing import Any, NamedTuple

Object = dict[str, Any]
Edit = Callable[[Object], None]

ACCOUNT = "system:serviceaccount:kube-system:"
SURPLUS = 7
FOREIGN_ADDRESS = "10.244.200.77"


class Mutant(NamedTuple):
    """A wrong `event`. `edit` adapts other copies of its object: those of one `version`, or of all if that is empty."""

    event: Object
    uid: str = ""
    version: str = ""
    edit: Edit = lambda _: None

    def adapt(self, value: Object) -> Object:
        """Return an object as it would be after the wrong write, so that no contradiction gives the write away."""
        metadata = value.get("metadata") or {}
        if metadata.get("uid") != self.uid or self.version not in ("", metadata.get("resourceVersion")):
            return value
        return _try_edit(self.edit, value) or value


def _try_edit(edit: Edit, value: Object) -> Object | None:
    edited = deepcopy(value)
    try:
        edit(edited)
    except LookupError, TypeError:  # The object lacks the field.
        return None
    return None if edited == value else edited


def _find_pod_spec(value: Object) -> Object:
    spec: Object = value.get("data", value)["spec"]
    return spec["template"]["spec"] if "template" in spec else spec


def _change_image(value: Object) -> None:
    _find_pod_spec(value)["containers"][0]["image"] = "example.com/other:1"


def _drop_probe(pod: Object) -> None:
    del pod["spec"]["containers"][0]["readinessProbe"]


def _drop_variable(pod: Object) -> None:
    del pod["spec"]["containers"][0]["env"][1]


def _lower_request(pod: Object) -> None:
    pod["spec"]["containers"][0]["resources"]["requests"]["cpu"] = "7m"


def _drop_toleration(pod: Object) -> None:
    spec = pod["spec"]
    spec["tolerations"] = [each for each in spec["tolerations"] if each.get("key") != "node.kubernetes.io/disk-pressure"]


def _change_hostname(pod: Object) -> None:
    pod["spec"]["hostname"] += "1"


def _shrink_claim(claim: Object) -> None:
    claim["spec"]["resources"]["requests"]["storage"] = "3Mi"


def _change_address(value: Object) -> None:
    if "subsets" in value:
        value["subsets"][0]["addresses"][0]["ip"] = FOREIGN_ADDRESS
    else:
        value["endpoints"][0]["addresses"] = [FOREIGN_ADDRESS]


def _change_port(value: Object) -> None:
    value.get("subsets", [value])[0]["ports"][0]["port"] = 4711


def _inflate(part: str, *fields: str) -> Edit:
    def edit(value: Object) -> None:
        for field in fields:
            value[part][field] = value[part].get(field, 0) + SURPLUS

    return edit


EDITS: dict[str, tuple[str, str, Edit]] = {
    "image of a ReplicaSet's pod": ("replicaset", "create pods", _change_image),
    "probe of a ReplicaSet's pod": ("replicaset", "create pods", _drop_probe),
    "request of a ReplicaSet's pod": ("replicaset", "create pods", _lower_request),
    "image of a StatefulSet's pod": ("statefulset", "create pods", _change_image),
    "hostname of a StatefulSet's pod": ("statefulset", "create pods", _change_hostname),
    "variable of a DaemonSet's pod": ("daemon-set", "create pods", _drop_variable),
    "toleration of a DaemonSet's pod": ("daemon-set", "create pods", _drop_toleration),
    "image of a Job's pod": ("job", "create pods", _change_image),
    "image of a Job": ("cronjob", "create jobs", _change_image),
    "image of a ReplicaSet": ("deployment", "create replicasets", _change_image),
    "image of a ControllerRevision": ("statefulset", "create controllerrevisions", _change_image),
    "size of a claim": ("statefulset", "create persistentvolumeclaims", _shrink_claim),
    "replicas of a ReplicaSet": ("deployment", "update replicasets", _inflate("spec", "replicas")),
    "status of a ReplicaSet": ("replicaset", "update replicasets/status", _inflate("status", "replicas", "readyReplicas")),
    "status of a Deployment": ("deployment", "update deployments/status", _inflate("status", "replicas", "updatedReplicas")),
    "status of a StatefulSet": ("statefulset", "update statefulsets/status", _inflate("status", "observedGeneration")),
    "status of a DaemonSet": ("daemon-set", "update daemonsets/status", _inflate("status", "desiredNumberScheduled")),
    "status of a budget": ("disruption", "update poddisruptionbudgets/status", _inflate("status", "disruptionsAllowed")),
    "address of an EndpointSlice": ("endpointslice", "update endpointslices", _change_address),
    "port of an EndpointSlice": ("endpointslice", "update endpointslices", _change_port),
    "address of Endpoints": ("endpoint", "update endpoints", _change_address),
}
"""For each kind of mistake: the controller, its request, and the edit of both bodies."""
DELETERS = {"collection of an owned pod": "generic-garbage-collector", "eviction of a ready pod": "node-controller"}


def list_mutants(events: list[Object]) -> dict[str, dict[int, Mutant]]:
    """Return all possible mutants of a whole log, by kind and by the position of the event that they replace."""
    writes = {
        position: event
        for position, event in enumerate(events)
        if event["verb"] in ("create", "update", "delete") and "responseObject" in event and event["responseStatus"]["code"] < 300
    }
    clients = {event["user"]["username"]: event for event in events if "username" in event["user"]}
    created = [event["responseObject"] for event in writes.values() if _name_request(event) == "create pods"]
    daemons = {pod["metadata"]["uid"] for pod in created if _get_owner_kind(pod) == "DaemonSet"}
    nodes = [event["objectRef"]["name"] for event in writes.values() if _name_request(event) == "create nodes"]
    mutants: dict[str, dict[int, Mutant]] = {}
    for position, event in writes.items():
        user, request = event["user"]["username"], _name_request(event)
        found = {
            kind: _edit_bodies(event, edit)
            for kind, (controller, wanted, edit) in EDITS.items()
            if (user, request) == (f"{ACCOUNT}{controller}-controller", wanted)
        }
        if request == "create pods/binding":
            binding = event["requestObject"]
            found["binding to no node"] = _rebind(event, "node-77")
            if binding["metadata"]["uid"] in daemons:
                other = next(node for node in nodes if node != binding["target"]["name"])
                found["binding of a DaemonSet's pod"] = _rebind(event, other)
        if request == "delete pods" and not user.startswith("system:") and _is_needed(event["responseObject"]):
            found |= {
                kind: Mutant(event | {field: client[field] for field in ("user", "userAgent")})
                for kind, account in DELETERS.items()
                if (client := clients.get(ACCOUNT + account))
            }
        for kind, mutant in found.items():
            if mutant:
                mutants.setdefault(kind, {})[position] = mutant
    return mutants


def _name_request(event: Object) -> str:
    target = event["objectRef"]
    return f"{event['verb']} {target['resource']}/{target.get('subresource', '')}".removesuffix("/")


def _get_owner_kind(pod: Object) -> str:
    return next((owner["kind"] for owner in pod["metadata"].get("ownerReferences", ())), "")


def _is_needed(pod: Object) -> bool:
    conditions = {each["type"]: each["status"] for each in pod["status"].get("conditions", ())}
    return bool(_get_owner_kind(pod)) and conditions.get("Ready") == "True"


def _edit_bodies(event: Object, edit: Edit) -> Mutant | None:
    bodies = {name: _try_edit(edit, event[name]) for name in ("requestObject", "responseObject")}
    if not all(bodies.values()):
        return None
    metadata = event["responseObject"]["metadata"]
    return Mutant(event | bodies, metadata["uid"], "" if event["verb"] == "create" else metadata["resourceVersion"], edit)


def _rebind(event: Object, node: str) -> Mutant:
    def move(pod: Object) -> None:
        if "nodeName" in pod["spec"]:
            pod["spec"]["nodeName"] = node

    binding = event["requestObject"]
    edited = binding | {"target": binding["target"] | {"name": node}}
    return Mutant(event | {"requestObject": edited}, binding["metadata"]["uid"], "", move)
