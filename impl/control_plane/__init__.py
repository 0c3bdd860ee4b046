"""A whole cluster in the deterministic world: masters with etcd, nodes, a cloud and users."""
