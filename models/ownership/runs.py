"""The witnesses and the counterexamples."""

from kubeproof.models.hypotheses import UNDISTURBED_REMOVALS
from kubeproof.models.logic import (
    Action,
    exists,
)
from kubeproof.models.logic.formulas import conjunction
from kubeproof.models.logic.specification import Script, Steps
from kubeproof.models.ownership.safety import conflicted_objects, lost_objects
from kubeproof.models.ownership.state import (
    ALL_EVENTS,
    BY_REFERENCE,
    FIRST_TRY,
    GRAPH,
    Client,
    Object,
    absent,
    collected,
    confirmed,
    controls,
    lost,
    owner,
    ownership,
    removed,
    runs,
)

# ---- witnesses

two = {"object": 2, "client": 1}
with_standby = {"object": 2, "client": 2}
three = {"object": 3, "client": 1}
owned: Steps = ("create", "create", ("adopt", {"o": 0, "w": 1}))
"""The second object controls the first one."""
abandoned: Steps = (*owned, ("delete", {"o": 1}))
requested: Steps = ("start", "get", "look_up", "request_collection")
finalized: Steps = ("start", "end_orphaning", "finish_orphaning")
repeated: Steps = (*abandoned, *requested, "conflict", "get", "repeat_collection")
skipped: Steps = (*owned, "start", "dequeue", ("delete", {"o": 1}), "skip_events")
is_new = conjunction(*ownership.initially.values())
adopted_meanwhile = Script((*abandoned, *requested, "create", ("add_owner", {"o": 0, "w": 2}), ("collect", {"o": 0})), three)
rescued_in_vain = Script((*repeated, "create", ("add_owner", {"o": 0, "w": 2}), "collect_unversioned"), three)

ownership.sometimes(
    "collects",
    "An owner is deleted, and its object is collected.",
    Script((*abandoned, *requested, "collect"), two),
    exists(Object, collected),
)
ownership.sometimes(
    "orphan_is_adopted",
    "An owner is deleted with the policy Orphan, and another one adopts its object.",
    Script((*owned, "create", ("delete_orphaning", {"w": 1}), "release", *finalized, ("adopt", {"o": 0, "w": 2})), three),
    exists(Object, lambda o, w: controls(o, w) & ~removed(o)),
)
ownership.sometimes(
    "collects_in_the_foreground",
    "An owner is deleted in the foreground, and its object is collected while it exists.",
    Script((*owned, ("delete_in_foreground", {"w": 1}), *requested, "collect"), two),
    exists(Object, lambda o, w: collected(o) & owner(o, w) & ~removed(w)),
)
ownership.sometimes(
    "second_deletion_wins",
    "An owner is deleted with the policy Orphan and then in the background, and its object is collected.",
    Script((*owned, ("delete_orphaning", {"w": 1}), "withdraw_orphaning", ("delete", {"o": 1}), *requested, "collect"), two),
    exists(Object, collected),
)
ownership.admits(
    "collects_after_a_crash",
    "An owner is deleted while no garbage collector runs, and the next one collects its object.",
    Script((*owned, "start", "crash", ("delete", {"o": 1}), *requested, "collect", "observe_removal"), {**two, "client": 3}),
    "garbage_is_collected",
)
ownership.admits(
    "next_leader_collects",
    "A leader misses the removal of an owner, and the next one collects its object.",
    Script(
        (*skipped, "crash", *requested, "collect", "observe_removal"),
        {**two, "client": 3},
        given=is_new,
        ends=exists(Object, collected),
    ),
    "collection_recovers",
)
ownership.sometimes(
    "bound_is_reached",
    "A DELETE conflicts and is repeated. The object gets a live owner meanwhile, and is deleted.",
    rescued_in_vain,
    exists(Object, lost) & (lost_objects() == conflicted_objects()),
)

# ---- mutants


def look_in_cache(do: Action, g: Client, w: Object) -> None:
    """The garbage collector looks the owner up in a cache that lags."""
    do.add(absent, g, w)


ownership.mutant(
    "kubernetes_88097",
    "An owner is missing in a cache that lags, and its object is collected.",
    breaks="no_live_owner",
    actions=[look_in_cache],
    script=Script((*owned, "start", "get", "look_in_cache", "request_collection", "collect"), two),
)
ownership.never(
    "adopted_meanwhile",
    "The garbage collector's deletion names no version, although the object has got another owner.",
    breaks="no_live_owner",
    without=["collect.resource_version"],
    script=adopted_meanwhile,
)
ownership.never(
    "loss_without_conflict",
    "The first DELETE names no version, as before 1.34, and hits an object that has got a live owner.",
    breaks="losses_are_bounded",
    without=["collect.resource_version"],
    script=adopted_meanwhile,
)
ownership.never(
    "owners_are_not_compared",
    "An object gets a second owner before the first one is removed. The garbage collector ignores that after the conflict.",
    breaks="only_abandoned_are_collected",
    without=["repeat_collection.same_owners"],
    script=Script(
        (
            *(*owned, "create", "start", "get", ("add_owner", {"o": 0, "w": 2}), ("delete", {"o": 1}), "look_up"),
            *("request_collection", "conflict", ("repeat_collection", {"o": 0}), "collect_unversioned"),
        ),
        three,
    ),
)
ownership.never(
    "object_without_owners_is_garbage",
    "The garbage collector deletes an object that has never had an owner.",
    breaks="only_abandoned_are_collected",
    without=["request_collection.has_owner"],
    script=Script(("create", ("release", {"o": 0}), "start", "get", "request_collection", ("collect", {"o": 0})), two),
)
ownership.never(
    "live_owner_is_absent",
    "The references of two objects change. One is abandoned, and the garbage collector deletes the other one.",
    breaks="only_abandoned_are_collected",
    without=["look_up.not_found"],
    script=Script(
        (
            *("create", "create", ("add_owner", {"o": 0, "w": 0}), ("adopt", {"o": 0, "w": 0}), ("release", {"o": 0, "w": 1})),
            ("delete_in_foreground", {"w": 1}),
            *((action, {"o": 1, "w": 1}) for action in ("add_owner", "add_owner", "adopt", "release")),
            *requested,
            ("collect", {"o": 0}),
        ),
        two,
    ),
)
ownership.never(
    "never_owned",
    "The garbage collector treats an object without owners like one whose owners are deleted.",
    breaks="only_owned_are_collected",
    without=["request_collection.has_owner"],
    script=Script(("create", "start", "get", "request_collection", "collect"), two),
)
ownership.never(
    "late_adoption",
    "A controller adopts an object of an owner whose objects have just been orphaned, and it is collected.",
    breaks="orphans_survive",
    without=["adopt.owner_is_not_deleted"],
    script=Script(("create", "create", ("delete_orphaning", {"w": 1}), *finalized, ("adopt", {"o": 0, "w": 1})), two),
)
ownership.never(
    "kubernetes_26120",
    "The garbage collector has not observed an object, and lets its owner be removed with the policy Orphan.",
    breaks="orphans_survive",
    without=[GRAPH],
    script=Script(("start", *owned, ("delete_orphaning", {"w": 1}), "end_orphaning", "finish_orphaning"), two),
)
ownership.never(
    "observed_object_is_not_released",
    "The garbage collector removes the finalizer `orphan` before it has released an object in its graph.",
    breaks="orphans_survive",
    without=["end_orphaning.no_references"],
    script=Script((*owned, ("delete_orphaning", {"w": 1}), *finalized), two),
)
ownership.never(
    "adopted_twice",
    "Two controllers adopt the same object.",
    breaks="one_controller",
    without=["adopt.has_no_controller"],
    script=Script((*owned, "create", ("adopt", {"o": 0, "w": 2})), three),
)
ownership.never(
    "kubernetes_138818",
    "A ReplicaSet deletes a pod that it does not control any more.",
    breaks="controllers_delete_their_own",
    without=["delete_controlled.resource_version"],
    script=Script((*owned, "get", ("release", {"o": 0, "w": 1}), ("delete_controlled", {"o": 0})), two),
)
ownership.never(
    "kubernetes_109748",
    "An owner is deleted while no garbage collector runs, and the next one looks only at the removals that it observes.",
    breaks="garbage_is_collected",
    forgets=["start.queued"],
    script=Script((*abandoned, "start"), with_standby),
)
ownership.never(
    "removal_is_ignored",
    "The garbage collector observes the removal of an owner, and does not queue its objects.",
    breaks="garbage_is_collected",
    forgets=["observe_removal.queued"],
    script=Script((*owned, "start", "dequeue", ("delete", {"o": 1}), "observe_removal"), with_standby),
)
ownership.never(
    "garbage_is_dropped",
    "The garbage collector drops an object from its queue after a failed DELETE.",
    breaks="collection_recovers",
    without=["dequeue.nothing_dangles"],
    script=Script((*abandoned, *requested, "reject_collection", "dequeue"), with_standby, given=is_new),
)

# ---- whatever has happened before

crowd = {"object": 3, "client": 2}
rescued: Steps = (*abandoned, "create", ("add_owner", {"o": 0, "w": 2}))
misjudged: Steps = (*rescued, "start", ("get", {"o": 0}), "look_up", "look_up", ("request_collection", {"o": 0}))
interrupted: Steps = (
    *(*abandoned, ("start", {"g": 0}), ("get", {"g": 0}), "look_up", "request_collection"),
    *("conflict", ("get", {"g": 0, "o": 0}), ("crash", {"g": 0})),
)
"""A collector crashes just before it would repeat a DELETE."""
is_confirmed = exists(Client, Object, Object, lambda g, o, w: runs(g) & confirmed(g, o, w))

ownership.never(
    "former_loss_of_owner_excuses_deletion",
    "An object has once lost its owner, and has had a live one since. The garbage collector deletes it.",
    breaks="rescued_objects_stay",
    without=["look_up.not_found"],
    script=Script((*misjudged, "collect"), three),
)
for claim in ("rescued_objects_stay", "repetition_needs_own_conflict"):
    ownership.never(
        f"{claim}_despite_a_former_conflict",
        "A former leader got a conflict, and the object was released. The next leader deletes it without a version.",
        breaks=claim,
        without=["repeat_collection.same_owners"],
        script=Script((*interrupted, ("release", {"o": 0, "w": 1}), "start", ("repeat_collection", {"o": 0})), with_standby),
    )
    ownership.never(
        f"{claim}_despite_a_restart",
        "A collector resumes an old DELETE after its restart, although the object was released meanwhile.",
        breaks=claim,
        without=["start.new_process"],
        forgets=["start.confirmed"],
        script=Script((*interrupted, ("release", {"o": 0, "w": 1}), ("start", {"g": 0})), two, ends=is_confirmed),
    )
ownership.never(
    "skipped_event_excuses_other_objects",
    "The collector drops garbage from its queue. Skipped events concern only another object, or another collector.",
    breaks="only_skipped_are_forgotten",
    without=["dequeue.nothing_dangles"],
    script=Script(
        (
            *(*abandoned, ("start", {"g": 0})),
            *(("skip_events", {"g": 0, "o": 2}), ("skip_events", {"g": 1, "o": 0})),
            ("dequeue", {"g": 0, "o": 0}),
        ),
        crowd,
    ),
)
ownership.never(
    "skipped_event_excuses_all_garbage",
    "The collector has skipped an event of an owner. It has queued the garbage in spite of that, but never deletes it.",
    breaks="only_forgotten_garbage_stays",
    forgets=["get.unchanged"],
    script=Script(
        (*abandoned, ("start", {"g": 0}), ("skip_events", {"g": 0, "o": 1}), "look_up", "get"),
        with_standby,
        given=is_new,
        cycle=["get"],
    ),
)

# ---- why the hypotheses are needed

ownership.never(
    "adopted_before_the_repetition",
    "An object gets a live owner while a repeated DELETE is in flight.",
    breaks="no_live_owner",
    without=[FIRST_TRY],
    script=rescued_in_vain,
)
ownership.needs(
    FIRST_TRY,
    "An object loses its ownerReferences while a repeated DELETE is in flight.",
    breaks=("only_owned_are_collected",),
    script=Script((*repeated, "release", "collect_unversioned"), two),
)
ownership.needs(
    UNDISTURBED_REMOVALS,
    "A deletion with the policy Orphan overtakes one in the background, which still removes the owner.",
    breaks=("orphans_survive",),
    script=Script((*owned, ("delete_orphaning", {"w": 1}), "delete_unchecked"), two),
)
ownership.needs(
    BY_REFERENCE,
    "A CronJob replaces a Job that has lost its ownerReference.",
    breaks=("controllers_delete_their_own",),
    script=Script((*owned, ("release", {"o": 0, "w": 1}), "get", ("delete_controlled", {"o": 0, "w": 1})), two),
)
ownership.needs(
    ALL_EVENTS,
    "An owner is replaced by one of the same name while the watch is broken, and its object stays.",
    breaks=("garbage_is_collected",),
    script=Script(skipped, with_standby),
)
