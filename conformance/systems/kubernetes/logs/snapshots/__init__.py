"""Snapshots of a cluster's objects, which supply what a rotated audit log lacks: the objects from before its start.

- detection.py recognizes a dump of kubectl, and reading.py parses it.
- recorded.py takes the lists of `kubeproof record` from the facts, and notes which revisions the audit logs span.
- mentions.py has what the logs say about each object, with which baseline.py derives the state at their start.
- origins.py traces the objects back that the logs have changed.
- start.py gives that state to the rules, and explaining.py runs kubernetes/write_validation/ from it.

A snapshot helps to check the logs, and is not checked itself. It may be stale, filtered, redacted or of another cluster.
"""
