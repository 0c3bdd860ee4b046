# One server of etcd with many requests: leases, membership, alarms, hashes and backups.
system: monitored
size: {seeds: 36, steps: 500}
options: {subject: etcd-server}
expected: holds
distinct:
  - {size: {}, states: 37}
