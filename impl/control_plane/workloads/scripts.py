"""Scripts that do not ask before they write. API servers have to reject what would do harm."""

from typing import Any

from kubeproof.impl.apiserver.messages import Request, Response
from kubeproof.impl.client.requests import POD_DISRUPTION_BUDGETS, PODS, SERVICES, Object, create, get, replace
from kubeproof.impl.control_plane.people import IS_THERE, OK_CODES, Operation, People
from kubeproof.impl.sim.streams import Stream

BUDGET = POD_DISRUPTION_BUDGETS.path("default", "budget")
ADDRESS = "10.96.0.80"


class Counter(People):
    """It counts in an annotation of an object that it shares with others, and replaces what it has read a while ago."""

    pause_s = 1, 3

    def __init__(self, stream: Stream, _nodes: int) -> None:
        super().__init__(stream)
        self._annotation = f"count-{stream.below(2**32):08x}"
        self._count = self._acknowledged = 0
        self._read: Object | None = None

    def act(self) -> Operation:
        """Read the object, or replace it without its version. That is rejected, so that it has to be read again."""
        old, self._read = self._read, None
        if old and self._has_counted((yield self._replaced(old, resourceVersion=None))):
            return
        found = yield get(BUDGET)
        if found.code == 404:
            spec = {"selector": {"matchLabels": {"app": "none"}}, "minAvailable": 0}
            yield create(POD_DISRUPTION_BUDGETS.path("default"), {"metadata": {"name": "budget"}, "spec": spec})
        elif found.code in OK_CODES:
            shown = int((found.body["metadata"].get("annotations") or {}).get(self._annotation, "0"))
            if self._acknowledged:
                self.checked.add("updates_kept")
            if shown < self._acknowledged:
                self.complaint = "updates_kept", f"{self._annotation} was {self._acknowledged}, and then {shown}"
            if old:
                self._has_counted((yield self._replaced(found.body)))
            else:
                self._read = found.body

    def _replaced(self, value: Object, **metadata: Any) -> Request:
        self._count += 1
        annotations = (value["metadata"].get("annotations") or {}) | {self._annotation: str(self._count)}
        return replace(BUDGET, value | {"metadata": value["metadata"] | metadata | {"annotations": annotations}})

    def _has_counted(self, response: Response) -> bool:
        if response.code in OK_CODES:
            self._acknowledged = self._count
        return response.code in OK_CODES


class Placer(People):
    """It binds pods that have a node already."""

    pause_s = 1, 4

    def __init__(self, stream: Stream, nodes: int) -> None:
        super().__init__(stream)
        self._nodes = nodes

    def act(self) -> Operation:
        """Bind a pod to any node."""
        found = yield get(PODS.path("default"))
        if pods := [each for each in found.body["items"] if each["spec"].get("nodeName")] if found.code in OK_CODES else []:
            metadata = self._stream.choose(pods)["metadata"]
            target = {"kind": "Node", "name": f"node-{self._stream.between(1, self._nodes)}"}
            path = f"{PODS.path('default', metadata['name'])}/binding"
            yield create(path, {"metadata": {"name": metadata["name"], "uid": metadata["uid"]}, "target": target})


class Publisher(People):
    """It creates and deletes a Service whose address is the same as that of others."""

    pause_s = 0, 1

    def __init__(self, stream: Stream, _nodes: int) -> None:
        super().__init__(stream)
        self._name = f"site-{stream.below(2**32):08x}"
        self._is_there = False

    def act(self) -> Operation:
        """Create the Service, or delete it."""
        if self._is_there:
            yield Request("DELETE", SERVICES.path("default", self._name))
            self._is_there = False
            return
        value = {"metadata": {"name": self._name}, "spec": {"ports": [{"port": 80}], "clusterIP": ADDRESS}}
        self._is_there = (yield create(SERVICES.path("default"), value)).code in IS_THERE
