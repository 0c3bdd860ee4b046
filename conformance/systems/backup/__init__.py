"""Checks what restoring etcd from a backup does to clients that list and watch, such as Kubernetes' informers.

A restore takes the store back in time, while clients still remember the lost writes and their revisions. etcd's remedy is to
bump the revision and mark it as compacted, which forces them to list again. `model/` lets `kubeproof explore` test when that
suffices, and `refinement` maps its steps to the proven specification, models/backup.py.
"""
