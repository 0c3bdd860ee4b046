# Transactions of one store with compares of each field and relation, on keys and ranges.
system: monitored
size: {seeds: 4, steps: 250}
options: {subject: etcd-transactions}
expected: holds
distinct:
  - {size: {}, states: 5}
