"""Bugs of API servers as switches, all off by default. Each re-creates a bug at the place where it was made.

References: k/k#N are issues or pull requests of kubernetes/kubernetes, KEP-N are its enhancement proposals.
"""

from dataclasses import dataclass

from kubeproof.impl.bugs import bug, bugs_of, switch_on_released


@dataclass(frozen=True, slots=True)
class Bugs:
    """One switch for each bug of an API server."""

    # the watch cache
    progress_only_by_own_changes: bool = bug(
        "k/k#97294, k/k#87292",
        "liveness",
        "The cache of a kind learns of new versions only by changes of this kind: if they are rare, it stays behind the store, "
        "and its watchers cannot resume after a restart.",
    )
    forgotten_changes_not_noted: bool = bug(
        "k/k#91415",
        "safety",
        "When the history of a cache is full, it still accepts watches from versions that it has forgotten: they miss changes.",
    )
    old_changes_taken_again: bool = bug(
        "k/k#135115, KEP-4988",
        "safety",
        "The cache also takes changes that it already has: it serves a state that the store has left.",
    )
    any_progress_counts_as_newest: bool = bug(
        "KEP-2340",
        "reads",
        "A consistent list is served from the cache without comparing its version with that of the store: it misses writes.",
    )
    # writes
    version_never_required: bool = bug(
        "Anvil, unconditional_update.md",
        "safety",
        "An update without resourceVersion replaces objects of every kind, also Leases and custom resources: changes get lost.",
    )
    uid_of_deletion_ignored: bool = bug(
        "k/k#20572, k/k#25169",
        "safety",
        "A deletion goes by the name, whatever uid the client names: it hits an object that has been created again.",
    )
    last_finalizer_removes_successor: bool = bug(
        "apiserver, pkg/registry/generic/registry/store.go",
        "safety",
        "The write that removes the last finalizer deletes the key without its resourceVersion, and a patch also without its "
        "uid: it removes a later version, or an object that has been created again.",
    )
    deletion_ignores_new_finalizer: bool = bug(
        "k/k#77988",
        "safety",
        "A deletion checks the finalizers only when it first reads the object: one that is added meanwhile does not keep it.",
    )
    bound_pods_bound_again: bool = bug(
        "kubernetes, pkg/registry/core/pod/storage/storage.go",
        "safety",
        "A pod that has a node is accepted by the next scheduler that binds it, too: it runs on two nodes.",
    )
    # admission
    quota_usage_overwritten: bool = bug(
        "k/k#24494, k/k#123434",
        "safety",
        "The usage of a quota is computed from a server's cache, and written unconditionally: two servers exceed it.",
    )
    failed_creations_stay_counted: bool = bug(
        "k/k#70563, k/k#61530",
        "liveness",
        "A creation that fails after the quota was checked stays counted until the quota controller counts again.",
    )
    deleted_namespace_remembered: bool = bug(
        "k/k#37431, k/k#131421",
        "safety",
        "A server remembers a namespace that it has read: objects are created in it after another server has deleted it.",
    )
    unseen_namespace_missing: bool = bug(
        "k/k#32719",
        "liveness",
        "A namespace that a server has not cached yet counts as missing, although another server has created it.",
    )
    # addresses
    pending_reservations_freed: bool = bug(
        "k/k#37488, k/k#85894",
        "safety",
        "The repair of cluster IPs and node ports frees those of a service that is about to be written: two services get them.",
    )
    ended_servers_keep_their_address: bool = bug(
        "k/k#22609, k/k#56477",
        "liveness",
        "The endpoints of the service `kubernetes` keep the addresses of API servers that have exited.",
    )


NO_BUGS = Bugs()
AS_RELEASED = switch_on_released(Bugs)
"""The bugs that Kubernetes has (impl/release.py)."""

KNOWN_BUGS = bugs_of(Bugs)
"""Every switch of Bugs by name, with its Bug."""
