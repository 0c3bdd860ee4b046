# Members of etcd that send and apply while they sync their log. After each step, the disk must have all that they have revealed.
system: monitored
size: {seeds: 4, steps: 1500}
options: {subject: etcd-parallel-syncs}
expected: holds
distinct:
  - {size: {}, states: 5}
