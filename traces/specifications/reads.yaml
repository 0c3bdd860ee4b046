unseen:
  - names: ["*"]
    because: The trace of etcd-io/raft has neither reads nor the contexts of heartbeats. Its elections and commits cover `raft`.
