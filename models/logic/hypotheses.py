"""Named hypotheses: what a proof takes for granted. What it takes from another specification by proof is a link (links.py)."""

from __future__ import annotations

from dataclasses import KW_ONLY, dataclass


@dataclass(frozen=True, slots=True)
class Hypothesis:
    """An assumption that no obligation checks. Each result lists those on which it rests."""

    name: str
    sentence: str
    _: KW_ONLY
    unmet: bool = False
    """Whether a release can break it by itself, with its default settings and without a mistake of its administrator."""
    like: tuple[str, ...] = ()
    """Properties ("specification.property") that state it in another model. No link connects them, so it stays a hypothesis."""
    guards: tuple[str, ...] = ()
    """The guards ("specification.action.guard") that stand for it. A refinement check fails there if the code lacks it."""
    provable: bool = False
    """Whether it is a claim about a layer below, and not about the world, although no property states it."""

    @property
    def is_unproven_link(self) -> bool:
        """Whether a link could prove it, and none does."""
        return self.provable or bool(self.like)

    def __str__(self) -> str:
        return self.sentence
