"""The table of the properties that `kubeproof check` verifies in Kubernetes logs.

PROPERTIES gives each property its id, its sentence for users, and what logs must contain for it to be checked.
"""

from typing import NamedTuple

from kubeproof.conformance.systems.kubernetes.objects import uids

ONE_LEADER = "one_active_leader"
"""The id of the property that both audit logs and the ordinary logs of components can violate."""
COORDINATED = "coordinated_election"
"""The code of a finding about a Lease whose holder the API server chooses."""
KEPT = 20
"""At most this many violations of a property are reported."""
MAX_SUSPECTED = 1000
"""At most this many suspected violations wait for the lines that may confirm them."""


class Property(NamedTuple):
    """A property is checked if the logs have what it `needs`. `guard` names the specification, action and guard that enforce it.

    One that `needs_order` cannot be checked once versions were given out twice.
    """

    id: str
    sentence: str
    needs: str
    guard: tuple[str, str, str] | None = None
    needs_order: bool = True


PROPERTIES = (
    Property(
        "no_change_after_delete",
        "An object that was deleted never changes again; a new one of the same name has a new uid.",
        "changes after a deletion",
        ("api", "update", "exists"),
        needs_order=False,
    ),
    Property(
        "revision_not_reused",
        "After a restore of etcd, writes get resourceVersions that were never given out before.",
        "two writes in audit logs or logs of clients",
        ("backup", "restore", "bump_exceeds_lost"),
        needs_order=False,
    ),
    Property(
        "revision_unique",
        "A resourceVersion belongs to one change of one object, and always has the same content.",
        "two lines with resourceVersions",
        ("api", "create", "next_version"),
    ),
    Property(
        "cas_no_lost_update",
        "An update, patch or deletion with a resourceVersion is accepted only if that is the latest one.",
        "writes with a resourceVersion, and earlier versions of their objects",
        ("api", "update", "resource_version"),
    ),
    Property(
        "watch_unique",
        "A watch delivers each change once.",
        "two events of a watch",
        ("watch", "receive_events", "in_order"),
        needs_order=False,
    ),
    Property(
        "watch_bookmark",
        "A bookmark comes after all changes up to its resourceVersion, and never goes back.",
        "bookmarks, and other events of their watches",
        ("watch", "send_progress", "synced"),
        needs_order=False,
    ),
    Property(
        "watch_resumable",
        "A watch that continues from a resourceVersion delivers only later changes.",
        "events of watches that continue from a resourceVersion",
        ("watch", "receive_events", "behind_revision"),
        needs_order=False,
    ),
    Property(
        "watch_ordered",
        "A watch delivers changes in the order of their resourceVersions.",
        "two events of a watch",
        ("watch", "receive_events", "in_order"),
        needs_order=False,
    ),
    Property(
        "delete_hits_uid",
        "A deletion or another write with the precondition of a uid affects only the object with this uid.",
        "deletions with the precondition of a uid",
        ("api", "delete", "uid_precondition"),
        needs_order=False,
    ),
    Property(
        "bind_once",
        "A pod is bound at most once, to the node that the binding names, and stays there.",
        "pods that are bound, and another line about them",
        ("scheduling", "bind", "not_bound"),
    ),
    Property(
        "bind_to_existing_node",
        "A pod is bound to a node that exists.",
        "pods that are bound while a recorded watch has all nodes",
        ("scheduling", "assume", "sees_node"),
    ),
    Property(
        "bind_within_capacity",
        "A pod is bound only to a node whose allocatable resources suffice for the requests of all its pods.",
        "pods that are bound to nodes with status.allocatable",
        ("scheduling", "assume", "fits"),
    ),
    Property(
        "quota_never_exceeded",
        "The objects that a ResourceQuota counts do not grow beyond its limits, nor does its status.",
        "ResourceQuotas with limits, and changes of them or of what they count",
        ("admission", "reserve", "is_free"),
    ),
    Property(
        "unique_cluster_ip",
        "No two Services have the same cluster IP or node port at the same time.",
        "two Services with cluster IPs",
        ("admission", "reserve", "is_free"),
    ),
    Property(
        "release_only_own",
        "Only the process that holds a Lease releases it.",
        "releases of Leases in audit logs",
        ("election", "elector_release", "own_record"),
    ),
    Property(
        "lease_takeover_after_expiry",
        "A Lease that was not released changes hands only when its duration has passed since the last renewal.",
        "Leases that change hands",
        ("election", "elector_try", "free_or_own_or_expired"),
    ),
    Property(
        ONE_LEADER,
        "A candidate for a Lease writes nothing while another process holds it, or after its release.",
        "audit logs with updates of a Lease, two candidates for it, and other writes of one of them",
        ("control_plane", "write", "fencing_token"),
    ),
    Property(
        "no_evict_healthy",
        "No node gets the taint that evicts its pods as unreachable while it renews its Lease.",
        "nodes that get the taint while their Leases are observed",
        ("nodes", "evict", "grace_period"),
    ),
    Property(
        "acknowledged_write_is_kept",
        "A write that a server has accepted is never lost: later reads and writes find its effect.",
        "writes with later reads or recorded watches",
        ("api", "list_consistent", "is_consistent"),
        needs_order=False,
    ),
    Property(
        "list_consistent",
        "A list has the objects that existed at its resourceVersion, which is one that its options allow.",
        "lists, and writes or watches to compare them with",
        ("api", "list_consistent", "is_consistent"),
        needs_order=False,
    ),
    Property(
        "watch_reliable",
        "A watch delivers every change of its resource, with its type and content, also across reconnects.",
        "changes that another log has while a recorded watch is open",
        ("api", "watch_event", "in_order"),
        needs_order=False,
    ),
    Property(
        "revisions_follow_time",
        "No response has a resourceVersion that only a later write gets, or exceeds.",
        "writes in the log of one client or of one API server",
        ("api", "create", "next_version"),
    ),
    Property(
        "metadata_never_goes_back",
        "An object keeps its uid, creationTimestamp and deletionTimestamp, and its generation never falls.",
        "two versions of an object",
        ("api", "update", "keeps_uid"),
    ),
    Property(
        "lease_transitions_counted",
        "The leaseTransitions of a Lease count the changes of its holder.",
        "two versions of a Lease with leaseTransitions",
    ),
    Property(
        "rejection_is_justified",
        "A write is rejected as a conflict only if the name is taken, or if its resourceVersion is not the latest.",
        "responses with status 409 while a recorded watch has their objects",
    ),
    Property(
        "rejected_write_has_no_effect",
        "A write that a server has rejected, or a dry run, changes nothing.",
        "rejected writes, a recorded watch of their objects, and the audit logs of all API servers",
    ),
    Property(
        "watch_makes_progress",
        "A watch does not stay open and silent for good while other watches of its server deliver later changes.",
        "watches of two resources of one server that are recorded for more than 10 s, up to their end",
    ),
    Property(
        "write_takes_effect",
        "After an accepted create, update or patch, the object has the values that were sent, unless a webhook has changed them.",
        "writes with the bodies of request and response",
    ),
    Property(
        "generation_counts_changes",
        "The generation of a workload or a custom object rises when its spec changes, by one at a time, and not with its status.",
        "two versions of a workload or a custom object",
    ),
    Property(
        "patch_keeps_other_fields",
        "A patch applies to the latest version: the labels, annotations, finalizers, owners and data that it omits stay.",
        "patches with the bodies of request and response, and the versions just before them",
        ("api", "update_unconditionally", "is_newest"),
    ),
    Property(
        "removal_is_requested",
        "An object of an audited resource is removed only by its deletion, or by the removal of its own last finalizer.",
        "removed objects, and the audit logs of all API servers",
    ),
    Property(
        "finalizers_delay_removal",
        "An object is not removed while it has a finalizer.",
        "removals of objects with finalizers in a recorded watch",
    ),
    Property(
        "watch_initial_state",
        "A plain watch from no resourceVersion or 0 starts with all objects of one state; a streaming list ends before a change.",
        "recorded watches without a resourceVersion, with 0, or with sendInitialEvents",
    ),
    Property(
        "watch_starts_fresh",
        "A watch without a resourceVersion starts at the latest state, and a streaming list at none older than it has requested.",
        "recorded watches without a resourceVersion or with sendInitialEvents, and earlier writes",
        ("api", "list_consistent", "is_consistent"),
    ),
    Property(
        "future_version_is_too_large",
        'A read at a resourceVersion that the store has not reached fails with "Too large resource version".',
        "failed reads at a resourceVersion that the store has not reached",
    ),
)
"""In the order in which violations are reported: a cause before what may follow from it."""
_OF_OTHER_COMPONENTS = (
    *("bind_once", "bind_to_existing_node", "bind_within_capacity", "quota_never_exceeded", "unique_cluster_ip"),
    *("release_only_own", "lease_takeover_after_expiry", ONE_LEADER, "lease_transitions_counted", "no_evict_healthy"),
)
OF_API_SERVERS = tuple(property_ for property_ in PROPERTIES if property_.id not in _OF_OTHER_COMPONENTS)
"""The guarantees of any API server, whichever resources it serves."""
SUCCEEDS = Property(
    "requests_succeed",
    "While no fault is active, each form of request succeeds, and each form of watch delivers a change.",
    "a test that gets as far as trying them",
    needs_order=False,
)
SPARES_OLD_ETCD = Property(
    "no_unsafe_progress_request",
    "A server requests no progress of an etcd that may report it before earlier events.",
    "a test that has counted the requests to such an etcd",
    needs_order=False,
)
OF_TESTS = (SUCCEEDS, SPARES_OLD_ETCD)
"""Only the result on a Run of `kubeproof conform apiserver` names these."""
UNIQUE_UIDS = Property(uids.UNIQUE, uids.UNIQUE_SENTENCE, "two objects with uids", needs_order=False)
"""Only a result that violates it names it, before all others."""
EXPLAINED = Property(
    "writes_are_explained",
    "Each write of a built-in controller is one that the reference sends from some recent cache, and none is left out.",
    "audit logs with writes of the controller manager or the scheduler",
)
"""It is decided after the rules, by explanations.py."""
