"""The checks of watch progress notifications in `kubeproof conform store`, which tests a store for use with Kubernetes.

Such a notification says "you have all events up to revision N". kube-apiserver relies on it to serve consistent lists from its
watch cache. If it is slow, those lists stall; if it overtakes an event, they are stale. Kubernetes requests progress only from
certain versions of etcd, and current releases reject streaming lists with any other. needs.py lists the checks.

Those versions start at 3.4.31 and 3.5.13. With a store that reports an older version, Kubernetes 1.32 and all releases from
1.34 on reject streaming lists, so `progress_requested` is violated. For any other release, as with `--release 1.33`, that need
is `ignored`.
"""

import time
from collections.abc import Sequence
from contextlib import ExitStack
from random import Random
from statistics import median

from kubeproof.conformance.conform.store.probe import CLIENTS, Ignored, Probe, Undecided
from kubeproof.conformance.conform.store.watch import Watch, open_watch
from kubeproof.conformance.record.etcd.client import PERMISSION_DENIED, Failed
from kubeproof.conformance.record.etcd.workload import is_progress_requested
from kubeproof.conformance.run.results.findings import AnyFinding, Excuse, Releases
from kubeproof.impl.etcd.requests import StatusRequest

BLOCK_S = 3.0
"""The time for which a read waits for the watch cache (storage/cacher/watch_cache.go: blockTimeout)."""
WRITES = 40
"""The number of writes of each client."""
LARGE_EVENTS = (100_000, 600_000, 1_000_000, 1_400_000)
"""The sizes of values in bytes. These are not repeated for longer, since each stays in the store until a compaction."""
NO_REQUESTS = "no-requests"
"""The code for a store that reports no version of which Kubernetes requests progress."""


def _gets_no_requests(finding: AnyFinding, probe: Probe) -> bool:
    return finding.code == NO_REQUESTS and not is_progress_requested(probe.version or "")


EXCUSES = tuple(
    Excuse(
        "lists_from_store",
        "Kubernetes requests no progress of this store, and lists from the store instead of its cache",
        ("progress_requested",),
        releases,
        _gets_no_requests,
    )
    for releases in (Releases(fixed_in=(1, 32)), Releases((1, 33), (1, 34)))
)
"""In these releases `WatchList` is off by default (apiserver, pkg/features/kube_features.go, and storage/cacher/cacher.go)."""


def check_progress_requested(probe: Probe) -> None:
    """On request, all watches of a stream soon learn the latest revision, also if no key of theirs has changed."""
    why = _explain_no_requests(probe)
    effect = "and then rejects streaming lists and new watches with bookmarks; see --release for older ones"
    probe.require(not why, f"{why}, {effect}", NO_REQUESTS)
    if why:
        return
    delays_s = []
    with open_watch(probe) as pods:
        idle = pods.stream.create("empty/")
        for name in ("pods/a", "nodes/a", "nodes/a"):
            revision = probe.put(name)
            notified = _wait_for_revision((pods, idle), revision)
            for watch in (pods, idle):
                problem = f"{watch} got no notification of revision {revision} within {probe.timeout_s:g} s of requests"
                probe.require(watch in notified, problem, detail=f"{watch.case} after a write of {name}")
            if notified:
                delays_s.append(max(notified.values()))
    # Periodic notifications must not pass for responses. The median allows for one of them by chance, and for one stall.
    delay_s = median(delays_s or [0])
    problem = f"requested progress notifications take {delay_s:.1f} s, but Kubernetes waits only {BLOCK_S:g} s"
    probe.require(delay_s <= BLOCK_S, problem)


def check_progress_in_order(probe: Probe) -> None:
    """A requested notification is never ahead of events: neither during writes, nor while a watch catches up."""
    _require_requests(probe)
    for _ in probe.repeat_race(CLIENTS * WRITES + 1):
        _race_progress(probe)


def _race_progress(probe: Probe) -> None:
    with open_watch(probe) as live:

        def write(client: int) -> None:
            for _ in range(WRITES):
                probe.put(f"pods/{client}")
                live.stream.request_progress()

        probe.run_clients(write)
        _expect_order(probe, live)
    with open_watch(probe, start=live.start) as resumed:
        resumed.stream.request_progress()
        _expect_order(probe, resumed)


def check_progress_after_large_event(probe: Probe) -> None:
    """A request while a large event is on its way, or just after it, gets a revision and does not stall the watch (kine#568)."""
    _require_requests(probe)
    random = Random(0)
    probe.is_racing = True
    with ExitStack() as streams:
        watch = streams.enter_context(open_watch(probe))
        for size in LARGE_EVENTS:
            probe.attempts += 1
            probe.put("pods/a", random.randbytes(size))
            watch.stream.request_progress()
            has_arrived = watch.expect_changes("with a large event")
            watch.stream.request_progress()
            revision = probe.put("nodes/a")
            is_notified = bool(_wait_for_revision([watch], revision))
            # etcd's client would resume from there.
            probe.require(
                not watch.has_empty_progress, f"after a value of {size:,} bytes, {watch} got a notification of revision 0"
            )
            probe.require(
                is_notified, f"after a value of {size:,} bytes, {watch} got no notification within {probe.timeout_s:g} s"
            )
            if not (has_arrived and is_notified):  # A watch that has stalled would show nothing more.
                watch.expect_progress_in_order()
                watch = streams.enter_context(open_watch(probe))
        _expect_order(probe, watch)


def check_progress_periodic(probe: Probe) -> None:
    """An idle watch is notified without a request, and not ahead of events."""
    with open_watch(probe) as watch:
        probe.put("pods/a")
        probe.put("nodes/a")
        is_notified = watch.stream.wait(lambda: watch.progress > 0)
        probe.put("pods/a")
        watch.expect_changes()
        watch.expect_progress_in_order()
    if not is_notified:
        raise Ignored(
            f"none within {probe.timeout_s:g} s; etcd sends one in 10 minutes, see its --watch-progress-notify-interval"
        )


def _require_requests(probe: Probe) -> None:
    if why := _explain_no_requests(probe):
        raise Ignored(f"{why}, and lists from the store instead of its cache")


def _explain_no_requests(probe: Probe) -> str:
    """Return why Kubernetes requests no progress of this store, or "" if it does."""
    try:
        version = probe.call(StatusRequest()).version
    except Failed as failure:
        if failure.is_transient or failure.code == PERMISSION_DENIED or probe.version is not None:
            raise
        return f"Kubernetes requests no progress, since Status fails ({failure})"
    return "" if is_progress_requested(version) else f"Kubernetes requests no progress of version {version!r}"


def _wait_for_revision(watches: Sequence[Watch], revision: int) -> dict[Watch, float]:
    """Request progress on the stream of some watches. Returns the seconds after which each has learned of a revision."""
    started = time.monotonic()
    delays_s: dict[Watch, float] = {}
    for watch in watches:
        watch.last_progress = 0  # An earlier notification that was ahead is no response.

    def have_all_learned() -> bool:
        for watch in watches:
            if watch.last_progress >= revision:
                delays_s.setdefault(watch, time.monotonic() - started)
        return len(delays_s) == len(watches)

    watches[0].stream.wait(have_all_learned, requests_progress=True)
    return delays_s


def _expect_order(probe: Probe, watch: Watch) -> None:
    _wait_for_revision([watch], probe.put("nodes/a"))
    probe.put("pods/last")  # A notification may also be ahead of the store itself.
    watch.expect_changes()
    watch.expect_progress_in_order()
    if not watch.progress:
        raise Undecided(f"{watch} got no progress notification")
