"""Prefers the choices that have paid so far, since most random changes are invalid or change nothing."""

from collections import Counter
from collections.abc import Hashable, Iterable, Mapping
from random import Random

Choice = tuple[str, Hashable]
"""A question, and the option that was taken."""
FLOOR = 0.1
"""An option that has never paid keeps this share of its weight, since it may pay in a later state."""


class Choices:
    """Counts how often each option was taken, and what has come of it."""

    def __init__(self, random: Random) -> None:
        self._random = random
        self._uses = Counter[Choice]()
        self._rewards: dict[Choice, float] = {}
        self._latest: list[Choice] = []

    def choose[Option: Hashable](self, question: str, weights: Mapping[Option, float]) -> Option:
        """Return one of some options, by its weight and by its mean reward."""
        rates = [(1 + self._rewards.get((question, option), 0)) / (1 + self._uses[question, option]) for option in weights]
        (option,) = self._random.choices(
            [*weights], [weight * (FLOOR + rate) for weight, rate in zip(weights.values(), rates, strict=True)]
        )
        self._uses[question, option] += 1
        self._latest.append((question, option))
        return option

    def take_latest(self) -> list[Choice]:
        """Return the choices since the last call."""
        latest, self._latest = self._latest, []
        return latest

    def reward(self, choices: Iterable[Choice], amount: float) -> None:
        """Make some choices more likely."""
        for choice in choices:
            self._rewards[choice] = self._rewards.get(choice, 0) + amount
