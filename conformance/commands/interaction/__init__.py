"""`kubeproof interaction` runs the test files of etcd-io/raft."""
