"""Renumbers pods and nodes before a component reads them, so that its memoized syncs are reused more often.

A kubelet does the same for `pod-3` on `node-1` as for `pod-0` on `node-0`, but the memoization in `dialogue` would treat these
as different inputs. `Aliases` sits between a sync and the state. It numbers the tokens (the names of pods and nodes, see
`states/items.py`) in the order in which the sync meets them, and translates the sync's requests back. This is sound because no
component depends on these names.
"""

from collections.abc import Callable, Hashable
from operator import attrgetter
from typing import Any

from msgspec.structs import replace

from kubeproof.conformance.systems.kubernetes.failover_model.reference_calls.components import Reply, Select, SyncResult
from kubeproof.conformance.systems.kubernetes.failover_model.reference_calls.dialogue import Ask
from kubeproof.conformance.systems.kubernetes.failover_model.reference_calls.server import Served
from kubeproof.conformance.systems.kubernetes.failover_model.states.items import Item


class Aliases(dict[str, str]):
    """The alias of each token. One that is looked up for the first time gets the next number.

    Unless it `keeps_order`, it also sorts the objects of each response. That is for a sync to which their order does not matter.
    """

    def __init__(self, *, keeps_order: bool) -> None:
        super().__init__()
        self._keeps_order = keeps_order
        self.back: dict[str, str] = {}
        self._counts = {"pod": 0, "node": 0}

    def __missing__(self, token: str) -> str:
        kind = token.partition("-")[0]
        alias = self[token] = f"{kind}-{self._counts[kind]}"
        self._counts[kind] += 1
        self.back[alias] = token
        return alias

    def run(self, function: Callable[[Ask], SyncResult], ask: Ask) -> SyncResult:
        """Run a sync on aliases, and translate its result back."""
        end = function(lambda query: self._translate_response(ask(self._translate_query(query))))
        return end if end.containers is None else end._replace(containers=end.containers.rename(self.back))

    def _translate_query(self, query: Item | Select | str) -> Hashable:
        if isinstance(query, Select):
            if query.value in self.back:
                query = replace(query, value=self.back[str(query.value)])
            if query.arguments and query.arguments.tokens:
                query = replace(query, arguments=query.arguments.rename(self.back))
        return query.rename(self.back) if isinstance(query, Item) else query

    def _translate_response(self, response: Any) -> Hashable:
        if isinstance(response, Reply):
            return Reply(Served(response.served.code, response.served.body.rename(self), None), response.has_changed)
        if not self._keeps_order:
            renamed = [item.rename(self) for item in sorted(response, key=attrgetter("shape"))]
            return tuple(sorted(renamed, key=attrgetter("text")))
        return tuple([element.rename(self) if isinstance(element, Item) else self[element] for element in response])
