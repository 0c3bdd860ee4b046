"""The static analysis of a `Problem`, which is done once and shared by all searches of `kubeproof manifests`.

`inventory` passes the objects through the reference API server (`api`), and collects the `workloads` and their volumes
(`storage`, `drivers`). `groups` splits the workloads into sets that can be explored independently, and `capacity` bounds what
the other groups may take from the nodes. `label_index` finds what a selector selects.

`webhooks`, `needs` and `dependencies` find the Services without which a workload's pods cannot be created or become ready.
`routes` and `obstacles` cover the effects of a change (`--from`), and `jobs` the pods of CronJobs and hooks.
"""
