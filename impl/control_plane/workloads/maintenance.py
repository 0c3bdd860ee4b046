"""Maintenance: operators give a node a taint, think again, and remove it. Most pods are evicted at once, some wait."""

from kubeproof.impl.client.requests import DEPLOYMENTS, NODES, Object, create, get, replace
from kubeproof.impl.control_plane.manifests import pod_spec, replicated
from kubeproof.impl.control_plane.people import IS_THERE, OK_CODES, Operation, People
from kubeproof.impl.sim.streams import Stream

TAINT: Object = {"key": "maintenance", "effect": "NoExecute"}
WAITS_S = 25
"""Some pods tolerate the taint so long: longer than it stays."""


class Operators(People):
    """They have one node after the other in maintenance."""

    pause_s = 2, 6

    def __init__(self, stream: Stream, nodes: int) -> None:
        super().__init__(stream)
        self._nodes, self._tainted, self._has_pods = nodes, "", False

    @property
    def is_busy(self) -> bool:
        return bool(self._tainted)

    def act(self) -> Operation:
        """Begin a maintenance, or end it."""
        if not self._has_pods:
            pod = pod_spec("0") | {"tolerations": [{"operator": "Exists", "effect": "NoExecute", "tolerationSeconds": WAITS_S}]}
            answer = yield create(DEPLOYMENTS.path("default"), replicated("patient", self._nodes, pod))
            self._has_pods = answer.code in IS_THERE
            return
        is_end, name = bool(self._tainted), self._tainted or f"node-{self._stream.between(1, self._nodes)}"
        node = yield get(NODES.path("", name))
        if node.code not in OK_CODES:
            self._tainted = "" if node.code == 404 else self._tainted
            return
        others = [each for each in node.body["spec"].get("taints") or () if each["key"] != TAINT["key"]]
        self._tainted = name
        changed = yield replace(
            NODES.path("", name), node.body | {"spec": node.body["spec"] | {"taints": others if is_end else [*others, TAINT]}}
        )
        if is_end and changed.code in OK_CODES:
            self._tainted = ""
