"""Decides the properties of one group of workloads under one event, for `kubeproof manifests`.

`examination` is the entry point, and chooses the cheapest method that suffices: counting arguments (`census`),
separate searches of what shares only a budget (`sharing`, `parts`), a breadth-first `search` of the states, or random and
directed walks (`walkers`). `diagnosis` finds the causes of a violation, and `narration` gives names to the
pods of a path that was found. `shapes` tells which workloads need only one search between them.
`counterexamples` turns such a path into the steps of a report, and replays stored ones.

A census has the `bounds` of each workload. They rest on its `replicas`, the arithmetic of `tally`, and `placements` on numbers,
which `repulsion` spares where pods prefer to avoid each other.

`deciding` runs further examinations for the users' invariants, unless they have `blind_spots`. `evaluation` checks them on the
API objects of `observation`. `counting` and `combining` prove some of them without a search of all their workloads.
Counting evaluates them on `cases`. `counters` extends it to statuses, `pod_counts` to bounds on any pods, and `places` to zones.
`ready_bounds` helps with sidecars.

`scaling` searches a Deployment with an active autoscaler on numbers, and `guided` follows its paths with real steps.
"""
