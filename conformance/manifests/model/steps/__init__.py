"""The transitions of the model behind `kubeproof manifests`. Each is a `Move` from one compact state to the next.

`starting` builds the initial state, and `moves` collects the moves of a state from one module per actor:

- `reconciling`: the workload controllers
- `placing`: the scheduler and the volume provisioner
- `running`, `probing`: kubelets and readiness probes
- `disrupting`: users, autoscalers, `kubectl drain` and node failures
- `deploying`: the order of hooks and sync waves, and the runs of CronJobs
- `failing_over`: the loss of a leader

For the search of an invariant, `detailed_moves` adds the single writes of `following` and `evicting`.

`admitting` then drops the moves that a webhook rejects, and `overtaking` and `skipping` those that an ordinary order lacks.
What a controller or the scheduler decides comes from `model/world/`.
"""
