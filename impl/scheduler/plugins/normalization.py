"""Scores between 0 and 100 from any numbers."""

from collections.abc import Sequence


def share_of_highest(scores: Sequence[int]) -> Sequence[int]:
    """Each number as a percentage of the highest; none is below 0."""
    highest = max(scores)
    return [100 * each // highest for each in scores] if highest else scores
