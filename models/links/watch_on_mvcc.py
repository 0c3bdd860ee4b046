"""The store of each member removes only the records that `watch` lets it remove."""

from collections.abc import Iterator

from kubeproof.models import mvcc as lower
from kubeproof.models import watch as upper
from kubeproof.models.logic import Formula, Script
from kubeproof.models.logic.links import Call, Joint, Link
from kubeproof.models.mvcc import Key, Revision
from kubeproof.models.watch import Member

SIZES = {**lower.mvcc.universes[0], **upper.watch.universes[0]}

link = Link(
    lower.mvcc,
    upper.watch,
    "A compaction removes only what is older than the compact revision.",
    shared={lower.revision_0.symbol: upper.revision_0.symbol},
    each=Member,
    universes=(SIZES, {**SIZES, "member": 2}),
    inputs={lower.compact: ("r",)},
)
mvcc = link.below


@link.step
def compact(do: Joint, m: Member, r: Revision) -> None:
    """A member compacts."""
    do.below(lower.compact)
    do.above(upper.compact, proves=("not_compacted",))


@link.step
def remove_older(do: Joint, m: Member, r: Revision, k: Key, p: Revision) -> None:
    """A record is removed that a later one replaces."""
    do.below(lower.compact_remove)
    do.above(upper.compact_remove, proves=("before_compact_revision",))


@link.step
def remove_tombstone(do: Joint, m: Member, k: Key, p: Revision) -> None:
    """A tombstone is removed."""
    do.below(lower.compact_remove_tombstone)
    do.above(upper.compact_remove, r=p, proves=("before_compact_revision",))


@link.step
def remove_deletion(do: Joint, m: Member, k: Key) -> None:
    """An older release removes the tombstone at the compact revision."""
    do.below(lower.compact_remove_deletion)
    do.above(upper.compact_remove_deletion)


@link.step
def restore_snapshot(do: Joint, m: Member, n: Member, r: Revision) -> None:
    """A member gets the backend of another, and restarts its store from that."""
    do.below(lower.restart, state_of=n)
    do.above(upper.restore_snapshot)


@link.product.invariant
def same_compact_revision(m: Member) -> Formula:
    return upper.compact_revision(m) == mvcc.compact_revision(m)


link.close(below=("kept_is_recorded",))


def add_compactions(calls: list[Call]) -> Iterator[str | Call]:
    """Yield the steps of a script of `watch`. A compaction finds two changes of a key in the store."""
    for name, fixed in calls:
        if name == "compact":
            yield from link.name_below([*lower.txn(1, "txn_put_new"), *lower.txn(2, "txn_put")])
        if name == "compact_remove":
            yield from ("mvcc_compact_index", "remove_older")
        else:
            yield name, fixed


link.run_witnesses(add_compactions, {"value": 1, "version": 2})

link.product.mutant(
    "etcd_18089",
    "The store removes the tombstone at the compact revision, and a watcher from there misses the deletion.",
    breaks="reliable",
    without=["remove_tombstone.mvcc_before_compact_revision"],
    script=Script(
        (
            *(*link.name_below(lower.created_and_deleted), *upper.applies(1), *upper.applies(2)),
            *(("compact", {"r": 2}), "mvcc_compact_index", "remove_older", "remove_tombstone"),
            *("watch_create", "sync_nothing", *upper.applies(3), "receive_events"),
        ),
        {**upper.one, **lower.one_key},
    ),
)
