"""Shows a component its pods and nodes under numbers in the order in which it meets them.

No component depends on these names, so its code runs once for all states that differ only in them and in what it does not read.
"""

from __future__ import annotations

from collections.abc import Callable, Hashable
from typing import Any

from kubeproof.conformance.systems.kubernetes.model.failover.components import End, Reply, Select
from kubeproof.conformance.systems.kubernetes.model.failover.dialogue import Ask
from kubeproof.conformance.systems.kubernetes.model.failover.items import Item
from kubeproof.conformance.systems.kubernetes.model.failover.server import Served


class Aliases(dict[str, str]):
    """The alias of each token. One that is looked up for the first time gets the next number."""

    def __init__(self) -> None:
        super().__init__()
        self.back: dict[str, str] = {}
        self._counts = {"pod": 0, "node": 0}

    def __missing__(self, token: str) -> str:
        kind = token.partition("-")[0]
        alias = self[token] = f"{kind}-{self._counts[kind]}"
        self._counts[kind] += 1
        self.back[alias] = token
        return alias

    def run(self, function: Callable[[Ask], End], ask: Ask) -> End:
        """Run a sync that knows only aliases."""
        end = function(lambda question: self._answer(ask(self._question(question))))
        return end if end.containers is None else end._replace(containers=end.containers.renamed(self.back))

    def _question(self, question: Item | Select | str) -> Hashable:
        if isinstance(question, Select) and question.value in self.back:
            return Select(question.collection, question.index, self.back[str(question.value)])
        return question.renamed(self.back) if isinstance(question, Item) else question

    def _answer(self, answer: Any) -> Hashable:
        if isinstance(answer, Reply):
            return Reply(Served(answer.served.code, answer.served.body.renamed(self), None), answer.has_changed)
        return tuple([each.renamed(self) if isinstance(each, Item) else self[each] for each in answer])
