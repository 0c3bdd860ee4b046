"""The single-member backend of `kubeproof serve --etcd`: the reference's etcd, driven by asyncio and a real clock.

The reference member (impl/etcd) is a state machine without I/O. `RunningMember` bootstraps it as its own leader, runs it to
completion after each request or tick, and hands the responses and watch events to service.py. There is no simulated network or
disk, and so no latency. members.py is the backend with several members and faults.
"""

import asyncio
from collections.abc import Callable, Iterator
from contextlib import AbstractContextManager, contextmanager
from itertools import count

from kubeproof.impl.etcd.errors import ErrStopped
from kubeproof.impl.etcd.member import Member, MemberOptions
from kubeproof.impl.etcd.requests import Member as ClusterMember
from kubeproof.impl.etcd.requests import MemberHeader, Request, Response
from kubeproof.impl.etcd.state import Disk
from kubeproof.impl.store import StoreError, StorePanic, WatchHub
from kubeproof.impl.store.requests import WatchCreateRequest, WatchRequest, WatchResponse

PROGRESS_S = 600
"""The time between two progress notifications (etcd: --watch-progress-notify-interval)."""
CLUSTER = 1
"""The id of the cluster."""


class RunningMember:
    """A one-member cluster. Call `tick` every `tick_ms` of the options. `now_ms` is a monotonic clock.

    If the member panics, `panicked` is called with the message, and it serves no more requests.
    """

    def __init__(self, options: MemberOptions, url: str, now_ms: Callable[[], int], panicked: Callable[[str], None]) -> None:
        """Start a new cluster, whose member is ready immediately."""
        self.is_stopped = False
        self.has_leader = True
        self._now_ms = now_ms
        self._panicked = panicked
        self._member = member = Member(1, options, Disk(), draw_election_timeout=lambda ticks: ticks)
        member.bootstrap([ClusterMember(member.id, "", (url,))])
        member.settle(now_ms())
        member.node.campaign()
        member.settle(now_ms())
        member.server.publish("kubeproof", (url,), now_ms())
        self._waiting: dict[int, asyncio.Future[Response | StoreError]] = {}
        self._streams: dict[int, Stream] = {}
        self._stream_ids = count()
        self._progress_ms = now_ms()
        self._settle()

    async def ask(self, request: Request) -> Response | StoreError:
        """Execute a request, and return its response or error."""
        response: asyncio.Future[Response | StoreError] = asyncio.get_running_loop().create_future()
        with self._stop_on_panic():
            self._waiting[self._member.ask(request, self._now_ms())] = response
            self._settle()
        return ErrStopped() if self.is_stopped else await response

    def stop(self) -> None:
        """Reject the requests that wait, and end all streams."""
        self.is_stopped = True
        for response in self._waiting.values():
            if not response.done():
                response.set_result(ErrStopped())
        for stream in self._streams.values():
            stream.has_ended = True
            stream.changed.set()

    def make_header(self, revision: int) -> MemberHeader:
        """Return the header for a response."""
        return MemberHeader(CLUSTER, self._member.id, revision, self._member.server.leadership.term)

    def tick(self) -> None:
        """Do what is due as time passes."""
        now_ms = self._now_ms()
        hub = self._member.server.kv.watches
        with self._stop_on_panic():
            self._member.tick(now_ms)
            hub.retry_victims()
            hub.sync_unsynced()
            if now_ms - self._progress_ms >= PROGRESS_S * 1000:
                self._progress_ms = now_ms
                for stream in self._streams:
                    hub.notify_progress(stream)
            self._settle()

    def open_stream(self) -> Stream:
        """Open a watch stream."""
        id_ = next(self._stream_ids)
        self._streams[id_] = Stream(self._member.server.kv.watches, id_, self._stop_on_panic, self._streams.pop)
        return self._streams[id_]

    @contextmanager
    def _stop_on_panic(self) -> Iterator[None]:
        """Stop the member if it panics in a block. Execution continues after the block."""
        try:
            yield
        except StorePanic as panic:
            self.stop()
            self._panicked(str(panic))

    def _settle(self) -> None:
        self._member.settle(self._now_ms())
        for id_, response in self._member.take_answers():
            waiting = self._waiting.pop(id_, None)
            if waiting is not None and not waiting.cancelled():
                waiting.set_result(response)
        for stream in self._streams.values():
            stream.changed.set()


class Stream:
    """A client's watch stream. `changed` is set when there may be responses to take, or the stream has ended."""

    def __init__(
        self, hub: WatchHub, id_: int, alive: Callable[[], AbstractContextManager[None]], forget: Callable[[int], object]
    ) -> None:
        self.changed = asyncio.Event()
        self.has_ended = False
        self._hub = hub
        self._id = id_
        self._alive = alive
        self._forget = forget
        hub.open_stream(id_)

    def request(self, request: WatchRequest) -> None:
        """Handle a request. A watch of past changes reads them immediately, not at the next tick as in etcd."""
        self._hub.request(self._id, request)
        if isinstance(request, WatchCreateRequest):
            self._hub.sync_unsynced()
        self.changed.set()

    def take(self) -> tuple[WatchResponse, ...]:
        """Return the next response, in fragments if it is split, or () if none is waiting."""
        with self._alive():
            return self._hub.send(self._id)
        return ()

    def close(self) -> None:
        """Close the stream, with its watches."""
        self._hub.close_stream(self._id)
        self._forget(self._id)
