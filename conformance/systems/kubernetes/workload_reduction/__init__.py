"""Makes a user's workloads small enough for the model of failover (failover_model).

    discovery   the workloads among the user's objects, and why others cannot be searched
    placement   where the pods of a workload can run
    quotas      how many further pods its namespace admits
    deadlines   whether the Jobs of a CronJob end in time
    owners      one workload at its real size, and what the model takes of it at a smaller one
    neighbours  what other workloads can do to its pods
    omissions   what its model can lack, and which properties that hides
    survey      a short search for the hazards of workloads, which `kubeproof failover` and `kubeproof manifests` print

`kubeproof explore failover FILE...` (conformance/failover_search) searches the same models completely.
"""
