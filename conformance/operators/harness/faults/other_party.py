"""Sends the requests of the *other party*: a person or a program that changes objects besides the user and the operator.

play.py decides when. children.py and control_plane/steps.py make the edits.
"""

from collections.abc import Awaitable, Callable
from itertools import cycle, islice

from kubeproof.conformance.operators.harness.control_plane.cluster import Cluster
from kubeproof.conformance.operators.harness.control_plane.server import Origin
from kubeproof.conformance.operators.harness.control_plane.steps import touch
from kubeproof.conformance.operators.harness.faults.children import generate_edits, list_changed_fields, list_children
from kubeproof.conformance.operators.harness.inputs import Fault
from kubeproof.conformance.operators.harness.record import OPERATOR, OTHER_PARTY, USER
from kubeproof.conformance.operators.harness.timeline.log import Log
from kubeproof.conformance.operators.harness.timing.lock_step import LockStep
from kubeproof.conformance.serve.manifests import path_of
from kubeproof.impl.apiserver.messages import Request
from kubeproof.impl.apiserver.strategy import Object

RESYNCS = 12
TOUCHES_PER_RESYNC = 6
RESYNCS_WITH_WRITES = 4
"""`resync` has so many rounds of at least so many touches, unless the operator writes in these many rounds.

A map of Go with two keys keeps its order seven times in eight.
"""
EDITOR = {"content-type": "application/json-patch+json", "user-agent": "kubectl-edit"}


class OtherParty:
    """The other party of one test."""

    def __init__(self, cluster: Cluster, lock_step: LockStep, log: Log) -> None:
        self._cluster = cluster
        self._lock_step = lock_step
        self._log = log

    async def touch(self, value: Object) -> None:
        """Give an object a new resourceVersion."""
        await self._send(touch(value, self._cluster))

    async def disturb_child(self, fault: Fault) -> bool:
        """Delete or edit an object that the operator has created, and return whether the API server has allowed that."""
        cluster = self._cluster
        child = list_children(cluster.writes).get(fault.resource)
        if not (child and (path := path_of(child, cluster.read))):
            return False
        if fault.kind == "delete-child":
            requests = [Request("DELETE", path, {"propagationPolicy": "Background"})]
        else:
            own = [write for write in cluster.writes if (write.actor, write.key.resource) == (OPERATOR, fault.resource)]
            maintained = {field for write in own for field in list_changed_fields(write)}
            requests = [Request("PATCH", path, {}, EDITOR, patch) for patch in generate_edits(child, maintained)]
        cluster.start_step(cluster.step)  # The event has a horizon of its own.
        position = len(cluster.writes)
        for request in requests:
            await self._send(request)
            if any(write.actor == OTHER_PARTY for write in cluster.writes[position:]):
                return True
        return False

    async def resync(self, run_until_rest: Callable[[], Awaitable[object]]) -> None:
        """Start reconciles that have nothing to do, by touching one object of each kind that the plan or the operator writes."""
        cluster = self._cluster
        written = [write.key for write in cluster.writes if write.step and write.actor in (USER, OPERATOR)]
        keys = {key.resource: key for key in written if key in cluster.objects}
        rounds_with_writes = 0
        for _ in range(RESYNCS):
            before = self._log.count_operator_writes()
            for key in islice(cycle(keys.values()), max(len(keys), TOUCHES_PER_RESYNC)):
                if value := cluster.objects.get(key):
                    await self._send(touch(value, cluster, f"resync-{cluster.revision}"))
                    await self._lock_step.work()
            self._lock_step.silence.in_step_s = 0
            await run_until_rest()
            if self._log.count_operator_writes() > before:
                rounds_with_writes += 1
            if rounds_with_writes == RESYNCS_WITH_WRITES:
                return

    async def _send(self, request: Request) -> None:
        await self._lock_step.send_request(request, Origin(OTHER_PARTY, request.method.lower()))
