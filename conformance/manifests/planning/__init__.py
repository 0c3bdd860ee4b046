"""Chooses the searches of `kubeproof manifests`, and runs them.

- `searches` runs them once all applications are read, in `turns` and `rounds` of counted `effort`.
- `explorer` repeats no exploration, and `kept` stores them in the cache.
- `exploration` runs the events from the versions and replicas that `starts`, `autoscaled` and `sizes` choose.
- `plan` makes `tasks` of the independent groups of workloads, and `twins` searches equal ones once.
- `failover_hazards` asks the model of failover.
"""
