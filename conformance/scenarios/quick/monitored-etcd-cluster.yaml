# Members of etcd with Raft, log and store. After each step, the disk must have all that the member has revealed.
system: monitored
size: {seeds: 16, steps: 1500}
options: {subject: etcd-cluster}
expected: holds
distinct:
  - {size: {}, states: 17}
