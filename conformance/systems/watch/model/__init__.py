"""The model with which `kubeproof explore` checks that etcd's watches never lose, repeat or reorder an event.

`model` assembles it. Each `member` runs the real watch code of impl/store, and applies one common log at its own pace. A `client`
resumes its watches at any member when its stream breaks. As in etcd, a watch is "synced" if it is up to date, "unsynced" while it
catches up from the history, and a "victim" while its response waits because the stream's channel is full.

Components are `member 0`, ..., `client 0`, ..., and the `log`. A member's state is that of its server, including watches and
streams, and the entries that it has received; a client's state is the events received by each of its watches, and the member at
which its stream ends.

These are the events. "One of `crashes`" means that the event uses up one unit of that budget, which is an option of `model`.

- `propose`, `propose_compaction`: the next write of a script, or a compaction, is appended to the log; one of `proposals`,
  `compactions`.
- `apply`, `replay`: a member applies the next entry: its synced watches are notified, or become victims.
- `backend_commit`, `crash`: all writes so far survive a crash; a crash ends all streams of the member, which restarts
  immediately; one of `crashes`.
- `open_stream`: a client opens a stream at any member, with all its watches: at first from revision `start`, later after the
  last revision that it has received, as an event or as progress.
- `sync_unsynced`: the watch that is furthest behind reads `batch` revisions of the history, or is canceled if they are
  compacted.
- `retry_victims`: responses that found no capacity are put on their streams, as far as there is capacity now.
- `send`: the first response on a stream arrives at its client.
- `request_progress`, `notify_progress`: a client requests progress; with `notifications` the periodic notifications are due.
  One of `progress`.
- `stream_ends`: a stream breaks, and all responses waiting on it are lost; one of `breaks`.
- `restore_snapshot`: a member that lags behind gets the store of another one, and its streams continue; one of `snapshots`.

The oracle is the result of the log (conformance/systems/store/model/history.py), without index, backend or compaction. In every
state each client is compared with it. These invariants have the same names and meanings as in models/watch: etcd's API
guarantees, and further checks of its robustness tests.

Two more properties say that no watch gets stuck. From every reachable state, some path without further writes or faults must lead
to a goal. They do not say that every run takes that path.

- `catches_up`: the goal is that each watch has received all its events, or was canceled because they are compacted.
- `progress_is_told`: the goal is that each open watch was notified of the current revision. It is checked only with the option
  `any_progress`, which allows any number of requests. It exempts the states in which a watch waits for a later revision, since
  etcd then reports no progress on its stream (watchable_store.go, progressIfSync). That includes a watch that was just resumed at
  the next revision.

The search must also reach each of these witnesses that its options allow, so that the properties do not hold for lack of a case:
a victim, a canceled watch, a watch of a future revision, a stream that broke after it had delivered events, and a notification of
progress. properties.py defines the properties and the witnesses.

The model makes these abstractions:

- The log is assumed, as for the store. It is a script: each revision has the same changes in all runs, but compactions happen
  at any moment. With `mixed` the script has a transaction with two keys, a deletion, and a key that not every watch wants.
- Responses in flight wait on the stream. A client that does not read is one to which nothing is sent for a while: the channel
  has capacity for `room` responses. Further delays by a network would only lengthen the same queue.
- The creation of a watch is confirmed in the same step. Until then its client could receive nothing else.
- Records of a compaction are removed immediately, and a snapshot comes from a member with a higher revision. Later removal of
  records, and crashes in between, are explored in `store-...`.
- Watches that begin "now" (start revision 0), cancellation by clients, fragments and previous values are not explored here, but
  covered by the tests of the hub (tests/impl/store/test_watch_promises.py).
- Notifications are not required by the specification, premature ones are not modelled there, and a response is a set of events.
"""

from kubeproof.conformance.systems.watch.model.model import WatchSystem, model

__all__ = ["WatchSystem", "model"]
