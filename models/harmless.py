"""The weakened properties of the shipped specifications that no run of `never` can notice, each with the reason.

`prove --mutants` changes each property to say less (logic/weakening.py). A change that no run notices, and that is not proven to
say the same, must stand here: otherwise that command fails, and so does tests/models/test_weakening.py. List it only if the
weaker formula still says all of the property's sentence. If it does not, add a run of `never`. The reasons are model-labelled.
"""

from kubeproof.models.logic.weakening import WEAKENED

BEYOND_SENTENCE = "the sentence does not state this part, which only the induction needs"
LATER_TERMS = "the sentence is about later terms; only the induction needs the same term"

HARMLESS: dict[str, dict[str, tuple[str, ...]]] = {
    "raft": {
        LATER_TERMS: ("leader_completeness unless t = t2",),
        BEYOND_SENTENCE: (
            "heartbeat_commit_is_acked without started(heartbeat_term(m))",
            "snapshot_is_committed without started(snapshot_term(m))",
            "snapshot_is_committed without started(snapshot_by(m))",
            "snapshot_is_committed without snapshot_by(m) <= snapshot_term(m)",
        ),
    },
    "job": {
        "status.succeeded only grows by a reported pod, and the other half says that this has succeeded": (
            "one_task without 0 < counted_pods + recounts",
        ),
    },
    "scheduling": {
        "the hypothesis current_standbys lets no such scheduler lead, so it sends no binding": (
            "anti_affinity_is_kept unless starts_behind(s)",
            "anti_affinity_is_kept unless starts_behind(s) (2)",
            "capacity_is_kept unless starts_behind(s)",
            "capacity_is_kept unless starts_behind(s) (2)",
            "capacity_is_kept unless starts_behind(s) (3)",
        ),
    },
    "endpoints": {"the sentence is about any slice of the Service": ("apply.overruled without f = e",)},
    "taint_eviction": {
        "a leader has attempted an eviction only after it has sent one, which the rest forbids": (
            "untainted_node_keeps_its_pods without attempted'(c, p)",
        ),
    },
    "stateful_set": {
        "a failure is final, so no cache can have one of a pod that has not ended": (
            "settled_members_stay without not cached_failed'(c, p, i)",
        ),
    },
    "membership": {LATER_TERMS: ("leader_completeness unless term(e) = t",)},
    "mvcc": {
        "a put has exactly one create revision, so a change of it violates the other half, too": (
            "committed_changes_stay without create_revision'(r, k, c) implies create_revision(r, k, c)",
            "committed_changes_stay without create_revision(r, k, c) implies create_revision'(r, k, c)",
            "append_only without create_revision'(r, k, c) implies create_revision(r, k, c)",
            "append_only without create_revision(r, k, c) implies create_revision'(r, k, c)",
        ),
        "after the last revision there is only the open transaction, which has not changed this key yet": (
            "version_counts_puts without s <= last_revision",
            "creation_begins_anew without s <= last_revision",
            "creation_begins_anew without s <= last_revision (2)",
            "deletes_what_exists without s <= last_revision",
            "deletes_what_exists without s <= last_revision (2)",
        ),
        "no key changes at the revision of the empty store": (
            "creation_begins_anew without revision_0 < s",
            "creation_begins_anew unless s = revision_0",
            "deletes_what_exists without revision_0 < s",
            "deletes_what_exists unless s = revision_0",
        ),
        "the key has changed neither at the revision of the empty store, nor in the open transaction": (
            "creation_begins_anew without not (revision_0 < s and s <= last_revision)",
            "deletes_what_exists without not (revision_0 < s and s <= last_revision)",
        ),
        BEYOND_SENTENCE: (
            "told_revision_never_falls without told_revision(r) implies r <= last_revision",
            "compare_and_swap without changed(r, k)",
            "compare_and_swap without m < r",
            "compare_and_swap unless r = m",
            "read_sees_what_was_committed without r <= last_revision",
            "read_misses_nothing without r <= last_revision",
        ),
    },
    "watch": {
        "bookmarkable, which reads this history, assumes ordered_progress, and that excludes the action": (
            "send_progress_at_once.told_progress without x0 = w and x1 = current_revision(served_by(w))",
        ),
        BEYOND_SENTENCE: ("bookmarkable without p < next_revision(w)", "bookmarkable unless next_revision(w) = p"),
        "a progress notification carries no event, so it cannot repeat one": (
            "receive_progress.received without x0 = w and x1 = i",
        ),
    },
    "lease": {
        "the sentence is about a revocation before the request, and this part about one before the confirmation": (
            "no_renew_after_revoke without not revoked_when_ensured(a)",
        ),
    },
    "backup": {
        "each property that reads this history assumes revision_bump, which excludes the action": (
            "restore_without_bump.outdated without has_list(w)",
        ),
        "a second write of a revision makes it `reused`, which the rest forbids": (
            "revisions_never_repeat without written(r, k, v) and written(r, j, u) implies k = j and v = u",
            "revisions_never_repeat without k = j",
            "revisions_never_repeat without v = u",
        ),
    },
    "election": {
        "token_of_one_leader says that each writer has held the version of its token": (
            "no_write_of_a_former_leader without holder(x, k)",
            "no_write_of_a_former_leader without holder(v, n)",
        ),
        BEYOND_SENTENCE: ("token_of_one_leader without wrote(n, v) implies holder(v, n)",),
        "each writer is the holder of that version by the rest, and a version has one holder": (
            "token_of_one_leader without wrote(n, v) and wrote(k, v) implies n = k",
        ),
    },
    "api": {
        "a removal ends its object, which is the conclusion": ("one_object_of_a_name unless deletes(v)",),
        "an object gets its name when it is created, and that write is still covered": (
            "one_object_of_a_name unless deletes(w)",
        ),
        BEYOND_SENTENCE: (
            "nothing_after_removal without ended(uid(v))",
            "removal_hits_what_was_read without written(v)",
        ),
        "the sentence is about updates, and not about removals": (
            "no_lost_update unless deletes(v)",
            "versioned_types_lose_no_update unless deletes(v)",
        ),
        "the sentence is only about removals": (
            "deletion_hits_uid unless not deletes(v)",
            "removal_hits_what_was_read unless not deletes(v)",
        ),
        "the sentence exempts a removal that is overtaken": ("remove_overtaken.decided_on without x0 = v and x1 = read",),
    },
    "admission": {
        "the sentence is only about objects that count against a quota": (
            "quota_is_kept unless not limited(o)",
            "quota_is_kept unless not limited(p)",
        ),
        "the sentence is only about Services that need an address": (
            "addresses_are_unique unless not has_address(o)",
            "addresses_are_unique unless not has_address(p)",
        ),
    },
    "routes": {
        "the node has the range at the revision for which the route was created": ("needed_routes_stay unless q = r",),
        "the property is checked in the step that deletes a route, so a later step may forget the deletion": (
            "add_route.deleted without x0 = n",
            "add_route.deleted without x1 = c",
            "create_route.deleted without x0 = n",
            "create_route.deleted without x1 = c",
        ),
    },
    "end_to_end": {
        "no request both binds and deletes": (
            "finalizer_keeps_its_object unless binds(q)",
            "pod_is_bound_at_most_once unless deletes(q)",
            "pod_is_bound_at_most_once unless deletes(p)",
        ),
        "a write that was acknowledged before one read still is when another is requested": (
            "request_read.preceded without h != g",
        ),
    },
}
"""For each specification, the reasons with their changes."""


def list_harmless(spec: str) -> dict[str, str]:
    """Return the reason for each listed change of a specification, by its name in `list_weakenings`."""
    return {WEAKENED + change: reason for reason, changes in HARMLESS.get(spec, {}).items() for change in changes}
