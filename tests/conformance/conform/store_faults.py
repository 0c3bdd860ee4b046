"""A proxy between the checks and the reference store, and faults to plant in it: at least one for each row."""

import time
from contextlib import contextmanager
from threading import Lock

from kubeproof.conformance.conform.store.probe import COMPACTED, FUTURE
from kubeproof.conformance.record.etcd.client import Client, Failed, Stream
from kubeproof.impl.etcd.requests import StatusRequest
from kubeproof.impl.store import requests as etcd
from kubeproof.impl.store.records import EventType

UNKNOWN, INVALID_ARGUMENT, RESOURCE_EXHAUSTED, UNIMPLEMENTED = 2, 3, 8, 12


class Proxy(Client):
    """Passes everything on. A fault replaces the method for one kind of message."""

    row = ""
    message = ""
    """A part of the message that the row must have."""
    timeout_s = 30.0
    """Short for faults that show as silence."""

    def call(self, request):
        handlers = {etcd.RangeRequest: self.range, etcd.TxnRequest: self.txn}
        return handlers.get(type(request), self.other)(request)

    def forward(self, request):
        return super().call(request)

    range = txn = other = forward

    def watch_request(self, request):
        return [request]

    def watch_response(self, response):
        return response._replace(events=tuple(filter(None, map(self.event, response.events))))

    def event(self, event):
        return event

    def idle(self, stream):
        """The reference notifies idle watches only every ten minutes."""
        stream.send_message(etcd.WatchProgressRequest())

    @contextmanager
    def watch(self):
        with super().watch() as stream:
            yield ProxyStream(self, stream)

    @contextmanager
    def watch_with_small_window(self):
        with super().watch_with_small_window() as stream:
            yield ProxyStream(self, stream)

    def paused(self):
        """A reader has started a pause."""

    def resumed(self):
        """A reader has ended its pause."""


class ProxyStream:
    receive = Stream.receive

    def __init__(self, proxy, stream):
        self.proxy = proxy
        self.stream = stream

    @contextmanager
    def pause(self):
        self.proxy.paused()
        with self.stream.pause():
            yield
        self.proxy.resumed()

    def send(self, req):
        self.stream.send(req)

    def send_message(self, request):
        for each in self.proxy.watch_request(request):
            self.stream.send_message(each)

    def receive_message(self, limit_s):
        response = self.stream.receive_message(limit_s)
        if response is None:
            self.proxy.idle(self.stream)
            return None
        changed = self.proxy.watch_response(response)
        has_lost_events = changed and response.events and not changed.events
        return None if has_lost_events else changed


def is_put(txn):
    return isinstance(txn.success[0], etcd.PutRequest)


def with_put(txn, **fields):
    return txn._replace(success=(txn.success[0]._replace(**fields),)) if is_put(txn) else txn


def is_progress(response):
    return not (response.events or response.created or response.canceled)


class CreationOverwrites(Proxy):
    row, message = "create", "created twice"

    def txn(self, request):
        return self.forward(request if request.failure else request._replace(compare=()))


class UpdateKeepsValue(Proxy):
    row, message = "update", "after an update"

    def txn(self, request):
        is_update = request.compare[0].mod_revision
        return self.forward(with_put(request, value=b"", ignore_value=True) if is_update else request)


class ConflictReturnsNothing(Proxy):
    row, message = "update_conflict", "got nothing"

    def txn(self, request):
        response = self.forward(request)
        return response if response.succeeded else response._replace(responses=(etcd.RangeResponse(),))


class LaterRevisionAccepted(Proxy):
    row, message = "update_conflict", "later revision"

    def txn(self, request):
        [compare] = request.compare
        at_most = compare._replace(result=etcd.CompareResult.LESS, mod_revision=compare.mod_revision + 1)
        return self.forward(request._replace(compare=(at_most,)) if is_put(request) else request)


class DeletionOfPrefix(Proxy):
    row, message = "delete", "expected pods/a-1"

    def txn(self, request):
        [write] = request.success
        return self.forward(
            request if is_put(request) else request._replace(success=(write._replace(range_end=write.key + b"~"),))
        )


class UnconditionalDeletion(Proxy):
    row, message = "delete_conflict", "expected a conflict"

    def txn(self, request):
        return self.forward(request if is_put(request) else request._replace(compare=()))


class RevisionOfLastKey(Proxy):
    row, message = "revisions", "in the header"

    def range(self, request):
        response = self.forward(request)
        return response._replace(header=etcd.ResponseHeader(max((kv.mod_revision for kv in response.kvs), default=1)))


class TextColumn(Proxy):
    row, message = "binary_values", "after a write"

    def txn(self, request):
        return self.forward(
            with_put(request, value=request.success[0].value.partition(b"\x00")[0]) if is_put(request) else request
        )


class SmallColumn(Proxy):
    row, message = "large_values", "too long"

    def txn(self, request):
        if is_put(request) and len(request.success[0].value) > 2**20:
            raise Failed(INVALID_ARGUMENT, "data too long")
        return self.forward(request)


class PrefixWithoutSlash(Proxy):
    row, message = "list", "among similar keys"

    def range(self, request):
        return self.forward(request._replace(key=request.key.removesuffix(b"/")) if b"pods" in request.key else request)


class CaseIgnored(Proxy):
    row, message = "key_names", "expected pods/A"

    def range(self, request):
        return self.forward(request._replace(key=request.key.lower()) if request.revision or request.limit else request)


class RevisionIgnored(Proxy):
    def range(self, request):
        return self.forward(request._replace(revision=0))


class PagesAtLatest(RevisionIgnored):
    row, message = "pages", "expected pods/d="


class PastAtLatest(RevisionIgnored):
    row, message = "past_reads", "at the past revision"


class FutureAtLatest(RevisionIgnored):
    row, message = "future_reads", "expected an error"


class OtherErrorText(Proxy):
    row, message = "future_reads", "no such revision"

    def range(self, request):
        try:
            return self.forward(request)
        except Failed as failure:
            raise Failed(failure.code, str(failure).replace(FUTURE, "no such revision")) from None


class CountOfPage(Proxy):
    row, message = "counts", "limit: 1"

    def range(self, request):
        response = self.forward(request)
        return response._replace(count=len(response.kvs) + response.more)


class KeysOnlyIsEmpty(Proxy):
    row, message = "keys_only", "got nothing"

    def range(self, request):
        return self.forward(request._replace(count_only=request.keys_only))


class UpdateAsCreation(Proxy):
    row, message = "watch_events", "expected MODIFIED"

    def event(self, event):
        return event._replace(kv=event.kv._replace(create_revision=event.kv.mod_revision))


class DeletionWithoutPrevious(Proxy):
    row, message = "watch_previous_values", "got none"

    def event(self, event):
        return event._replace(prev_kv=None) if event.type == EventType.DELETE else event


class StartsTooEarly(Proxy):
    row, message = "watch_resumed", "expected ADDED pods/a-1"

    def watch_request(self, request):
        return [request._replace(start_revision=request.start_revision - 1)]


class CancellationEndsNext(Proxy):
    row, message = "watch_shared_stream", "was canceled"

    def watch_request(self, request):
        if isinstance(request, etcd.WatchCancelRequest):
            return [request, request._replace(watch_id=request.watch_id + 1)]
        return [request]


class BatchTruncated(Proxy):
    row, message = "watch_under_load", "event of the watch"

    def watch_response(self, response):
        return response._replace(events=response.events[:5] + response.events[6:])


class ProgressUnanswered(Proxy):
    row, message, timeout_s = "progress_requested", "within 1 s", 1

    def watch_response(self, response):
        return None if is_progress(response) else response


class ProgressAhead(Proxy):
    row, message = "progress_in_order", "and then delivered"

    def watch_response(self, response):
        return response._replace(header=etcd.ResponseHeader(response.header.revision + is_progress(response)))


class PeriodicProgressAhead(ProgressAhead):
    row = "progress_periodic"


class EmptyProgressAfterLargeEvent(Proxy):
    row, message = "progress_after_large_event", "notification of revision 0"
    is_after_large = False

    def watch_response(self, response):
        if is_progress(response) and self.is_after_large:
            response = response._replace(header=etcd.ResponseHeader(0))
        self.is_after_large = any(len(event.kv.value) > 500_000 for event in response.events)
        return response


class OldVersion(Proxy):
    row, message = "progress_requested", "rejects streaming lists"

    def other(self, request):
        response = self.forward(request)
        return response._replace(version="3.5.12") if isinstance(request, StatusRequest) else response


class SlowReaderSkipped(Proxy):
    row, message = "watch_slow_reader", "expected ADDED pods/a"
    has_paused = False

    def resumed(self):
        self.has_paused = True

    def event(self, event):
        return None if self.has_paused and event.kv.version == 1 else event


class LeaseIgnored(Proxy):
    row, message, timeout_s = "lease_expiry", "still exists", 1

    def txn(self, request):
        return self.forward(with_put(request, lease=0))


class LeaseEndsEarly(Proxy):
    row, message = "lease_expiry", "was deleted after"

    def txn(self, request):
        response = self.forward(request)
        if is_put(request) and request.success[0].lease and request.success[0].key.endswith(b"/b"):
            self.forward(etcd.LeaseRevokeRequest(request.success[0].lease))
        return response


class FirstLeaseKept(Proxy):
    row, message = "lease_replaced", "expected pods/renewed"

    def txn(self, request):
        is_update = request.compare[0].mod_revision
        return self.forward(with_put(request, lease=0, ignore_lease=True) if is_update else request)


class ComparisonApart(Proxy):
    row, message = "one_winner", "successes among"

    def txn(self, request):
        response = self.forward(request._replace(success=()))
        time.sleep(0.02)
        return self.forward(request._replace(compare=())) if response.succeeded else response


class StaleReplica(Proxy):
    row, message = "linearizable", "revision"

    def __init__(self, *arguments):
        super().__init__(*arguments)
        self.lock = Lock()
        self.lists = []

    def range(self, request):
        """Return the previous list, which is correct in itself."""
        if not request.range_end or request.limit or request.revision:
            return self.forward(request)
        with self.lock:
            self.lists.append(self.forward(request))
            return self.lists[-2:][0]


class VersionNotReturned(Proxy):
    row, message = "compaction_key", "version that the failed transaction has read"

    def txn(self, request):
        response = self.forward(request)
        if response.succeeded:
            return response
        [read] = response.responses
        return response._replace(responses=(read._replace(kvs=tuple(kv._replace(version=0) for kv in read.kvs)),))


class CompactedAtLatest(Proxy):
    row, message = "compacted_reads", "at the compacted revision"

    def range(self, request):
        try:
            return self.forward(request)
        except Failed as failure:
            if str(failure) != COMPACTED or request.range_end:
                raise
            return self.forward(request._replace(revision=0))


class CompactsTooMuch(Proxy):
    row, message = "compacted_reads", "which must keep it"

    def other(self, request):
        if isinstance(request, etcd.CompactionRequest):
            request = request._replace(revision=request.revision + 1)
        return self.forward(request)


class CompactedWatchSkips(Proxy):
    row, message = "compacted_watch", "expected ADDED pods/deleted"
    compacted = 0

    def other(self, request):
        if isinstance(request, etcd.CompactionRequest):
            self.compacted = request.revision
        return self.forward(request)

    def watch_request(self, request):
        return [request._replace(start_revision=max(request.start_revision, self.compacted))]


class TombstoneCompacted(CompactedWatchSkips):
    row, message = "compacted_deletion", "expected DELETED"

    def event(self, event):
        return None if event.type == EventType.DELETE and event.kv.mod_revision == self.compacted else event


class CancellationDropped(Proxy):
    """Skips ahead, if it could not tell a slow reader of a compaction."""

    row, message = "compacted_slow_watch", "expected ADDED pods/deleted"
    is_paused = False

    def paused(self):
        self.is_paused = True

    def watch_request(self, request):
        if self.is_paused and request.key.endswith(b"pods/"):
            self.is_paused = False
            return [request._replace(start_revision=0)]
        return [request]


class OvertakenWatchSkips(SlowReaderSkipped):
    row, message = "compacted_slow_watch", "expected MODIFIED nodes/a"

    def event(self, event):
        return None if self.has_paused and event.kv.version == 3 else event


class LargeValueFails(Proxy):
    """The code would also suit a transient error."""

    row, message = "large_values", "larger than max"

    def txn(self, request):
        if is_put(request) and len(request.success[0].value) > 2**20:
            raise Failed(RESOURCE_EXHAUSTED, "grpc: received message larger than max")
        return self.forward(request)


class Minimal(Proxy):
    """Has only what Kubernetes uses, as kine."""

    def __init__(self, *arguments):
        super().__init__(*arguments)
        self.written = set()

    def range(self, request):
        response = self.forward(request._replace(sort_order=0))
        return response._replace(kvs=tuple(kv._replace(version=0) for kv in response.kvs))

    def txn(self, request):
        if len(request.compare) != 1:
            raise Failed(UNKNOWN, "unsupported transaction")
        [compare] = request.compare
        if compare.target == etcd.CompareTarget.VERSION and compare.key != b"compact_rev_key":
            raise Failed(UNKNOWN, "unsupported transaction")
        if is_put(request):
            self.written.add(compare.key)
        elif compare.key not in self.written:
            request = request._replace(compare=())
        if not is_put(request):
            request = request._replace(success=(request.success[0]._replace(prev_kv=True),))
        response = self.forward(request)
        if response.succeeded and not is_put(request):
            [deleted] = response.responses
            previous = tuple(kv._replace(version=0) for kv in deleted.prev_kvs)
            response = response._replace(responses=(deleted._replace(prev_kvs=previous),))
        return response if response.succeeded else response._replace(header=etcd.ResponseHeader(1))

    def other(self, request):
        if isinstance(request, etcd.DeleteRangeRequest | etcd.LeaseKeepAliveRequest):
            raise Failed(UNIMPLEMENTED, "not implemented")
        return self.forward(request)


FAULTS = [each for each in [*globals().values()] if isinstance(each, type) and issubclass(each, Proxy) and each.row]
