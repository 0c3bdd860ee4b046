"""The optional checks of `kubeproof conform store`: features of etcd that Kubernetes does not use.

A replacement such as kine may lack them and still pass. The result only lists the differences, because other clients of the
store, such as etcdctl, may need these features. See `EXTRAS` in needs.py.
"""

from kubeproof.conformance.conform.store.probe import Probe
from kubeproof.impl.store import requests as etcd


def check_key_versions(probe: Probe) -> None:
    """The version of a key counts its writes."""
    probe.put("pods/a")
    probe.put("pods/a")
    pairs = probe.call(etcd.RangeRequest(probe.encode_key("pods/a"))).kvs
    probe.expect_same("version of a key after two writes", [2], [pair.version for pair in pairs])


def check_plain_writes(probe: Probe) -> None:
    """Put and DeleteRange work outside of transactions."""
    probe.names.add("pods/a")
    probe.call(etcd.PutRequest(probe.encode_key("pods/a"), b"plain"))
    probe.expect("keys that DeleteRange has deleted", 1, probe.call(etcd.DeleteRangeRequest(probe.encode_key("pods/a"))).deleted)


def check_general_transactions(probe: Probe) -> None:
    """A transaction may write several keys, which get one revision."""
    names = "pods/a", "pods/b"
    probe.names.update(names)
    probe.call(etcd.TxnRequest(success=tuple(etcd.PutRequest(probe.encode_key(name), b"both") for name in names)))
    probe.expect("revisions of two keys of one transaction", 1, len({entry.revision for entry in probe.read().entries}))


def check_unknown_key_conflict(probe: Probe) -> None:
    """The deletion of a key that has never existed is a conflict."""
    probe.expect(
        "success of the deletion of a key that has never existed",
        False,
        probe.try_delete("pods/b", probe.put("pods/a")).succeeded,
    )


def check_sorted_lists(probe: Probe) -> None:
    """A list can be sorted in descending order."""
    probe.put("pods/a")
    probe.put("pods/b")
    probe.expect_same("descending list", probe.compute_state()[::-1], probe.read(sort_order=etcd.SortOrder.DESCEND).entries)


def check_lease_renewal(probe: Probe) -> None:
    """A lease can be kept alive."""
    lease = probe.call(etcd.LeaseGrantRequest(60))
    probe.expect("TTL of a renewed lease", lease.ttl, probe.call(etcd.LeaseKeepAliveRequest(lease.id)).ttl)
