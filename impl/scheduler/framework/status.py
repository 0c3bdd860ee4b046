"""Results of plugins, other than success, which is None (kube-scheduler, framework/interface.go)."""

from enum import StrEnum
from typing import NamedTuple


class Code(StrEnum):
    """The sorts of results."""

    UNSCHEDULABLE = "Unschedulable"
    """The pod does not fit. It might if other pods were evicted."""
    UNRESOLVABLE = "UnschedulableAndUnresolvable"
    """The pod does not fit, whatever is evicted."""
    SKIP = "Skip"
    """The plugin has nothing to check, score or bind for this pod."""
    WAIT = "Wait"
    """The pod has to wait before it can be bound."""
    ERROR = "Error"
    """The plugin could not work: an object is missing, or a request has failed."""


class Status(NamedTuple):
    """A result with the reasons that people see. The framework fills in the plugin."""

    code: Code
    reasons: tuple[str, ...] = ()
    plugin: str = ""

    @property
    def is_rejection(self) -> bool:
        """Whether the pod does not fit."""
        return self.code in (Code.UNSCHEDULABLE, Code.UNRESOLVABLE)


SKIP = Status(Code.SKIP)


def unschedulable(*reasons: str) -> Status:
    """The pod does not fit. Evicting others might help."""
    return Status(Code.UNSCHEDULABLE, reasons)


def unresolvable(*reasons: str) -> Status:
    """The pod does not fit. Evicting others does not help."""
    return Status(Code.UNRESOLVABLE, reasons)
