"""The words for a counterexample: its steps, and remarks between them. A result has them with and without numbers."""

from collections.abc import Sequence
from itertools import count
from typing import NamedTuple


class Remark(NamedTuple):
    """A line that is no step, such as the mark at which a loop begins."""

    text: str


Story = Sequence[str | Remark]


def number_steps(story: Story) -> list[str]:
    """Return the lines of a story, with a number before each step."""
    numbers = count(1)
    return [line.text if isinstance(line, Remark) else f"{next(numbers)}. {line}" for line in story]


def join_remarks(story: Story) -> list[str]:
    """Return the steps without numbers. A remark joins the step after it, if there is one."""
    steps = []
    remarks = []
    for line in story:
        if isinstance(line, Remark):
            remarks.append(line.text)
        else:
            steps.append(" ".join([*remarks, line]))
            remarks = []
    return steps + remarks
