"""S8: pods are bound to nodes that exist."""

from functools import partial

from kubeproof.conformance.systems.kubernetes.logs.facts import Binding, Pod, Removal, Shown, Stored, Write
from kubeproof.conformance.systems.kubernetes.logs.history import History
from kubeproof.conformance.systems.kubernetes.logs.properties.property import Property


class BindToExistingNode(Property):
    """Judged where a recorded watch shows all nodes. A scheduler may not have seen yet that a node was just removed."""

    id = "bind_to_existing_node"
    sentence = "A pod is bound to a node that exists."
    about = "pods that are bound while a recorded watch shows all nodes"
    resources = ("nodes", "pods")
    guard = ("scheduling", "assume", "sees_node")

    def __init__(self, history: History) -> None:
        super().__init__(history)
        self._nodes: set[str] = set()
        self._removed: dict[str, Write | Removal] = {}
        self._bound: set[str] = set()

    def changed(self, fact: Write | Shown) -> None:
        if fact.resource == "nodes":
            self._nodes.add(fact.name[1:])
            self._removed.pop(fact.name[1:], None)
        elif isinstance(fact.state, Pod) and fact.state.node and fact.uid not in self._bound:
            self._bound.add(fact.uid)
            if not _is_first(fact):  # otherwise its user has chosen the node
                self._judge(fact, fact.state.node)

    def stored(self, fact: Stored) -> None:
        if fact.resource == "nodes":
            self._nodes.add(fact.name[1:])

    def removed(self, fact: Write | Shown | Removal) -> None:
        self._bound.discard(fact.uid)
        if fact.resource == "nodes" and not isinstance(fact, Shown):
            self._removed[fact.name[1:]] = fact

    def binding(self, fact: Binding) -> None:
        removed = self._removed.get(fact.node)
        if removed:
            self.violated(
                f"pod {fact.name} is bound to {fact.node}, which was deleted",
                (removed.place, f"{fact.node} is deleted at {removed.ended}"),
                (fact.place, f"{fact.name} is bound to it at {fact.began}"),
                is_certain=partial(self.history.clocks.is_later, fact.began, fact.clock, removed.ended, removed.clock),
            )

    def _judge(self, fact: Write | Shown, node: str) -> None:
        if not self.history.is_watched("nodes", fact.at, fact.at):
            return
        self.is_judged = True
        if node not in self._nodes:
            self.violated(f"pod {fact.name} is bound to {node}, which does not exist", (fact.place, f"{fact.name} is on {node}"))


def _is_first(fact: Write | Shown) -> bool:
    """Whether this may be the first state of an object."""
    return fact.verb == "create" if isinstance(fact, Write) else fact.event in ("ADDED", "LISTED")
