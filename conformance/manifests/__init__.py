"""`kubeproof manifests`: a model checker for what rollouts, drains and failures can do to a user's workloads.

It takes YAML files, charts or a dump of a cluster, and explores each *event*, such as a drain or the loss of a zone, in every
order of steps, using the controllers and the scheduler of `impl/`. It reports, for example, a Service that loses all endpoints
or a drain that never finishes. `checking` is the entry point, and the work flows through these parts.

1. `applications/` finds the applications that the `settings` name.
2. For a pull request, `pull_requests/` finds what has changed.
3. `reading/` turns their files into a `problem`, and `review/` finds what is wrong with it without a search.
4. `planning/` chooses the searches, and gives each its budget.
5. `search/` enumerates the states of the `model/`. `simplifications` declares how that differs from a real cluster.
6. `results/` merges what the searches have found into `outcomes`.
7. `explanations/` words these and suggests fixes, and `repairs/` turns the fixes into edits of files.
"""
