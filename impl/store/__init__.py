r"""etcd's store: revisions, ranges, transactions, compaction, leases and watches, on a backend with explicit sync points.

>>> from kubeproof.impl.store import Server
>>> from kubeproof.impl.store.requests import PutRequest, RangeRequest
>>> server = Server.alone()
>>> server.answer(PutRequest(b"a", b"1"), now_ms=0)
PutResponse(header=ResponseHeader(revision=2), prev_kv=None)
>>> every_key_from_a = server.answer(RangeRequest(b"a", b"\x00"), now_ms=0)
>>> every_key_from_a.kvs
(KeyValue(key=b'a', create_revision=2, mod_revision=2, version=1, value=b'1', lease=0),)

`Server.do` returns the changes, too: the events for watchers, each with the previous value. Behind consensus, call `check` on
the member that receives the request of a client, `apply` with each committed entry on every member, and `read` on the member
that serves a read. Time and ids are arguments; `export` and `restore` turn a server into an immutable, canonical value and
back.

A server has a `WatchHub`, which every write transaction notifies. On a stream, a client creates and cancels watches and
requests progress.

>>> from kubeproof.impl.store.requests import WatchCreateRequest
>>> server.watches.open_stream(0)
>>> server.watches.request(0, WatchCreateRequest(b"a", b"\x00", start_revision=1, prev_kv=True))
>>> created, events = server.watches.settle()[0]
>>> created.created, [event.kv.mod_revision for event in events.events]
(True, [2])

A watcher is in one of four groups, from which these steps move it:

- synced: a write: the events of its revision are one response. If the stream is full (128 responses), the watcher becomes a
  victim.
- unsynced: `sync_unsynced`: up to 512 watchers, those furthest behind first, get at most 1,000 revisions of the history each. A
  watcher that has all of it is synced; one that is behind the compact revision is canceled with this revision.
- victim: `retry_victims`: its response is sent when there is capacity; then it is synced or unsynced.
- compacted: none: it was canceled, and its id is taken until the client cancels it.

Watchers are indexed by key, and ranges that start after the changed key are skipped, so an event costs about the same for each
of its watchers, however many others there are. The history is read only as far as the stream has capacity for it.

A crash loses exactly what was written to the backend since the last commit (`Backend.crash`, then `Server.start` on the same
backend). Commits happen:

- when a transaction ends and the batch has grown to `Backend.batch_limit` writes (etcd: 10,000, or every 100 ms: call
  `commit`);
- when a compaction is scheduled, before it removes anything, and after each full batch of records that it has removed; for a
  physical one also at its end.

The writes of an entry and its index in the log (`consistent_index`) are in one batch, so a restarted member knows which entries
to apply again. A compaction has two marks: `scheduled` is written before the first record is removed, `finished` with the last.
A restart between the two continues the compaction, and takes the current revision from the mark if the records of the last
revisions are already removed.

The files, in reading order:

- requests.py, errors.py: request and response types, named as in etcd's rpc.proto.
- records.py: a record for each version of a key, by (main, sub) revision; records are never replaced.
- key_index.py, tree_index.py, sorted_keys.py: the revisions of each key, in generations from put to tombstone; all keys in
  order.
- mvcc.py: the store: reads at any revision since the last compaction, write transactions with one main revision each.
- ranges.py, transactions.py: ranges, puts, deletions and transactions on it.
- validation.py, sizes.py: requests that are rejected before consensus.
- backend.py: data on disk, and data that is not written yet.
- compaction.py, hash_kv.py: removing old revisions; comparing members.
- lessor.py: leases, and the member that keeps their time.
- watch.py, watch_group.py, watch_fragments.py, watch_state.py: watches and their streams: which events are sent to which
  watcher, and when.
- server.py, state.py: a member's server without consensus, and its whole state as one value.
- bugs.py, versions.py: documented bugs as switches, and release lines.

The store differs from etcd's in this:

- A new primary does not spread leases that would expire together. Expired leases that wait for their revocation are reported at
  every `tick`, without rate limit or retry interval (lessor.go).
- A compaction at revision 0 continues after a crash; etcd ignores its mark.
- The length of an entry includes 13 bytes for the request's header; on some members of a real cluster it is 14.
- Batches of a compaction count only removed records; etcd counts all records that it reads.
- A stream is one queue. In etcd, answers to requests and events are sent on two channels that race: events wait for the
  creation of their watch, but a progress response that is overtaken by a creation counts as progress of the new watch, too.
- Responses that wait for a watch are dropped when the client cancels it; etcd may keep them, for a later watch with the same
  id.
- The length of a watch response, which determines its fragments, includes cluster and member ids of 10 bytes; real ones may
  have 9.
- For a range with a limit and ascending keys, 3.7 reads only as many records as it returns, and one more. The reference reads
  all of them, so it panics if `second_change_compacted` has removed any.
- Alarms and quotas (`ErrNoSpace`) and authentication are not in this layer.
"""

from kubeproof.impl.store.backend import Backend, Committed
from kubeproof.impl.store.bugs import KNOWN_BUGS, Bugs, as_released
from kubeproof.impl.store.errors import StoreError, StorePanic
from kubeproof.impl.store.hash_kv import HashKV, hash_kv
from kubeproof.impl.store.lessor import Lessor
from kubeproof.impl.store.mvcc import Store, WriteTransaction
from kubeproof.impl.store.records import Event, EventType, KeyValue, Revision
from kubeproof.impl.store.server import Applied, Options, Server
from kubeproof.impl.store.state import ServerState
from kubeproof.impl.store.versions import Version
from kubeproof.impl.store.watch import WatchHub, WatchOptions
from kubeproof.impl.store.watch_state import StreamState

__all__ = [
    "KNOWN_BUGS",
    "Applied",
    "Backend",
    "Bugs",
    "Committed",
    "Event",
    "EventType",
    "HashKV",
    "KeyValue",
    "Lessor",
    "Options",
    "Revision",
    "Server",
    "ServerState",
    "Store",
    "StoreError",
    "StorePanic",
    "StreamState",
    "Version",
    "WatchHub",
    "WatchOptions",
    "WriteTransaction",
    "as_released",
    "hash_kv",
]
