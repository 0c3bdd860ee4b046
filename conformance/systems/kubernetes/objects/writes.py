"""`Write`, the record of one change to one API object: who made it, and the object before and after.

Scripts, simulations, audit logs and tests of real components all convert what happens into writes, so that each rule has to be
written only once. `identify_actor` derives the writer's name, such as "replicaset-controller", from the user agent and user of a
request.
"""

import json
from collections.abc import Sequence
from typing import Any, NamedTuple

from kubeproof.conformance.systems.kubernetes.objects.fields import Object, is_deleted, node_of
from kubeproof.impl.apiserver.messages import Request, Response

CREATES, BINDS, UPDATES, DELETES, REMOVES = "creates", "binds", "updates", "deletes", "removes"
"""The kinds of change. DELETES sets the deletion timestamp, or removes the object immediately. REMOVES removes an object that
was already terminating.
"""
SCHEDULER = "kube-scheduler"
KUBELET = "kubelet"
CONTROLLER_MANAGER = "kube-controller-manager"
CLOUD_MANAGER = "cloud-controller-manager"
MANAGERS = (CONTROLLER_MANAGER, CLOUD_MANAGER)
WORKLOADS = {
    "replicaset-controller": "replicasets",
    "replication-controller": "replicationcontrollers",
    "deployment-controller": "deployments",
    "statefulset-controller": "statefulsets",
    "daemon-set-controller": "daemonsets",
    "job-controller": "jobs",
    "cronjob-controller": "cronjobs",
}
"""The controllers of workloads, and the kind that each reconciles."""
CONTROLLER_ACCOUNTS = "system:serviceaccount:kube-system:"
"""With --use-service-account-credentials each controller writes as such a user, and the Lease is written by another."""
NO_REQUEST = Request("", "")


class Write(NamedTuple):
    """The change of an object. `old` is None if the object is new, and `new` is None if it is removed.

    `kind` is the plural. `actor` is as `identify_actor` names it, or "" if it is not known. `time` is in seconds since 1970.
    A write that is not `acknowledged` has taken effect, although its sender got an error or no response.
    """

    actor: str
    kind: str
    old: Object | None
    new: Object | None
    request: Request = NO_REQUEST
    revision: int = 0
    time: float = 0.0
    is_acknowledged: bool = True
    process: str = ""
    """The candidate of a leader election that has sent it, if that is known."""

    def is_of_other_leader(self, other: Write) -> bool:
        """Whether two writes are of the same controller, and certainly of different processes."""
        return self.actor == other.actor and bool(self.process and other.process) and self.process != other.process

    @property
    def value(self) -> Object:
        """The new object, or the old one if the write removes it."""
        value = self.new or self.old
        assert value is not None
        return value

    @property
    def change(self) -> str:
        """One of CREATES, BINDS, UPDATES, DELETES and REMOVES."""
        old = self.old
        new = self.new
        if old is None:
            return CREATES
        if new is None:
            return REMOVES if is_deleted(old) else DELETES
        if is_deleted(new) and not is_deleted(old):
            return DELETES
        return BINDS if self.kind == "pods" and not node_of(old) and node_of(new) else UPDATES

    @property
    def creates(self) -> bool:
        """Whether the object is new."""
        return self.old is None

    @property
    def deletes(self) -> bool:
        """Whether the deletion of the object starts."""
        return not is_deleted(self.old) and is_deleted(self.new)

    @property
    def body(self) -> Any:
        """The body of the request."""
        return json.loads(self.request.body or "{}")


class Served(NamedTuple):
    """A write request with the response that its sender got. It has caused so many `changes`, each of which is a Write."""

    actor: str
    process: str
    request: Request
    response: Response
    time: float
    changes: int
    step: int = 0
    """The step of the test's plan."""
    undelivered: Sequence[int] = ()
    """For each stalled watch of the sender, the revision of the first event that it lacks."""
    position: int = 0
    """The number of writes that the test has recorded, including those of this request."""


def identify_actor(user_agent: str, user: str = "") -> str:
    """Return the controller that sends a request, or else its component or its user. All kubelets are "kubelet"."""
    product, _, suffix = user_agent.partition("/")
    if user.startswith(CONTROLLER_ACCOUNTS):
        return user.removeprefix(CONTROLLER_ACCOUNTS)
    if product == KUBELET or user.startswith("system:node:"):
        return KUBELET
    if product == SCHEDULER or user == f"system:{SCHEDULER}":
        return SCHEDULER
    if product in MANAGERS or user == f"system:{CONTROLLER_MANAGER}":
        # client-go appends the name of the controller, or of its service account (rest.AddUserAgent).
        return suffix.rpartition("/")[2].rpartition(":")[2] or product
    return f"user {user}" if user else product
