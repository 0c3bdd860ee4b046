"""Records the operator's API requests under stable names, so that a fault can be injected just before any of them.

points.py does this for writes that take effect. The faults `fail-read`, `next-step` and `touch` can also hit reads and writes
that change nothing, so this module names a request before it is served. faults/races.py derives tests from the requests of
fault-free runs, and during a test lock_step.py asks here whether a fault is due.
"""

from collections.abc import Sequence

from kubeproof.conformance.operators.harness.control_plane.cluster import Cluster
from kubeproof.conformance.operators.harness.control_plane.endpoint import Call
from kubeproof.conformance.operators.harness.inputs import ANY_NAME, AT_REQUESTS, Point, Step
from kubeproof.conformance.operators.harness.record import Key, RecordedRequest
from kubeproof.conformance.operators.harness.timing.points import PointCounter, Points, make_stable_name
from kubeproof.impl.apiserver.strategy import Object

CHANGING = ("update", "patch", "delete")
"""The verbs whose requests may have a precondition."""


class Requests:
    """Names and records the leader's requests.

    `recorded` has the requests about objects, also those that change nothing. Watches are omitted.
    """

    def __init__(self, cluster: Cluster, points: Points, steps: Sequence[Step]) -> None:
        self._cluster = cluster
        self._points = points
        self._steps = steps
        self._numbers = PointCounter()
        self.recorded: list[RecordedRequest] = []

    def add(self, call: Call) -> int | None:
        """Record a request, and return the index of the fault that precedes it."""
        attributes = call.attributes
        if not call.resource or attributes.verb == "watch":
            return None
        target = self._find_target(call)
        if target:
            self._points.kinds.setdefault(call.resource, target["kind"])
        name = ANY_NAME
        if attributes.name:
            name = make_stable_name(
                target["metadata"] if target else {"namespace": attributes.namespace, "name": attributes.name}
            )
        resource = "/".join(filter(None, (call.resource, attributes.subresource)))
        point = self._numbers.assign(Point(self._cluster.step, attributes.verb, resource, name, 0))
        is_in_webhook = self._cluster.handler.is_waiting
        self.recorded.append(RecordedRequest(point, bool(target), bool(self.find_touched(call)), is_in_webhook))
        # The step whose webhook is running has not been taken yet, so nothing can follow it.
        index = self._points.find(("fail-read",) if is_in_webhook else AT_REQUESTS, self._numbers.list_names(point))
        self._numbers.count(point)
        return index

    def find_touched(self, call: Call) -> Object | None:
        """Return the object that another party writes: the one that a request changes, or else that of the present step."""
        if call.attributes.verb in CHANGING and (target := self._find_target(call)):
            return target
        if not self._cluster.step:
            return None
        step_object = self._steps[self._cluster.step - 1].value
        metadata = step_object.get("metadata") or {}
        for key, value in self._cluster.objects.items():
            is_named = key.name == metadata.get("name") and key.namespace in ("", metadata.get("namespace") or "default")
            if is_named and value["kind"] == step_object["kind"]:
                return value
        return None

    def _find_target(self, call: Call) -> Object | None:
        attributes = call.attributes
        namespace = "" if call.resource == "namespaces" else attributes.namespace
        return self._cluster.objects.get(Key(call.resource, namespace, attributes.name))
