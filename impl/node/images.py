"""The image of a container determines how it behaves. Its tag does not matter: done:1 is done.

| image    | containers of it                                                            |
|----------|-----------------------------------------------------------------------------|
| done     | end after a second, with exit code 0                                        |
| fails    | end after a second, with exit code 1                                        |
| fails-N  | do so in the pod with the completion index N of a Job; others are `done`    |
| unready  | run, and are never ready                                                    |
| hangs    | run, and no probe succeeds                                                  |
| pending  | do not start                                                                |
| stays    | run on when their pod is deleted, until the machine ends them               |
| others   | run until their pod is deleted                                              |

This is all that simulated clusters know. `kubeproof serve` builds on it (stand_in.py).
"""

from collections.abc import Callable
from functools import lru_cache
from math import inf
from typing import NamedTuple

from kubeproof.impl.client.requests import Object

INDEX = "batch.kubernetes.io/job-completion-index"
WORK_S = 1.0


class Behaviour(NamedTuple):
    """How a container behaves. `ends_s` after its start it ends by itself."""

    ends_s: float = inf
    exit_code: int = 0
    is_ready: bool = True
    is_alive: bool = True
    starts: bool = True
    stops: bool = True
    ready_s: float = 0
    """It is not ready earlier than so long after its start."""
    waiting: tuple[str, str] | None = None
    """The reason and the message with which it does not start."""


Behaviours = Callable[[Object, Object], Behaviour]
"""Says how a container behaves, given its pod and its specification."""

BEHAVIOURS = {
    "done": Behaviour(WORK_S),
    "fails": Behaviour(WORK_S, exit_code=1),
    "unready": Behaviour(is_ready=False),
    "hangs": Behaviour(is_ready=False, is_alive=False),
    "pending": Behaviour(starts=False),
    "stays": Behaviour(stops=False),
}


def by_name(pod: Object, container: Object) -> Behaviour:
    """How a container behaves if only the name of its image counts."""
    return behaviour(container["image"], (pod["metadata"].get("annotations") or {}).get(INDEX, ""))


def name_of(image: str) -> str:
    """The name of an image without its path, tag and digest."""
    return image.rpartition("/")[2].partition(":")[0].partition("@")[0]


@lru_cache(maxsize=1000)
def behaviour(image: str, index: str = "") -> Behaviour:
    """How a container behaves, in a pod with a completion index."""
    name = name_of(image)
    if name.startswith("fails-"):
        name = "fails" if name == f"fails-{index}" else "done"
    return BEHAVIOURS.get(name, Behaviour())
