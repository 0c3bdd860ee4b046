"""Accounts for all of the input of `kubeproof manifests` that the search does not read, so that `holds` passes over none.

- `table` classifies each field of the API's schema, and each annotation of Helm, Argo CD and Flux, as one of the `rows`.
  `accounting` tests each use of a field with its conditions from `pods`, `storage`, `services` and `releases`.
- `rejections` finds the objects that cannot be applied, and `secrets` says why a Secret cannot.
- `routes`, `gateways` and `names` find the names that lead nowhere.
- `withdrawals` finds what a change takes away, with `permissions`, `policies` and `overlaps`.
- `written_replicas` finds the manifests that override an autoscaler.

Each rule is one of Kubernetes, of a route's specification or of a deployer. None guesses what a program does in its container.
"""
