"""A lookup table with which the compiled search keeps track of fault budgets.

A *budget* limits how often a kind of event may happen on one path, as in `{"crashes": 2, "drops": 1}`. What remains of the
budgets is part of each global state. Compiled code handles only integers, so every combination of remaining amounts gets an id:
six in this example. Paying for an event is then one lookup, `after_cost[combination, cost]`.

A *bound*, such as the maximum number of messages in flight, is treated as a cost that can never be paid. The search can
therefore count the steps that bounds and budgets cut off in the same way. local_steps.py builds the table.
"""

from collections.abc import Iterable, Mapping

import numpy as np

from kubeproof.conformance.explore.compiled.hashing import hash_budget
from kubeproof.conformance.explore.compiled.tables import Ints, Words
from kubeproof.conformance.explore.plain import Budgets, decrement_budget, make_unknown_bound_error, make_unknown_budget_error
from kubeproof.conformance.explore.system import LINK, MESSAGES, Costs, list_budget_names

NO_COST = 0


class BudgetTable:
    """All combinations of remaining budgets. `left` has them by id, with the initial one at `FIRST`.

    `after_cost[budget, cost]` is the id of the combination after the cost is paid. If it cannot be paid, the entry is the
    negated column of the bound or of the exhausted budget. The columns are:

    - 0, which is free
    - the `bounds`, which can never be paid
    - the budgets, in their order
    - the `combined` costs of events that take from several budgets

    `names` are those of the bounds and budgets. `words` are the hash values of the combinations in fingerprints.
    """

    FIRST = 0

    def __init__(self, budgets: Mapping[str, int | None], bounds: Iterable[str] = ()) -> None:
        self.bounds = (MESSAGES, LINK, *bounds)
        self.names = (*self.bounds, *budgets)
        self._budgets = {name: cost for cost, name in enumerate(budgets, len(self.bounds) + 1)}
        self.combined: list[tuple[str, ...]] = []
        self.left: list[Budgets] = [tuple(budgets.values())]
        self._ids = {self.left[0]: self.FIRST}
        self.after_cost: Ints = np.array([self._build_row(budget) for budget in self.left], np.int32)  # `left` grows meanwhile
        numbers = range(len(self.left))
        self.words: Words = np.array([hash_budget(np.int64(number)) for number in numbers], np.uint64)

    def _build_row(self, budget: Budgets) -> list[int]:
        """Return the row of `after_cost` for one combination."""
        remainders: list[Budgets | None] = [None for _ in self.bounds]
        remainders += [decrement_budget(budget, position) for position in range(len(budget))]
        row = [self._ids[budget]]
        for cost, remainder in enumerate(remainders, 1):
            row.append(-cost if remainder is None else self._intern(remainder))
        return row

    def _intern(self, budget: Budgets) -> int:
        if budget not in self._ids:
            self._ids[budget] = len(self.left)
            self.left.append(budget)
        return self._ids[budget]

    def get_budget_cost(self, name: str) -> int:
        """Return the column of a budget, or -1 if the model has none of that name."""
        return self._budgets.get(name, -1)

    def get_bound_cost(self, event: str, bound: str) -> int:
        """Return the column of a step that exceeds a bound. Raises ValueError if there is no such bound."""
        if bound not in self.bounds:
            raise make_unknown_bound_error(event, bound)
        return self.bounds.index(bound) + 1

    def resolve_event_cost(self, event: str, costs: Costs) -> int:
        """Return the column of an event's cost. Raises ValueError if there is no such budget."""
        names = list_budget_names(costs)
        for name in names:
            if name not in self._budgets:
                raise make_unknown_budget_error(event, name)
        if len(names) > 1:
            return self._intern_combined_cost(names)
        return self.get_budget_cost(names[0]) if names else NO_COST

    def list_costs_using(self, names: Iterable[str]) -> list[int]:
        """Return the columns of all costs that take from one of these budgets."""
        first = len(self.names) + 1
        combined = [first + number for number, budgets in enumerate(self.combined) if not {*names}.isdisjoint(budgets)]
        return [self.get_budget_cost(name) for name in names] + combined

    def restore(self, combined: Iterable[tuple[str, ...]]) -> None:
        """Recreate the columns of saved combined costs, in their original order."""
        for names in combined:
            self._intern_combined_cost(names)

    def _intern_combined_cost(self, names: tuple[str, ...]) -> int:
        """Return the column that takes from all these budgets, and add it if it is new."""
        if names not in self.combined:
            self.combined.append(names)
            left = np.arange(len(self.left), dtype=np.int32)
            for name in names:
                left = np.where(left < 0, left, self.after_cost[np.maximum(left, 0), self.get_budget_cost(name)])
            self.after_cost = np.column_stack([self.after_cost, left]).astype(np.int32)
        return len(self.names) + 1 + self.combined.index(names)
