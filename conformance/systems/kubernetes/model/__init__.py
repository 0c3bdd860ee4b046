"""Small Kubernetes control planes for the model checker (`kubeproof explore`).

These models do not describe Kubernetes a second time. They wrap the API server, controllers, scheduler and kubelet of `impl/`
as state machines, so that the explorer can try every interleaving of their requests, watch events and failures.

- `model` is the entry point. It builds the system for one of the example clusters in `clusters/`, whose type is in `cluster`.
- `api`, `manager`, `scheduling`, `users` and `outside` are the components. `programs`, `informers` and `leadership` are their
  building blocks.
- `normalization` and `lazy_delivery` keep the state space small, and `narration` describes counterexamples.
- `objects` builds the requests that create nodes, pods and workloads.
- `operator/` explores users' operators.

../failover_model/ is a separate, faster model of workloads during a leader failover.
"""
