"""Lets the steps of several keys share one read, as the PVC protection controller shares its LIST of pods.

A batch is the keys that are due when a worker's turn starts. The first step that reads a path sends the request, and the later
ones get the same response. A real worker looks at each key's objects only when it gets to that key, while its informers go on.
So it can combine a new object with an old response. The view of the reference does not change within a turn. To show the same,
a key that had nothing to do after a read gets a second step with the old responses, at the start of the next turn.

A model that runs single keys (`Workers.work_on`) has no batches.
"""

import json
from collections.abc import Callable, Generator, Hashable, Iterable

from kubeproof.impl.apiserver.messages import Request, Response
from kubeproof.impl.client.process import Requests

Reads = dict[str, Response]
"""The successful responses of a batch, by their URLs."""
BatchesState = tuple[tuple[Hashable, str], ...]
"""The keys that remain of the last batch, each with the JSON text of its responses."""


class Batches:
    """The batches of one worker."""

    def __init__(self, state: BatchesState = ()) -> None:
        self.remaining: dict[Hashable, Reads] = {
            key: {url: Response(200, body) for url, body in json.loads(text).items()} for key, text in state
        }

    def work(self, keys: Iterable[Hashable], start_step: Callable[[Hashable], Requests]) -> Requests:
        """Complete the last batch, and work on the next one, which has these keys."""
        remaining, self.remaining = self.remaining, {}
        for key, earlier in remaining.items():
            yield from _share(start_step(key), earlier)
        reads: Reads = {}
        for key in keys:
            has_requested = yield from _share(start_step(key), reads)
            if reads and not has_requested:
                self.remaining[key] = dict(reads)

    def export(self) -> BatchesState:
        """Return the whole state."""
        bodies = {key: {url: response.body for url, response in reads.items()} for key, reads in self.remaining.items()}
        return tuple([(key, json.dumps(each, sort_keys=True)) for key, each in bodies.items()])


def _share(step: Requests, reads: Reads) -> Generator[Request, Response, bool]:
    """Run a step without the reads that its batch has already sent. Return whether it has made any request."""
    request = next(step, None)
    if request is None:
        return False
    try:
        while True:
            is_read = request.method == "GET"
            response = reads[request.url] if is_read and request.url in reads else (yield request)
            if is_read and response.code == 200:
                reads[request.url] = response
            request = step.send(response)
    except StopIteration:
        return True
