"""Accounts for all of the input of `kubeproof manifests` that the search does not read, so that `holds` passes over none.

`table` classifies each field of the API's schema, and each annotation of Helm, Argo CD and Flux, as one of the `rows`: modelled,
irrelevant, assumed or unmodelled. An assumed field matters only to programs, clients or nodes, which are assumed to work. That
assumption is dropped, and a risk is reported, on three kinds of evidence:

1. An object cannot be applied: `rejections`.
2. The input contradicts itself. `accounting` tests each field with its conditions from `pods`, `programs`, `files`, `storage`,
   `services`, `addresses`, `policies`, `permissions` and `releases`. `routes`, `gateways` and `names` follow other kinds.
3. A change takes away what the deployed version had: `withdrawals`, with `edits` and `configuration` for the table's kinds,
   and `others` for the rest.
"""
