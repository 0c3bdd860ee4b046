"""Everything that checks the Kubernetes control plane: API server, controllers, scheduler and kubelets.

The foundations are `objects/` (writes and their history), `rules/` (Kubernetes' guarantees, as checks of each write),
`in_process/` (the reference cluster in one process), `inputs/` (manifests and dumps) and `invariants` (users' CEL expressions).
The checkers build on them:

- `model/` explores small clusters and failovers exhaustively, and `refinement/` maps them to the specifications.
- `workload_reduction/` makes a user's workloads small enough for the model of failover.
- `simulation/` runs larger clusters with random faults, and `scripted/` runs fixed scripts.
- `logs/` checks the logs of a real cluster, and `recorded_responses/` compares recorded responses with the reference.
"""
