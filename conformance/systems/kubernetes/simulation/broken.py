"""How a property is reported as violated while a cluster runs."""

from __future__ import annotations


class Broken(Exception):
    """A property is violated."""

    def __init__(self, property_: str, reason: str) -> None:
        super().__init__(reason)
        self.property = property_
