"""A two-stage pipeline: a forked process consumes a stream of items, in order, while this process produces the next ones.

It uses a second core for work that cannot be split into independent tasks, such as checking rules along one log. Items are sent
in batches, of which only one is in flight, so a slow consumer holds back the producer.
"""

from collections.abc import Callable, Iterator
from contextlib import contextmanager
from typing import Any, Protocol

import msgspec

from kubeproof.conformance.workers.processes import Process, Processes, make_local_executor

BATCH = 50
"""The number of items that are sent together."""


class Consumer[T, R](Protocol):
    """Processes items one by one, and has a result only at the end."""

    def take(self, item: T, /) -> None:
        """Take the next item."""

    def finish(self) -> R:
        """Return the result for all items."""


@contextmanager
def fork_consumer[T, R](consumer: Consumer[T, R], item_type: Any, check: Callable[[], None]) -> Iterator[Consumer[T, R]]:
    """Yield a consumer that passes its items to a copy of this one in a worker, or this one if no worker can be forked.

    msgspec encodes the items. The worker calls `check` between them. Its exceptions are raised here, and so is WorkerLost.
    """
    pool = make_local_executor(2)
    if not isinstance(pool, Processes):
        yield consumer
        return
    decode = msgspec.msgpack.Decoder(list[item_type]).decode

    def consume(batch: bytes | None) -> R | None:
        check()
        if batch is None:
            return consumer.finish()
        for item in decode(batch):
            consumer.take(item)
        return None

    worker = pool.start(consume, 1)
    try:
        yield _Sender(worker, pool, check)
    finally:
        worker.stop()
        worker.close()


class _Sender[T]:
    """Collects a batch while the worker consumes the one before."""

    def __init__(self, worker: Process, pool: Processes, check: Callable[[], None]) -> None:
        self._worker = worker
        self._pool = pool
        self._check = check
        self._batch: list[T] = []
        self._is_busy = False

    def take(self, item: T, /) -> None:
        self._batch.append(item)
        if len(self._batch) == BATCH:
            self._send_batch()

    def finish(self) -> Any:
        self._send_batch()
        self._send(None)
        return self._receive()

    def _send_batch(self) -> None:
        self._send(msgspec.msgpack.encode(self._batch))
        self._batch = []

    def _send(self, task: bytes | None) -> None:
        if self._is_busy:
            self._receive()
        self._worker.send(task)
        self._is_busy = True

    def _receive(self) -> Any:
        while not self._pool.wait_for_ready([self._worker]):
            self._check()
        result = self._worker.receive()
        if isinstance(result, Exception):
            raise result
        return result
