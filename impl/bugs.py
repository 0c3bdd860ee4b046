"""Documented bugs as switches: how the bugs of each part are declared."""

from __future__ import annotations

from collections.abc import Callable
from dataclasses import dataclass, field, fields
from functools import wraps
from typing import Any, TypeVar

from kubeproof.impl.release import RELEASED_BUGS

Made = TypeVar("Made")


@dataclass(frozen=True, slots=True)
class Bug:
    """A documented bug that a switch turns on; `kind` is safety, reads, liveness or panic."""

    reference: str
    kind: str
    sentence: str


def bug(reference: str, kind: str, sentence: str) -> bool:
    """Declare a switch of a dataclass, off by default; `field` hides its type, which is bool."""
    switch: bool = field(default=False, metadata={"bug": Bug(reference, kind, sentence)})
    return switch


def bugs_of(switches: type) -> dict[str, Bug]:
    """The bugs of such a dataclass, by the name of their switch."""
    return {switch.name: switch.metadata["bug"] for switch in fields(switches)}


def switch_on_released(switches: type[Made]) -> Made:
    """Return such a dataclass with the bugs that Kubernetes has."""
    return switches(**dict.fromkeys(RELEASED_BUGS.intersection(bugs_of(switches)), True))


def formerly(**names: str) -> Callable[[type[Made]], type[Made]]:
    """Accept arguments of a class also under their names at commit 11ef37f: `formerly(faults="bugs")`."""

    def decorate(made: type[Made]) -> type[Made]:
        init: Any = made.__init__

        @wraps(init)
        def renaming(self: Made, *arguments: Any, **given: Any) -> None:
            init(self, *arguments, **{names.get(name, name): value for name, value in given.items()})

        setattr(made, "__init__", renaming)  # noqa: B010
        return made

    return decorate
