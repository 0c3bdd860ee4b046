"""The properties of a control plane's history, a file for each."""

from kubeproof.conformance.systems.kubernetes.logs.properties.acknowledged_write_is_kept import AcknowledgedWriteIsKept
from kubeproof.conformance.systems.kubernetes.logs.properties.bind_once import BindOnce
from kubeproof.conformance.systems.kubernetes.logs.properties.bind_to_existing_node import BindToExistingNode
from kubeproof.conformance.systems.kubernetes.logs.properties.cas_no_lost_update import CasNoLostUpdate
from kubeproof.conformance.systems.kubernetes.logs.properties.delete_hits_uid import DeleteHitsUid
from kubeproof.conformance.systems.kubernetes.logs.properties.lease_takeover_after_expiry import LeaseTakeoverAfterExpiry
from kubeproof.conformance.systems.kubernetes.logs.properties.list_consistent import ListConsistent
from kubeproof.conformance.systems.kubernetes.logs.properties.no_change_after_delete import NoChangeAfterDelete
from kubeproof.conformance.systems.kubernetes.logs.properties.no_evict_healthy import NoEvictHealthy
from kubeproof.conformance.systems.kubernetes.logs.properties.one_active_leader import OneActiveLeader
from kubeproof.conformance.systems.kubernetes.logs.properties.property import Finding, Property
from kubeproof.conformance.systems.kubernetes.logs.properties.quota_never_exceeded import QuotaNeverExceeded
from kubeproof.conformance.systems.kubernetes.logs.properties.release_only_own import ReleaseOnlyOwn
from kubeproof.conformance.systems.kubernetes.logs.properties.revision_not_reused import RevisionNotReused
from kubeproof.conformance.systems.kubernetes.logs.properties.revision_unique import RevisionUnique
from kubeproof.conformance.systems.kubernetes.logs.properties.unique_cluster_ip import UniqueClusterIp
from kubeproof.conformance.systems.kubernetes.logs.properties.watch_bookmark import WatchBookmark
from kubeproof.conformance.systems.kubernetes.logs.properties.watch_ordered import WatchOrdered
from kubeproof.conformance.systems.kubernetes.logs.properties.watch_reliable import WatchReliable
from kubeproof.conformance.systems.kubernetes.logs.properties.watch_resumable import WatchResumable
from kubeproof.conformance.systems.kubernetes.logs.properties.watch_unique import WatchUnique

PROPERTIES: tuple[type[Property], ...] = (
    NoChangeAfterDelete,
    RevisionNotReused,
    RevisionUnique,
    CasNoLostUpdate,
    WatchUnique,
    WatchBookmark,
    WatchResumable,
    WatchOrdered,
    DeleteHitsUid,
    BindOnce,
    BindToExistingNode,
    QuotaNeverExceeded,
    UniqueClusterIp,
    ReleaseOnlyOwn,
    LeaseTakeoverAfterExpiry,
    OneActiveLeader,
    NoEvictHealthy,
    ListConsistent,
    WatchReliable,
    AcknowledgedWriteIsKept,
)
"""In the order in which violations are reported: a cause before what may follow from it."""

__all__ = ["PROPERTIES", "Finding", "Property"]
