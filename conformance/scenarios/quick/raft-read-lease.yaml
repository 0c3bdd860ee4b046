# A read under the lease of the only leader that there ever is, also before it has committed an entry.
system: raft
size: {members: 3, terms: 1, proposals: 1, reads: 1, candidates: 1, messages: 3}
options: {check_quorum: true, lease_based_reads: true}
expected: holds
refines: [reads]
distinct:
  - {size: {}, states: 231948}
