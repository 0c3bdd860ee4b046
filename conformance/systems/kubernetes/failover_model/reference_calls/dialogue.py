"""Memoization of a function by the values that it reads, in a decision tree.

The failover model runs a controller's sync in every state. The states all differ, so caching by state would never hit, but a
sync reads only a few objects. It reads them through a callback `ask`, and `MemoizedByReads` records these reads: each inner
node of the tree is a query, each edge a response, and each leaf a result.

A later call walks the tree by putting the same queries to the new state. If it reaches a leaf, the function does not run at
all. Otherwise the function runs and extends the tree.

The less a response tells, the more states share a path. So controllers ask for counts or for parts of objects where these are
enough (`View.derive`, `View.project`).
"""

from collections.abc import Callable, Hashable
from typing import Any

Ask = Callable[[Any], Any]
"""Returns the response to a query. Queries and responses are hashable."""


class _Node:
    """A node of the tree. It has a query with a child for each response, or a result, or neither if it is unexplored."""

    __slots__ = ("question", "result", "turns")

    def __init__(self) -> None:
        self.question: Hashable = None
        self.result: Any = None
        self.turns: dict[Hashable, _Node] = {}

    def descend(self, response: Hashable) -> _Node:
        """Return the child for a response, and create it if necessary."""
        return self.turns.setdefault(response, _Node())


class MemoizedByReads[Result]:
    """Memoizes a function that depends only on the responses to its queries, and never returns None."""

    def __init__(self, function: Callable[[Ask], Result]) -> None:
        self._function = function
        self._first = _Node()

    def __call__(self, ask: Ask) -> Result:
        """Return the function's result. Even if it is memoized, `ask` gets each query exactly once and in order."""
        turn = self._first
        responses = []
        while turn.question is not None:
            response = ask(turn.question)
            responses.append(response)
            turn = turn.turns.get(response) or turn.descend(response)
        if turn.result is None:
            # A query may be a write, and must not be repeated. So the function first gets the responses of the walk above.
            responses.reverse()

            def replay_or_record(query: Hashable) -> Any:
                nonlocal turn
                if responses:
                    return responses.pop()
                response = ask(query)
                turn.question = query
                turn = turn.descend(response)
                return response

            result = self._function(replay_or_record)
            turn.result = result
        return turn.result  # type: ignore[no-any-return]
