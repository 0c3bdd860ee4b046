"""The budget that hard writes share, so that a recording full of unexplained writes ends.

It counts syncs of the reference and not seconds, so a verdict does not depend on the machine. A search is decisive if its failure
would prove something. The others have a small budget of their own, so that gaps in a recording cannot starve it.
"""

FREE_SYNCS = 5
"""Each write may try so many syncs, even when the budget is spent."""


class Budget:
    """The syncs that some writes may still cost together. `spent` also counts the free ones."""

    def __init__(self, writes: int) -> None:
        self.spent = 0
        self._decisive = 20 * writes
        self._indecisive = 2 * writes

    def pay(self, count: int, cost: int, *, is_decisive: bool) -> bool:
        """Pay for another sync of a search that has run `count`, unless that has had its share of what is left."""
        if is_decisive and count * cost < self._decisive // 5:
            self._decisive -= cost
            return True
        if not is_decisive and count * cost < self._indecisive // 20:
            self._indecisive -= cost
            return True
        return False
