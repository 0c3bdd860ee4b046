"""S7: a pod is bound at most once."""

from kubeproof.conformance.systems.kubernetes.logs.facts import Binding, Pod, Removal, Shown, Write
from kubeproof.conformance.systems.kubernetes.logs.history import History
from kubeproof.conformance.systems.kubernetes.logs.properties.property import Property


class BindOnce(Property):
    id = "bind_once"
    sentence = "A pod is bound to a node at most once."
    about = "pods that are bound"
    resources = ("pods",)
    guard = ("scheduling", "bind", "not_bound")

    def __init__(self, history: History) -> None:
        super().__init__(history)
        self._bindings: dict[str, Binding] = {}
        self._nodes: dict[str, tuple[str, int]] = {}
        """The node of each pod, and where it was shown."""

    def binding(self, fact: Binding) -> None:
        self.is_judged = True
        first = self._bindings.setdefault(fact.uid, fact)
        if (first.began, first.ended) != (fact.began, fact.ended):  # otherwise it is the same line twice
            self.violated(
                f"pod {fact.name} is bound to {first.node} and to {fact.node}",
                (first.place, f"{first.name} is bound to {first.node}"),
                (fact.place, f"{fact.name} is bound to {fact.node}"),
            )

    def changed(self, fact: Write | Shown) -> None:
        if not isinstance(fact.state, Pod) or not fact.state.node:
            return
        self.is_judged = True
        node, place = self._nodes.setdefault(fact.uid, (fact.state.node, fact.place))
        if node != fact.state.node:
            self.violated(
                f"pod {fact.name} is on {node}, and then on {fact.state.node}",
                (place, f"{fact.name} is on {node}"),
                (fact.place, f"{fact.name} is on {fact.state.node}"),
            )

    def removed(self, fact: Write | Shown | Removal) -> None:
        self._bindings.pop(fact.uid, None)
        self._nodes.pop(fact.uid, None)
