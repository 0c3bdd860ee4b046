"""Checks etcd's leases: grants with a time to live, which clients keep alive and the Raft leader revokes when they expire.

The risk is a change of leader, during which a lease might expire early or come back to life. `model/` lets `kubeproof explore`
run the lease code of impl/etcd under all such timings, and `refinement/` maps its steps to the proven specification,
models/lease.py. Kubernetes' Lease objects are something else: see ../election.
"""
