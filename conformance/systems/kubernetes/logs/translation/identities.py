"""Finds the identities in a Lease that several clients have written.

The specification takes a `holderIdentity` for one candidate. If two processes use the same, each renews the Lease of the other,
and both lead. A process that has restarted or reconnected also looks like another client, but it does not take turns with itself.
"""

from collections.abc import Iterator, Sequence
from typing import NamedTuple

from kubeproof.conformance.systems.kubernetes.logs.facts.processes import Actor
from kubeproof.conformance.systems.kubernetes.logs.translation.leases import WriteSequence


class SharedIdentity(NamedTuple):
    """A write of a Lease by `client`, under an identity that `other` has written last."""

    lease: str
    identity: str
    place: int
    client: Actor
    other: Actor
    is_in_turns: bool
    """They look like two processes, and the client's own last lease under that identity has not run out."""
    is_cut_short: bool = False
    """Another identity has then acquired the Lease before the last lease of `other` had run out."""


def find_shared_identities(sequence: WriteSequence, actors: Sequence[Actor]) -> Iterator[SharedIdentity]:
    """Yield each write at which an identity passes from one client to another, and again if a takeover follows early."""
    writers: dict[str, Actor] = {}
    expiries: dict[tuple[str, Actor], int] = {}
    passed: SharedIdentity | None = None
    now_ms = 0
    for write in sequence.writes:
        now_ms += write.interval_ms
        if not write.holder or write.request is None or not write.request.actor:
            continue
        client = actors[write.request.actor]._replace(token="")
        other = writers.get(write.holder, client)
        has_returned = now_ms < expiries.get((write.holder, client), 0)
        if passed and write.holder != passed.identity:
            if now_ms < expiries[passed.identity, passed.other]:
                yield passed._replace(is_cut_short=True)
            passed = None
        if _look_different(client, other):
            passed = SharedIdentity(sequence.lease, write.holder, write.place, client, other, has_returned)
            yield passed
        elif has_returned and client.server != other.server:  # A load balancer does that to one process, too.
            yield SharedIdentity(sequence.lease, write.holder, write.place, client, other, is_in_turns=False)
        writers[write.holder] = client
        expiries[write.holder, client] = now_ms + write.duration_ms


def _look_different(client: Actor, other: Actor) -> bool:
    """Return whether two requests seem to come from two processes. Each API server may see a client at another address."""
    if client.user != other.user:
        return True
    if client.credential and other.credential and client.credential != other.credential:
        return True
    return client.server == other.server and client.address != other.address
