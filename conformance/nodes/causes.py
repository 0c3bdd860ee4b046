"""Names the cause of a failure of one step, in the same words for exhaustive searches and long runs.

A cause has no numbers, so it is the same in each run that has it. Together with its property, it is the key by which users accept
a failure.
"""

import re

from kubeproof.conformance.run.text.english import shortened

CAUSE_LENGTH_MAX = 80
AND_LATER = ", and all that follows"
"""Ends a key in `leaves_out` whose steps a search does not take."""


def name_panic(text: str) -> str:
    """Return the first line of a panic, with N in place of each number."""
    line = text.strip().partition("\n")[0]
    return shortened(" ".join(re.sub(r"\b(0x\w+|\d+)\b", "N", line).split()), CAUSE_LENGTH_MAX)


def name_step(name: str) -> str:
    """Return the cause of a failure at an event, or at a message of this type."""
    return f"at {name}"


def make_key(property_: str, cause: str) -> str:
    """Return what tells a problem from others, also in the file of `--accepted`."""
    return f"{property_}: {cause}" if cause else property_
