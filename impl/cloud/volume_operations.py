"""The operations of the attach-detach controller (pkg/volume: csi/csi_attacher.go, util/nestedpendingoperations).

An operation creates or deletes a VolumeAttachment, and then polls the cache for the driver's result. A disk for one node has one
operation at a time, and a shared disk has one for each node. After a failure, the same sort of operation must back off.
"""

from collections.abc import Iterable
from enum import StrEnum
from typing import NamedTuple

from kubeproof.impl.client.controller import Work
from kubeproof.impl.client.requests import NODES, create, delete_by_name, get
from kubeproof.impl.client.view import Key, View
from kubeproof.impl.cloud.attached_volumes import Actual, is_attached
from kubeproof.impl.cloud.desired_volumes import is_attachable
from kubeproof.impl.cloud.volumes import ATTACHMENTS, Placement, Volume

TIMEOUT_S = 120.0
"""For so long does an operation wait for the driver."""
FIRST_POLL_S, POLL_GROWTH = 0.525, 1.05
"""The first interval is half a second, plus the mean of its jitter."""
FIRST_BACKOFF_S, BACKOFF_MAX_S = 0.5, 122.0


class Verb(StrEnum):
    """The sorts of operations."""

    ATTACH = "attach"
    DETACH = "detach"


class Wait(NamedTuple):
    """An operation has sent its request, and waits for the driver."""

    verb: Verb
    placement: Placement
    volume: Volume | None
    deadline: float
    interval_s: float = FIRST_POLL_S


class Operation(NamedTuple):
    """An operation that waits until its next poll is `due`, or one that has failed and backs off until then."""

    verb: Verb
    """The sort that backs off. One that starts after the backoff of the other sort inherits this, as it does upstream."""
    due: float
    backoff_s: float = 0
    wait: Wait | None = None


def find_scope(placement: Placement, volume: Volume | None) -> Placement:
    """Return what an operation locks. The node "" stands for all nodes, and an unknown volume counts as a shared one."""
    return placement if volume is None or volume.is_shared else Placement(placement.disk, "")


class Operations:
    """The operations during a step, by their scopes. Their results go into the actual state of the world."""

    def __init__(self, view: View, actual: Actual, operations: Iterable[tuple[Placement, Operation]], now: float) -> None:
        self.by_scope = dict(operations)
        self._view = view
        self._actual = actual
        self._now = now

    def is_pending(self, scope: Placement) -> bool:
        """Whether an operation within a scope waits for the driver."""
        return any(self.by_scope[other].wait for other in self._list_overlapping(scope))

    def may_start(self, verb: Verb, scope: Placement) -> bool:
        """Whether no operation is pending, and this sort does not back off (IsOperationSafeToRetry)."""
        if self.is_pending(scope):
            return False
        failed = next((self.by_scope[other] for other in self._list_overlapping(scope)), None)
        return failed is None or failed.verb is not verb or self._now >= failed.due

    def attach(self, placement: Placement, volume: Volume) -> Work:
        """Start to attach a disk."""
        scope = self._start(Verb.ATTACH, placement, volume)
        if not is_attachable(self._view, volume):
            self._back_off(scope)
        elif self._view.get(ATTACHMENTS, Key("", placement.attachment_name)) is None:
            spec = {"attacher": volume.driver, "nodeName": placement.node, "source": {"persistentVolumeName": volume.name}}
            response = yield create(ATTACHMENTS.path(""), {"metadata": {"name": placement.attachment_name}, "spec": spec})
            if response.code >= 400 and response.code != 409:
                self._fail(scope)

    def detach(self, placement: Placement, volume: Volume | None, *, is_forced: bool) -> Work:
        """Start to detach a disk. Unless that is forced, the API server must confirm that the node does not use it."""
        scope = self._start(Verb.DETACH, placement, volume)
        if not is_forced:
            response = yield get(NODES.path("", placement.node))
            is_unused = response.code < 400 and placement.disk not in (response.body["status"].get("volumesInUse") or ())
            if not is_unused and response.code != 404:
                self._fail(scope)
                return
        response = yield delete_by_name(ATTACHMENTS.path("", placement.attachment_name))
        if response.code == 404:
            self._succeed(scope)
        elif response.code >= 400:
            self._fail(scope)

    def poll(self) -> None:
        """Let each waiting operation whose time has come look at its VolumeAttachment."""
        for scope, operation in sorted(self.by_scope.items()):
            if operation.wait and self._now >= operation.due:
                self._poll(scope, operation.wait)

    def _poll(self, scope: Placement, wait: Wait) -> None:
        attachment = self._view.get(ATTACHMENTS, Key("", wait.placement.attachment_name))
        if attachment is None:
            has_succeeded = wait.verb is Verb.DETACH  # A new one may not have reached the cache.
            has_failed = False
        elif wait.verb is Verb.ATTACH:
            is_deleted = "deletionTimestamp" in attachment["metadata"]
            has_succeeded = is_attached(attachment) and not is_deleted
            has_failed = is_deleted or "attachError" in attachment["status"]
        else:
            has_succeeded = False
            has_failed = "detachError" in attachment["status"]

        if has_succeeded:
            self._succeed(scope)
        elif has_failed or self._now >= wait.deadline:
            self._fail(scope)
        else:
            wait = wait._replace(interval_s=wait.interval_s * POLL_GROWTH)
            self.by_scope[scope] = self.by_scope[scope]._replace(due=min(self._now + wait.interval_s, wait.deadline), wait=wait)

    def _list_overlapping(self, scope: Placement) -> list[Placement]:
        """Return the scopes of the operations that share a node with this scope, itself first."""
        overlapping = [other for other in self.by_scope if other.disk == scope.disk and len({other.node, scope.node} - {""}) < 2]
        return sorted(overlapping, key=lambda other: (other != scope, other))

    def _start(self, verb: Verb, placement: Placement, volume: Volume | None) -> Placement:
        scope = find_scope(placement, volume)
        operation = Operation(verb, self._now)
        if overlapping := self._list_overlapping(scope):
            failed = self.by_scope.pop(overlapping[0])
            if self._now >= failed.due:
                operation = failed
        wait = Wait(verb, placement, volume, self._now + TIMEOUT_S)
        self.by_scope[scope] = operation._replace(due=self._now + wait.interval_s, wait=wait)
        return scope

    def _succeed(self, scope: Placement) -> None:
        wait = self._get_wait(scope)
        if wait.verb is Verb.DETACH:
            self._actual.mark_detached(wait.placement)
        elif wait.volume and is_attachable(self._view, wait.volume):
            self._actual.mark_attached(wait.placement, wait.volume)
        else:  # The driver has stopped attaching meanwhile, so upstream cannot name the disk, and forgets it (AddVolumeNode).
            self._back_off(scope)
            return
        del self.by_scope[scope]

    def _fail(self, scope: Placement) -> None:
        wait = self._get_wait(scope)
        self._actual.mark_uncertain(wait.placement, wait.volume)
        self._back_off(scope)

    def _back_off(self, scope: Placement) -> None:
        operation = self.by_scope[scope]
        backoff_s = min(2 * operation.backoff_s or FIRST_BACKOFF_S, BACKOFF_MAX_S)
        self.by_scope[scope] = Operation(operation.verb, self._now + backoff_s, backoff_s)

    def _get_wait(self, scope: Placement) -> Wait:
        wait = self.by_scope[scope].wait
        assert wait is not None
        return wait
