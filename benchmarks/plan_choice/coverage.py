"""Defines what a plan covers, and what it costs."""

from typing import Any, NamedTuple

BRANCH = "branch"
"""A branch of the reference, whose other outcome would change a decision."""
FIELD = "field"
"""A field without which the reference would decide otherwise."""
CHANGE = "change"
"""A sort of step, with a reaction to it."""
CLAUSE = "clause"
"""A branch of a rule."""
SITUATION = "situation"
"""One of situations.py."""
ASSERTION = "assertion"
"""What a written plan expects beyond the rules."""
FEATURE = "feature"
"""A row in the table of `conform cluster`."""


class Goal(NamedTuple):
    """Something that a plan can cover, in the code of a component or of the rules."""

    sort: str
    component: str
    text: str


class Period(NamedTuple):
    """The steps of a plan up to its next rest, their cost, and the goals that they are the first of that plan to cover.

    A cost of 1 is that of one step after which the cluster converges at once.
    """

    steps: int
    cost: float
    goals: list[Goal]


class Candidate(NamedTuple):
    """A plan that has run. A generated one has the `document` of its file, and the name of its family."""

    name: str
    periods: list[Period]
    title: str = ""
    document: dict[str, Any] | None = None

    @property
    def cost(self) -> float:
        """The cost of all its periods."""
        return sum(period.cost for period in self.periods)

    @property
    def goals(self) -> set[Goal]:
        """All that it covers."""
        return {goal for period in self.periods for goal in period.goals}

    def cut(self, length: int) -> Candidate:
        """Return it with only so many periods."""
        return self._replace(periods=self.periods[:length])
