unseen:
  - names: [ask, receive_read, send_heartbeat, receive_heartbeat, confirm_read, read_by_lease, answer_alone, serve_read]
    because: The trace of etcd-io/raft has neither reads nor the contexts of heartbeats.
