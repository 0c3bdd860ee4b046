# The store of one member with thousands of keys, leases that expire, and crashes.
system: monitored
size: {seeds: 3, steps: 200}
options: {subject: etcd-store}
expected: holds
distinct:
  - {size: {}, states: 4}
