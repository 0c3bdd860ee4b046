"""Logs of Kubernetes control planes: audit logs, watches, etcd's events and clients' requests."""
