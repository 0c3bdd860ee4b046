"""Storage operations without I/O: generators that yield requests to etcd, and are sent the responses.

So the same code runs where etcd answers at once (`run`), and where a request crosses a network and may get lost.
"""

from collections.abc import Callable, Generator

from kubeproof.impl.store import StoreError
from kubeproof.impl.store.requests import Request, Response

type Operation[Result] = Generator[Request, Response, Result]
"""Ends with a result, or raises StorageError. An error of etcd is thrown into it."""


def run[Result](operation: Operation[Result], answer: Callable[[Request], Response | StoreError]) -> Result:
    """Run an operation on an etcd that answers at once."""
    try:
        request = next(operation)
        while True:
            response = answer(request)
            request = operation.throw(response) if isinstance(response, StoreError) else operation.send(response)
    except StopIteration as done:
        result: Result = done.value
        return result
