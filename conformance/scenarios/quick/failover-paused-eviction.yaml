# The only node loses its connection, and a leader pauses or loses a response while it taints that node or evicts its pod.
# With delays=1, the paused leader also resumes and sends its requests late, which takes many more states.
system: failover
size: {nodes: 1, outages: 1, deletions: 0, delays: 0}
options: {workload: replicaset, fault: "pause,apiserver"}
expected: holds
refines: [taint_eviction]
distinct:
  - {size: {}, states: 316, since: 1.34}
