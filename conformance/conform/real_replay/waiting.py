"""The two exceptions that end an attempt of `kubeproof replay --real` early, and polling with a timeout.

`Refuted` means that the real cluster contradicts the counterexample. `Inconclusive` means that the attempt has failed for
another reason, and may be retried. A timeout is always inconclusive: a slow machine must not refute a hazard.
"""

import time
from collections.abc import Callable

from kubeproof.conformance.run.limits import Limits

START_S = 300.0
"""How long a process may take to start on a busy machine."""
POLL_S = 0.1


class Refuted(Exception):
    """A step cannot happen, or has another outcome than in the Run."""


class Inconclusive(Exception):
    """The attempt says nothing about the Run. Another one may succeed."""


def wait_for[Found](
    find: Callable[[], Found | None], what: str, limits: Limits, limit_s: float = START_S, poll_s: float = POLL_S
) -> Found:
    """Return the first result of a function that is not empty. Raises Inconclusive and LimitReached."""
    deadline = time.monotonic() + limit_s
    while not (found := find()):
        limits.check()
        if time.monotonic() > deadline:
            raise Inconclusive(f"timed out after {limit_s:g} s waiting for {what}")
        time.sleep(poll_s)
    return found
