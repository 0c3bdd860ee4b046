"""Creations in growing batches, so that few are sent in vain when the server refuses them all (slow start)."""

from collections.abc import Generator, Iterable, Iterator
from itertools import islice

from kubeproof.impl.apiserver.messages import Request, Response
from kubeproof.impl.client.controller import Failed, Work
from kubeproof.impl.client.requests import Object

FIRST_BATCH = 1
NAMESPACE_TERMINATING = "NamespaceTerminating"


def in_batches[Item](items: Iterable[Item]) -> Iterator[list[Item]]:
    """Yield 1, 2, 4, ... items."""
    remaining = iter(items)
    size = FIRST_BATCH
    while batch := [*islice(remaining, size)]:
        yield batch
        size *= 2


def create_slowly(requests: Iterable[Request]) -> Generator[Request, Response, tuple[list[Object], str]]:
    """Send requests in batches, until one of a batch has failed. Returns the new objects, and the first message.

    In a namespace that is being deleted every creation fails: that is no problem, so that nobody tries again.
    """
    created: list[Object] = []
    problem = ""
    for batch in in_batches(requests):
        for request in batch:
            response = yield request
            if response.code < 400:
                created.append(response.body)
            elif not is_namespace_terminating(response):
                problem = problem or str(response.body.get("message") or response.code)
        if problem:
            break
    return created, problem


def run_slowly(tasks: Iterable[Generator[Request, Response, object]]) -> Work:
    """Run parts of a step in batches. If one raises Failed, the rest of its batch still runs."""
    for batch in in_batches(tasks):
        failure = None
        for task in batch:
            try:
                yield from task
            except Failed as error:
                failure = error
        if failure:
            raise failure


def is_namespace_terminating(response: Response) -> bool:
    """Whether a creation has failed because its namespace is being deleted."""
    causes = (response.body.get("details") or {}).get("causes") or ()
    return response.code >= 400 and any(each.get("reason") == NAMESPACE_TERMINATING for each in causes)
