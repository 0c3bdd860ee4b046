"""Numbers that belong to one service at a time: a reservation is an object, whose creation fails if there is one already.

So they are unique however many API servers a store has. A server that stops before it has written the service leaves its
reservations behind, which the plugin's `repair` frees.
"""

from contextlib import suppress
from typing import NamedTuple

from kubeproof.impl.apiserver import storage
from kubeproof.impl.apiserver.context import Context
from kubeproof.impl.apiserver.storage import ListOptions, Operation, Preconditions
from kubeproof.impl.apiserver.strategy import Object


class AlreadyReserved(Exception):
    """The number belongs to a service."""


class Exhausted(Exception):
    """All numbers of the pool belong to services."""


class Pool(NamedTuple):
    """Numbers with their reservations under `key`. Those before `preferred` are only chosen when the others are reserved."""

    key: str
    numbers: range
    preferred: int


def reserve(pool: Pool, number: int, context: Context) -> Operation[None]:
    """Reserve a number for a service that is about to be written. Raises AlreadyReserved."""
    value = {"number": number, "metadata": {"creationTimestamp": context.now}}
    try:
        yield from storage.create(f"{pool.key}/{number}", value)
    except storage.AlreadyExists:
        raise AlreadyReserved from None


def reserve_any(pool: Pool, context: Context) -> Operation[int]:
    """Reserve a free number. Raises Exhausted."""
    number = context.random.randrange(pool.preferred, pool.numbers.stop)
    while True:
        try:
            yield from reserve(pool, number, context)
            return number
        except AlreadyReserved:
            reserved = {each["number"] for each in (yield from reservations(pool))}
            left = [each for each in pool.numbers if each not in reserved]
            if not left:
                raise Exhausted from None
            number = context.random.choice([each for each in left if each >= pool.preferred] or left)


def is_reserved(pool: Pool, number: int) -> Operation[bool]:
    """Whether the number belongs to a service."""
    return bool((yield from storage.get(f"{pool.key}/{number}", ignore_not_found=True)))


def release(pool: Pool, number: int) -> Operation[None]:
    """Free a number, which the caller has reserved and not used, or whose service has given it up."""
    with suppress(storage.NotFound):
        yield from storage.delete(f"{pool.key}/{number}")


def reservations(pool: Pool) -> Operation[tuple[Object, ...]]:
    """All reservations, with `number` and metadata."""
    return (yield from storage.list_(pool.key, ListOptions(recursive=True))).items


def free(pool: Pool, reservation: Object) -> Operation[None]:
    """Remove a reservation that nobody uses, unless the number has got a new one."""
    version = Preconditions(resource_version=reservation["metadata"]["resourceVersion"])
    with suppress(storage.NotFound, storage.PreconditionFailed):
        yield from storage.delete(f"{pool.key}/{reservation['number']}", version)
