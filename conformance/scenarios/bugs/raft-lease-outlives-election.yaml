# A leader serves a read under its lease while another one is elected and commits: the lease trusts the clocks.
system: raft
size: {members: 3, terms: 2, reads: 1, candidates: 1, messages: 4}
options: {check_quorum: true, lease_based_reads: true, elected: true}
expected: violated
property: reads_are_linearizable
distinct:
  - {size: {}, states: 630}
bug:
  effect: a read returns stale data
  reference: etcd-io/raft v3.7.0, ReadOnlyLeaseBased
  control: {lease_based_reads: false}
  refused_by: {reads: read_by_lease.lease_holds}
