"""A stream whose choices a test dictates."""

from kubeproof.impl.sim.streams import Stream


class Choices(Stream):
    """Takes the highest number and the first item, and keeps each order. `picks` are the positions of the first items instead."""

    def __init__(self, *picks, is_lucky=False):
        self.picks = [*picks]
        self.is_lucky = is_lucky

    def below(self, bound):
        return bound - 1

    def between(self, _low, high):
        return high

    def chance(self, _probability):
        return self.is_lucky

    def choose(self, items):
        return items[self.picks.pop(0) if self.picks else 0]

    def shuffled(self, items):
        return [*items]
