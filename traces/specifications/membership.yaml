unseen:
  - names: [write, hand_over, end_write, store_vote, apply]
    because: The application stores and applies entries, and etcd-io/raft does not trace when it has done so.
