"""Steps of controllers that call a cloud: they yield calls besides requests to the API server."""

from collections import Counter
from collections.abc import Callable, Generator
from typing import Any

from kubeproof.impl.apiserver.messages import Request
from kubeproof.impl.client.controller import Enqueue, Failed, Next, Remember, Reporting
from kubeproof.impl.client.process import Unrest
from kubeproof.impl.client.view import View
from kubeproof.impl.cloud.calls import Change, Read
from kubeproof.impl.cloud.cloud import Cloud, Refusal

CloudWork = Generator[Request | Remember | Enqueue | Read | Change, Any]
"""A part of a step, or a whole one after which there is nothing to remember and nothing to wait for."""
CloudStep = Generator[Request | Remember | Enqueue | Read | Change, Any, Next | None]
REPETITIONS_MAX = 100
"""A step spins if it repeats the same call so often."""


class Refused(Failed):
    """A call has failed, or is not done yet: then `after_s` says when to call again."""

    def __init__(self, refusal: Refusal) -> None:
        super().__init__(refusal.message)
        self.after_s = refusal.after_s


def called(call: Read | Change) -> Generator[Read | Change, Any, Any]:
    """Send a call that must succeed, and return its answer. Raises Refused."""
    answer = yield call
    if isinstance(answer, Refusal):
        raise Refused(answer)
    return answer


def in_cloud(cloud: Cloud, reconcile: Callable[..., CloudStep | CloudWork]) -> Callable[[View, Any, Any, float], Reporting]:
    """A step whose calls the cloud answers. It raises Unrest if it spins."""

    def step(view: View, memory: Any, key: Any, now: float) -> Reporting:
        work, answer = reconcile(view, memory, key, now), None
        calls = Counter[str]()
        while True:
            try:
                asked = work.send(answer)
            except StopIteration as end:
                result: Next | None = end.value
                return result
            if isinstance(asked, Request | Remember | Enqueue):
                answer = yield asked
                continue
            calls[text := repr(asked)] += 1
            if calls[text] > REPETITIONS_MAX:
                raise Unrest(f"a controller calls the cloud's {type(asked).__name__} again and again, without a pause")
            answer = cloud.answer(asked, now)

    return step
