"""Lays out the conflicting operations of a client history as bars, for the page."""

from typing import NamedTuple

from kubeproof.conformance.run.results.details.check import CheckDetails


class Bar(NamedTuple):
    """A client's operation as a bar in the row of its process. `left` and `width` are percentages."""

    row: int
    left: float
    width: float
    text: str
    line: object
    is_wrong: bool


def lay_out_operations(details: CheckDetails) -> tuple[list[str], list[Bar], int]:
    """Lay out the conflicting operations of a history. The one on the result's line is marked as wrong.

    Returns the processes, their operations, and the number of different times, of which only the order matters.
    """
    if not details.core:
        return [], [], 0
    core = details.core
    violation = details.line or None
    times = sorted({time for operation in core for time in (operation.call, operation.end) if time is not None})
    position = {time: 100 * number / max(1, len(times)) for number, time in enumerate(times)} | {None: 100.0}
    processes = [*dict.fromkeys(each.process for each in core)]
    found = []
    for each in core:
        left = position[each.call]
        right = position[each.end]
        is_wrong = violation is not None and each.line == violation
        found.append(Bar(processes.index(each.process), left, right - left, each.operation, each.line, is_wrong))
    return processes, found, len(times)
