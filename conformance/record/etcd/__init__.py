"""A real etcd on loopback: its processes, and a client of its gRPC API."""
