"""The model that `kubeproof manifests` searches: its states, its steps and its properties.

- `cluster/` splits the workloads into independent groups, and `events` says what can happen to them.
- The moves of `steps/` lead from one compact `state` to the next, and call the reference through `world/`.
- `properties` are checked in these states, by comparing the `promises` of a stage with its `ready_counts`.
- `losses` and `default_rollouts` tell the damage that is no violation, and `causes` tell one violation from another.
- `detail` says which of the simplifications the search of an invariant goes without.
"""
