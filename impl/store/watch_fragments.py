"""Splits responses that are too long, if the client has requested that (etcd api/v3rpc, sendFragments)."""

from collections.abc import Iterator
from itertools import accumulate

from kubeproof.impl.store.requests import WatchResponse
from kubeproof.impl.store.sizes import event_bytes, watch_response_bytes

OVERHEAD_BYTES = 512 * 1024
"""The length by which a response may exceed the longest request (etcd: gRPC's overhead)."""


def fragments(response: WatchResponse, limit: int) -> Iterator[WatchResponse]:
    """Split a response into fragments that are shorter than the limit, or have one event. All but the last announce another."""
    sizes = [event_bytes(event) for event in response.events]
    if len(sizes) < 2 or watch_response_bytes(response) + sum(sizes) < limit:
        yield response
        return
    piece = response._replace(fragment=True, events=())
    room = limit - watch_response_bytes(piece)
    begin = 0
    while begin < len(sizes):
        count = max(1, sum(size < room for size in accumulate(sizes[begin:])))
        end = begin + count
        yield piece._replace(fragment=end < len(sizes), events=response.events[begin:end])
        begin = end
