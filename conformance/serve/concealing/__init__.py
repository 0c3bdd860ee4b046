"""Keeps confidential values out of the Runs of `kubeproof serve`. Clients and the store have the true ones.

Equal values get equal placeholders, in requests as in responses. So the result is the Run of a cluster whose clients have sent
placeholders, and it can be replayed as long as the server only stores and compares the values. `values` hides them in JSON,
`messages` in the bodies that clients and webhooks send, and `lines` in each kind of Run.
"""
