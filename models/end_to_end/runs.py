"""Runs that test the path of a write: what must be possible, and what each guard and property prevents."""

from kubeproof.models.end_to_end.state import (
    Member,
    Request,
    acknowledged,
    base,
    binds,
    content,
    content_at,
    creates_on_update,
    deletes,
    end_to_end,
    finalized,
    finalizes,
    got_content,
    got_revision,
    in_background,
    is_kept,
    is_written,
    key,
    overtaken,
    preceded,
    read_key,
    revision,
    revision_0,
    stored,
    terminating,
    uid,
    version,
    wrote,
)
from kubeproof.models.logic import (
    exists,
    forall,
)
from kubeproof.models.logic.specification import Script, Steps
from kubeproof.models.mvcc import Revision, next_to
from kubeproof.models.raft import Index
from kubeproof.models.reads import Read

# ---- witnesses

one_key = {
    "member": 2,
    "server": 1,
    "request": 5,
    "read": 1,
    "key": 1,
    "content": 3,
    "uid": 2,
    "node": 2,
    "index": 5,
    "revision": 5,
}


def commit(q: int, m: int = 0, outcome: str = "apply") -> Steps:
    """A member gets and applies a request."""
    return ("deliver", {"m": m, "q": q}), (outcome, {"m": m, "q": q})


def write(send: str, q: int) -> Steps:
    """A request is sent, and member 0 applies it."""
    return (send, {"q": q}), *commit(q)


created: Steps = (*write("send_creation", 0), "read")
updated: Steps = (*created, *write("send_update", 1))
removed: Steps = (*created, *write("send_removal", 1))
race: Steps = (*created, ("send_binding", {"q": 1}), ("send_binding", {"q": 2}))
"""Two schedulers bind one pod, and both pass the server's check."""

end_to_end.sometimes(
    "two_schedulers_race",
    "Two schedulers bind one pod, and the server crashes. One binding succeeds, also at a member that applies the log later.",
    Script((*race, "crash", *commit(1), *commit(2, outcome="reject"), *commit(0, m=1), *commit(1, m=1), "acknowledge"), one_key),
    exists(Index, Revision, Request, lambda i, r, q: acknowledged(i, r, q) & binds(q)),
)
end_to_end.sometimes(
    "read_from_snapshot",
    "A write is acknowledged. A member that starts from a snapshot applies an update, and serves that to a later read.",
    Script(
        (
            *(*created, "acknowledge", ("install_snapshot", {"m": 1, "n": 0}), "request_read"),
            *(("send_update", {"q": 1}), *commit(1, m=1), ("confirm_read", {"m": 1}), ("serve_read", {"m": 1})),
        ),
        one_key,
    ),
    exists(Read, Revision, lambda g, r: preceded(g, r) & (r < got_revision(g)) & (got_content(g) != content_at(r))),
)
end_to_end.sometimes(
    "last_finalizer_removes_successor",
    "A request removes the last finalizer of an object that is deleted and created again meanwhile: the new one is removed.",
    Script((*removed, *write("send_creation", 2), "read", *write("send_overtaken_removal", 3)), one_key),
    exists(Request, lambda q: overtaken(q) & (version(q) != revision_0) & (uid(content(q)) != uid(content_at(version(q))))),
)
end_to_end.sometimes(
    "deletion_ignores_new_finalizer",
    "An object gets a finalizer after a DELETE without a resourceVersion has found none, and is removed nevertheless.",
    Script((*updated, "read", *write("send_overtaken_removal", 2)), one_key),
    exists(Request, lambda q: overtaken(q) & ~finalizes(q) & is_kept(content_at(base(q)))),
)
end_to_end.sometimes(
    "update_creates_deleted_object",
    "A server-side apply, or an update of a type such as Lease, names a version of a deleted object and no UID, and creates it.",
    Script((*removed, *write("send_creation", 2)), one_key),
    exists(Revision, Request, lambda r, q: wrote(r, q) & (base(q) == revision_0) & is_written(version(q)) & (version(q) < r)),
)
end_to_end.sometimes(
    "background_deletion_drops_finalizer",
    "A DELETE with the propagationPolicy Background removes an object that has the finalizer orphan or foregroundDeletion.",
    Script(removed, one_key),
    exists(Revision, Request, lambda r, q: wrote(r, q) & deletes(q) & ~finalizes(q) & finalized(content_at(base(q)))),
)

EXCEPTIONS = (
    "last_finalizer_removes_successor",
    "deletion_ignores_new_finalizer",
    "update_creates_deleted_object",
    "background_deletion_drops_finalizer",
)
"""The witnesses of the theorem's exceptions."""

# ---- mutants


def fit(writes: int, members: int = 1) -> dict[str, int]:
    """Return the least sizes for so many writes. Each mutant of a property is checked in them."""
    return {**one_key, "member": members, "content": 2, "request": writes + 1, "index": writes + 1, "revision": writes + 1}


def acknowledges(q: int) -> tuple[str, dict[str, int]]:
    """Member 0 reports the success of a request."""
    return "acknowledge", {"m": 0, "q": q}


names_first_version = forall(Request, lambda q: (base(q) == revision_0) | next_to(revision_0, version(q)))
members_disagree: Steps = (*write("send_creation", 0), "acknowledge", ("send_creation", {"q": 1}), *commit(1, m=1))
reads_at_lagging_member: Steps = ("request_read", ("confirm_read", {"m": 1}), ("serve_read", {"m": 1}))

end_to_end.never(
    "members_apply_different_entries",
    "A write is acknowledged, and another member makes its revision of another write.",
    breaks="no_acknowledged_write_is_lost",
    without=["deliver.same_entry"],
    script=Script(members_disagree, fit(2, members=2)),
)
end_to_end.never(
    "removal_is_lost",
    "A removal is acknowledged, and another member makes its revision of an update.",
    breaks="no_acknowledged_write_is_lost",
    without=["deliver.same_entry"],
    script=Script((*removed, acknowledges(1), *commit(0, m=1), ("send_update", {"q": 2}), *commit(2, m=1)), fit(3, members=2)),
)
end_to_end.never(
    "binding_is_lost",
    "A binding is acknowledged, and another member makes its revision of another binding.",
    breaks="no_acknowledged_write_is_lost",
    without=["deliver.same_entry"],
    script=Script((*race, *commit(1), acknowledges(1), *commit(0, m=1), *commit(2, m=1)), fit(3, members=2)),
)
end_to_end.never(
    "revision_is_made_early",
    "A write is acknowledged at the second index, and another member has made its revision of another write at the first.",
    breaks="no_acknowledged_write_is_lost",
    without=["deliver.same_entry"],
    script=Script((("deliver", {"m": 0, "q": 2}), ("reject", {"m": 0, "q": 2}), *members_disagree), fit(2, members=2)),
)
end_to_end.never(
    "revision_is_made_twice",
    "A creation is acknowledged, and the same member gives its revision to a removal, too.",
    breaks="no_acknowledged_write_is_lost",
    without=["apply.next_revision"],
    script=Script(
        (*created, "acknowledge", *write("send_removal", 1)),
        fit(2),
        ends=forall(Member, Revision, Request, lambda m, r, q: stored(m, r, q) >> (r == revision(m))),
    ),
)
end_to_end.never(
    "member_skips_write",
    "A creation is acknowledged, and another member passes its entry without applying it.",
    breaks="no_acknowledged_write_is_lost",
    without=["reject.compare_fails"],
    script=Script((*write("send_creation", 0), "acknowledge", *commit(0, m=1, outcome="reject")), fit(1, members=2)),
)
end_to_end.never(
    "version_not_compared",
    "Two updates name the same resourceVersion, and both are applied.",
    breaks="outdated_write_changes_nothing",
    without=["send_update.resource_version"],
    script=Script((*updated, "read", *write("send_update", 2)), fit(3), names_first_version),
)
end_to_end.never(
    "outdated_binding_is_applied",
    "A binding names a resourceVersion, the pod is updated, and it is bound nevertheless.",
    breaks="outdated_write_changes_nothing",
    without=["send_binding.resource_version"],
    script=Script((*updated, "read", *write("send_binding", 2)), fit(3), names_first_version),
)
end_to_end.never(
    "update_undoes_binding",
    "An update names the resourceVersion of a pod that has been bound since, and is applied.",
    breaks="outdated_write_changes_nothing",
    without=["send_update.resource_version"],
    script=Script((*created, *write("send_binding", 1), "read", *write("send_update", 2)), fit(3), names_first_version),
)
end_to_end.never(
    "outdated_removal_is_applied",
    "A DELETE, or an update that drops the last finalizer, names an outdated resourceVersion. It removes without any race.",
    breaks="outdated_write_changes_nothing",
    without=["send_removal.resource_version"],
    script=Script((*updated, "read", *write("send_removal", 2)), fit(3), names_first_version),
)
end_to_end.never(
    "outdated_update_creates_object",
    "An update of a type that is never created by one names a version of a deleted object, and creates it.",
    breaks="outdated_write_changes_nothing",
    without=["send_creation.resource_version"],
    script=Script(
        (*removed, *write("send_creation", 2)),
        fit(3),
        forall(Request, lambda q: ~creates_on_update(q) & next_to(revision_0, version(q))),
    ),
)
end_to_end.never(
    "both_bindings_are_applied",
    "Two bindings pass the server's check, and the store applies both.",
    breaks="pod_is_bound_at_most_once",
    without=["apply.compare_succeeds"],
    script=Script((*race, *commit(1), *commit(2)), fit(3)),
)
end_to_end.never(
    "bound_pod_is_bound_again",
    "A server reads a pod that is bound, and binds it again.",
    breaks="pod_is_bound_at_most_once",
    without=["send_binding.not_bound"],
    script=Script((*created, *write("send_binding", 1), "read", *write("send_binding", 2)), fit(3)),
)
end_to_end.never(
    "outdated_deletion_is_retried",
    "A DELETE names a resourceVersion, the object is updated, and the server removes it nevertheless.",
    breaks="outdated_write_changes_nothing",
    without=["send_overtaken_removal.resource_version"],
    script=Script(
        (*updated, "read", *write("send_overtaken_removal", 2)),
        fit(3),
        forall(Request, lambda q: deletes(q) >> (~finalizes(q) & next_to(revision_0, version(q)))),
    ),
)
end_to_end.never(
    "finalizer_is_ignored",
    "An object is created with a finalizer, and a DELETE removes it.",
    breaks="finalizer_keeps_its_object",
    without=["send_removal.no_finalizer_remains"],
    script=Script(removed, fit(2), forall(Request, lambda q: is_kept(content(q)) & ~finalizes(q))),
)
end_to_end.never(
    "orphan_is_ignored",
    "An object has the finalizer orphan, and a DELETE without a propagationPolicy removes it.",
    breaks="finalizer_keeps_its_object",
    without=["send_removal.no_finalizer_remains"],
    script=Script(removed, fit(2), forall(Request, lambda q: finalized(content(q)) & ~finalizes(q) & ~in_background(q))),
)
end_to_end.never(
    "update_removes_living_object",
    "An update drops the finalizers of an object that no client has deleted, and removes it.",
    breaks="finalizer_keeps_its_object",
    without=["send_removal.no_finalizer_remains"],
    script=Script(removed, fit(2), forall(Request, lambda q: ~terminating(content(q)) & finalizes(q))),
)
end_to_end.never(
    "retry_ignores_old_finalizer",
    "An object has always had a finalizer. An update overtakes a DELETE, which then removes it.",
    breaks="finalizer_keeps_its_object",
    without=["send_overtaken_removal.no_finalizer_remains"],
    script=Script(
        (*updated, "read", *write("send_overtaken_removal", 2)),
        fit(3),
        forall(Request, lambda q: is_kept(content(q)) & ~finalizes(q)),
    ),
)
end_to_end.never(
    "read_misses_creation",
    "A creation is acknowledged, and then a linearizable read at a member that lags behind does not find the object.",
    breaks="read_returns_acknowledged_write",
    without=["confirm_read.read_index"],
    script=Script((*write("send_creation", 0), "acknowledge", *reads_at_lagging_member), fit(1, members=2)),
)
end_to_end.never(
    "read_misses_removal",
    "A removal is acknowledged, and then a linearizable read at a member that lags behind finds the object.",
    breaks="read_returns_acknowledged_write",
    without=["confirm_read.read_index"],
    script=Script((*removed, acknowledges(1), *commit(0, m=1), *reads_at_lagging_member), fit(2, members=2)),
)
end_to_end.never(
    "read_misses_binding",
    "A binding is acknowledged, and then a linearizable read at a member that lags behind finds the pod without a node.",
    breaks="read_returns_acknowledged_write",
    without=["confirm_read.read_index"],
    script=Script(
        (*created, *write("send_binding", 1), acknowledges(1), *commit(0, m=1), *reads_at_lagging_member), fit(2, members=2)
    ),
)
end_to_end.never(
    "read_invents_result",
    "A creation is acknowledged, and then a linearizable read returns another version or content than was ever written.",
    breaks="read_returns_acknowledged_write",
    without=["serve_read.is_current"],
    script=Script(
        (*write("send_creation", 0), "acknowledge", "request_read", "confirm_read", "serve_read"),
        fit(1),
        ends=forall(Read, lambda g: ~is_written(got_revision(g)) | (got_content(g) != content_at(got_revision(g)))),
    ),
)
end_to_end.never(
    "read_finds_removed_object",
    "A removal is acknowledged, and then a linearizable read at the same member returns an object.",
    breaks="read_returns_acknowledged_write",
    without=["serve_read.is_current"],
    script=Script(
        (*removed, acknowledges(1), "request_read", "confirm_read", "serve_read"),
        fit(2),
        ends=forall(Read, lambda g: got_revision(g) != revision_0),
    ),
)
end_to_end.never(
    "read_returns_another_key",
    "A creation is acknowledged, and then a linearizable read of its key returns a later write of another key.",
    breaks="read_returns_acknowledged_write",
    without=["serve_read.is_current"],
    script=Script(
        (*write("send_creation", 0), "acknowledge", *write("send_creation", 1), "request_read", "confirm_read", "serve_read"),
        {**fit(2), "key": 2},
        ends=exists(
            Read,
            Revision,
            Request,
            lambda g, r, q: preceded(g, r) & wrote(r, q) & (key(q) == read_key(g)) & (r < got_revision(g)),
        ),
    ),
)
end_to_end.never(
    "overtaken_update_is_stored",
    "An update that drops the last finalizer is overtaken by another one, and replaces it without removing the object.",
    breaks="outdated_write_changes_nothing",
    without=["send_overtaken_removal.removes"],
    script=Script(
        (*updated, "read", *write("send_overtaken_removal", 2)), fit(3), names_first_version & ~exists(Request, deletes)
    ),
)
end_to_end.never(
    "binding_is_applied_twice",
    "Raft delivers one binding twice, and the store applies it twice.",
    breaks="pod_is_bound_at_most_once",
    without=["apply.compare_succeeds", "apply.only_once"],
    script=Script((*created, *write("send_binding", 1), *commit(1)), fit(3)),
)
end_to_end.never(
    "members_apply_different_bindings",
    "Two members each apply another binding of a pod, at the same revision.",
    breaks="pod_is_bound_at_most_once",
    without=["deliver.same_entry"],
    script=Script((*race, *commit(1), *commit(0, m=1), *commit(2, m=1)), fit(3, members=2)),
)
