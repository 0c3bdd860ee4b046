"""Monitored executions of impl/etcd: whole members (cluster.py), and one server behind a scripted consensus (server.py)."""
