"""Monitored executions of etcd: whole members (cluster.py), one server behind a scripted consensus (server.py), and a store."""
