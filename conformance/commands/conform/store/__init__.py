"""`kubeproof conform store` tests etcd or a replacement."""
