"""`kubeproof explore sweep FILE...`: the sweep (conformance/sweep) for the files of `kubeproof failover`.

control_plane   the simulated cluster that a description stands for, and what that cannot imitate
stories         the steps of its stories
workloads       the objects, and what a user does to each workload
result          the entry point

The files are read as for a search.
"""
