"""What users can do in the failover model: delete or evict a pod, and update, scale or delete a workload.

Each function returns an `Operation`: the API request, and the budget that limits how often it can happen. `setup/workloads.py`
chooses the operations that apply to a workload, and `steps` interleaves them with the controllers' syncs.
"""

from functools import cache
from typing import NamedTuple

from kubeproof.conformance.systems.kubernetes.failover_model.reference_calls.server import EVICTION_PATH, intern_request
from kubeproof.conformance.systems.kubernetes.failover_model.states.items import Item
from kubeproof.conformance.systems.kubernetes.model.objects import DEFAULT
from kubeproof.conformance.systems.kubernetes.model.users import send
from kubeproof.impl.client.requests import PODS, Object

DELETIONS, SCALINGS, UPDATES = "deletions", "scalings", "updates"
"""Budgets. That of updates has no limit, as a workload allows only one."""
SCALE = "scale"
EVICT = "evict pod"


class Operation(NamedTuple):
    """A request of a user, with the name of its move and the budget that it costs."""

    name: str
    costs: str
    request: Item


@cache
def delete_pod(name: str) -> Operation:
    """Return the deletion of a pod."""
    return Operation("delete pod", DELETIONS, _make_request("DELETE", PODS.path(DEFAULT, name)))


@cache
def evict_pod(name: str) -> Operation:
    """Return the eviction of a pod, as `kubectl drain` requests it."""
    eviction = {"apiVersion": "policy/v1", "kind": "Eviction", "metadata": {"name": name}}
    return Operation(EVICT, DELETIONS, _make_request("POST", PODS.path(DEFAULT, name) + EVICTION_PATH, eviction))


@cache
def delete_owner(path: str, policy: str) -> Operation:
    """Return the deletion of a workload with a propagation policy."""
    return Operation("delete owner", UPDATES, _make_request("DELETE", path, {"propagationPolicy": policy}))


def update(path: str, template: Object) -> Operation:
    """Return the change of a workload's template."""
    return Operation("update", UPDATES, _make_request("PATCH", path, {"spec": {"template": template}}))


@cache
def scale(path: str, field: str, size: int) -> Operation:
    """Return the change of a workload's size."""
    return Operation(SCALE, SCALINGS, _make_request("PATCH", path, {"spec": {field: size}}))


def _make_request(method: str, path: str, body: Object | None = None) -> Item:
    return intern_request(send(method, path, body).to_request())
