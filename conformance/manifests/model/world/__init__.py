"""The bridge between the compact states of `kubeproof manifests` and the reference implementation in `impl/`.

A `World` (`world`) is the context of one search: one group of workloads on the nodes of the cluster. When the search needs a
decision, `controllers`, `scheduling` and `budgets` rebuild API objects from the state (`templates`), call the real logic, and
memoize the result by its inputs. So a few calls serve many states.

`node_classes` and `topology` find interchangeable nodes, and `traits` decides which reductions are sound. `crowding` accounts for
the pods of other groups, and `endpoints` for the Services on which pods and webhooks depend.

The search of an invariant has more: `statuses` says which fields it stores, `course` which steps it takes separately,
`pod_statuses` what a pod's status has, and `exit_codes` how the pod of a Job can fail.
"""
