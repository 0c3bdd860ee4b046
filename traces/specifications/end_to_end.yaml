unseen:
  - names: ["*"]
    because: >-
      Its steps are inside of API servers and members of etcd, and no trace ties a request to its entry in the log of Raft. Its links
      prove it from `raft` and `mvcc`, and prove `api` from it. These have real traces.
