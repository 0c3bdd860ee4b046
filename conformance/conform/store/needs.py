"""The checklist of `kubeproof conform store`: everything that Kubernetes needs of etcd or a replacement.

Each `Need` has its id, the function that checks it, what breaks in Kubernetes without it, and the Kubernetes code that relies
on it. campaign.py runs them in this order. Sources are below pkg/storage of k8s.io/apiserver v0.36, unless they name another
module.
"""

from collections.abc import Callable
from typing import NamedTuple

from kubeproof.conformance.conform.store import compaction, concurrency, events, extras, leases, progress, reads, writes
from kubeproof.conformance.conform.store.probe import Probe, Verification


class Need(NamedTuple):
    """A row of the result. `check` returns if the store meets the need, and raises otherwise."""

    id: str
    check: Callable[[Probe], None]
    reason: str
    """What breaks in Kubernetes without it, or why nothing does."""
    source: str


NEEDS = (
    Need("create", writes.check_create, "a second creation overwrites an object", "etcd3/store.go: Create"),
    Need("update", writes.check_update, "acknowledged updates are lost", "etcd3/store.go: GuaranteedUpdate"),
    Need(
        "update_conflict",
        writes.check_update_conflict,
        "stale clients overwrite newer objects, and two candidates get one Lease",
        "etcd3/store.go: GuaranteedUpdate",
    ),
    Need("delete", writes.check_delete, "deleted objects remain, or others vanish", "etcd3/store.go: conditionalDelete"),
    Need(
        "delete_conflict",
        writes.check_delete_conflict,
        "deletions bypass preconditions and new finalizers",
        "etcd3/store.go: conditionalDelete",
    ),
    Need(
        "revisions",
        writes.check_revisions,
        "a stale cache passes for a current one",
        "etcd3/store.go: GetCurrentResourceVersion",
    ),
    Need("binary_values", writes.check_binary_values, "protobuf and encrypted objects are corrupted", "etcd3/store.go: Get"),
    Need("large_values", writes.check_large_values, "large Secrets and CRDs cannot be stored", "etcd3/store.go: Create"),
    Need("list", reads.check_list, "lists lack objects, or have those of other namespaces", "etcd3/store.go: GetList"),
    Need("key_names", reads.check_key_names, "different names collide, or pages skip objects", "etcd3/store.go: prepareKey"),
    Need("pages", reads.check_pages, "informers start from a state that never existed", "etcd3/watcher.go: sync"),
    Need("counts", reads.check_counts, "lists end early, and remainingItemCount is wrong", "etcd3/store.go: GetList, Stats"),
    Need("keys_only", reads.check_keys_only, "the cost of lists is misjudged in flow control", "etcd3/store.go: getKeys"),
    Need("past_reads", reads.check_past_reads, "lists at an exact resourceVersion are wrong", "etcd3/store.go: GetList"),
    Need(
        "future_reads",
        reads.check_future_reads,
        "clients do not learn that their resourceVersion is too large",
        "etcd3/store.go: GetList",
    ),
    Need("watch_events", events.check_watch_events, "caches differ from the store permanently", "etcd3/watcher.go: transform"),
    Need(
        "watch_previous_values",
        events.check_watch_previous_values,
        "watches fail, or report deletions with the wrong object",
        "etcd3/event.go: parseEvent",
    ),
    Need(
        "watch_resumed",
        events.check_watch_resumed,
        "changes between a list and its watch are lost or repeated",
        "etcd3/watcher.go: startWatching",
    ),
    Need(
        "watch_shared_stream",
        events.check_watch_shared_stream,
        "the end of one watch silences others",
        "go.etcd.io/etcd/client/v3, watch.go: dispatchEvent",
    ),
    Need(
        "watch_under_load",
        events.check_watch_under_load,
        "caches of a busy cluster miss changes",
        "etcd3/watcher.go: startWatching",
    ),
    Need(
        "watch_slow_reader",
        events.check_watch_slow_reader,
        "the caches of a paused or busy API server stay behind permanently",
        "etcd3/watcher.go: queueEvent",
    ),
    Need(
        "progress_requested",
        progress.check_progress_requested,
        "consistent lists wait 3 s for the cache, and streaming lists fail",
        "cacher/watch_cache.go: waitUntilFreshAndBlock",
    ),
    Need(
        "progress_in_order",
        progress.check_progress_in_order,
        "consistent lists are stale, and resumed watches lose events",
        "cacher/watch_cache.go: UpdateResourceVersion",
    ),
    Need(
        "progress_after_large_event",
        progress.check_progress_after_large_event,
        "one large Secret or CRD stalls a cache",
        "cacher/watch_cache.go: waitUntilFreshAndBlock",
    ),
    Need(
        "progress_periodic",
        progress.check_progress_periodic,
        "wrong ones make resumed watches lose events; without any, idle watches list again more often",
        "cacher/lister_watcher.go: Watch",
    ),
    Need(
        "lease_expiry",
        leases.check_lease_expiry,
        "Events pile up, and dead API servers stay in the kubernetes Service",
        "etcd3/lease_manager.go: GetLease",
    ),
    Need(
        "lease_replaced",
        leases.check_lease_replaced,
        "live API servers drop out of the kubernetes Service",
        "k8s.io/kubernetes, pkg/controlplane/reconcilers/lease.go: UpdateLease",
    ),
    Need("one_winner", concurrency.check_one_winner, "two candidates become leader", "etcd3/store.go: GuaranteedUpdate"),
    Need(
        "linearizable",
        concurrency.check_linearizable,
        "reads miss acknowledged writes, or do not match their resourceVersion",
        "etcd3/store.go: Get, GetList",
    ),
)

COMPACTION_NEEDS = (
    Need("compaction_key", compaction.check_compaction_key, "the store is never compacted", "etcd3/compact.go: Compact"),
    Need(
        "compacted_reads",
        compaction.check_compacted_reads,
        "objects vanish, or old pages are wrong instead of 410 Gone",
        "etcd3/errors.go: interpretListError",
    ),
    Need(
        "compacted_watch",
        compaction.check_compacted_watch,
        "caches miss changes instead of listing again",
        "etcd3/errors.go: interpretWatchError",
    ),
    Need(
        "compacted_deletion",
        compaction.check_compacted_deletion,
        "a deleted object stays in caches permanently",
        "etcd3/watcher.go: startWatching",
    ),
    Need(
        "compacted_slow_watch",
        compaction.check_compacted_slow_watch,
        "the caches of a paused or busy API server miss changes instead of listing again",
        "etcd3/watcher.go: startWatching",
    ),
)

_CLIENT = "go.etcd.io/etcd/client/v3, kubernetes/client.go"
EXTRAS = (
    Need("key_versions", extras.check_key_versions, "Kubernetes reads no version of an object's key", "etcd3/store.go"),
    Need("plain_writes", extras.check_plain_writes, "Kubernetes writes only in transactions", _CLIENT),
    Need("general_transactions", extras.check_general_transactions, "Kubernetes writes one key at a time", _CLIENT),
    Need(
        "unknown_key_conflict",
        extras.check_unknown_key_conflict,
        "Kubernetes deletes only keys that it has read",
        "etcd3/store.go: conditionalDelete",
    ),
    Need("sorted_lists", extras.check_sorted_lists, "Kubernetes requests no order", _CLIENT),
    Need("lease_renewal", extras.check_lease_renewal, "Kubernetes only grants leases", "etcd3/lease_manager.go"),
)
"""What etcd does beyond the needs. A store that differs here does not fail."""

SPANS: dict[str, Callable[[Probe], Verification]] = {
    "compacted_watch": compaction.span_compacted_watch,
    "compacted_reads": compaction.span_compacted_reads,
    "revisions": writes.span_revisions,
    "list": reads.span_list,
    "pages": reads.span_pages,
    "past_reads": reads.span_past_reads,
    "watch_previous_values": events.span_watch_previous_values,
    "watch_resumed": events.span_watch_resumed,
    "lease_expiry": leases.span_lease_expiry,
    "lease_replaced": leases.span_lease_replaced,
}
"""The checks that span a fault, by their need, in the order in which they start: a compaction discards what was before it."""
SPANS_WITHOUT_HISTORY = "revisions", "list"
"""Those that also work if the fault is aimed at a compaction of the latest revision."""
NOT_REPEATED = frozenset(
    (
        "large_values",
        "watch_under_load",
        "watch_slow_reader",
        "progress_after_large_event",
        "progress_periodic",
        "compacted_slow_watch",
    )
)
"""The needs whose costly checks run only once, after the last fault. The result names them."""
RACES = frozenset(("watch_under_load", "progress_in_order", "one_winner", "linearizable"))
"""The needs whose checks are repeated for `--duration`, after the last fault."""
MOSTLY_WAITING = (("watch_resumed", "lease_expiry", "lease_replaced"), ("watch_slow_reader", "progress_periodic"))
"""The needs of a group are checked together, at all members at the same time. No short lease may wait for a backlog."""
