"""Operators keep Nodes in files, and change them with `kubectl replace --force`, which deletes a Node and creates it anew.

So they close a node for new pods and open it again. Sometimes they look at the file once more before they create the Node.
"""

from kubeproof.impl.client.requests import NODES, Object, create, delete, get, merge
from kubeproof.impl.control_plane.people import OK_CODES, Operation, People
from kubeproof.impl.sim.streams import Stream

FILED = "inventory"
"""The label of a Node that is in a file."""
CLOSED: Object = {"key": "closed", "effect": "NoSchedule"}
LOOKS = 0.5
"""The probability that they look at the file once more."""
STAYS = 0.5
"""The probability that a node is still closed after a change of its file."""
LEAVES = 0.1
"""The probability that they go on with another node, when this one is open."""
GONE = 404


class Operators(People):
    """They change the file of one node again and again, then that of another."""

    pause_s = 1, 6
    rests = 0
    """So many times in a row they do nothing after they have closed a node, or have deleted it for that."""

    def __init__(self, stream: Stream, nodes: int) -> None:
        super().__init__(stream)
        self._nodes, self._name = nodes, ""
        self._file: Object = {}
        self._rests = 0

    @property
    def is_busy(self) -> bool:
        return bool(self._name)

    def act(self) -> Operation:
        """Close or open the node, or create what is missing."""
        if self._rests and not self.is_calm:
            self._rests -= 1
            return
        self._name = self._name or f"node-{self._stream.between(1, self._nodes)}"
        path = NODES.path("", self._name)
        found = yield get(path)
        if found.code == GONE and self._file:
            yield create(NODES.path(""), self._file)
        elif found.code == GONE:
            self._name = ""
        if found.code not in OK_CODES:
            return
        metadata, is_open = found.body["metadata"], CLOSED not in found.body["spec"].get("taints", ())
        if FILED not in metadata["labels"]:
            yield merge(path, {"metadata": {"labels": {FILED: "yes"}}})
        elif is_open and (self.is_calm or self._stream.chance(LEAVES)):
            self._name, self._file = "", {}
        else:
            labels = {"name": self._name, "labels": metadata["labels"]}
            is_closed = not self.is_calm and (is_open or self._stream.chance(STAYS))
            self._rests = self.rests if is_closed else 0
            spec = found.body["spec"] | {"taints": [CLOSED] if is_closed else []}
            self._file = {"metadata": labels, "spec": spec, "status": found.body["status"]}
            deleted = yield delete(path, metadata["uid"])
            if deleted.code in OK_CODES and not self._stream.chance(LOOKS):
                yield create(NODES.path(""), self._file)


class Patient(Operators):
    """They keep a node closed for about 10 seconds."""

    pause_s = 1, 3
    rests = 5
