"""Documented bugs as switches: how the bugs of each part are declared."""

from dataclasses import dataclass, field, fields

from kubeproof.impl.release import RELEASED_BUGS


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


def switch_on_released[Made](switches: type[Made]) -> Made:
    """Return such a dataclass with the bugs that Kubernetes has."""
    return switches(**dict.fromkeys(RELEASED_BUGS.intersection(bugs_of(switches)), True))
