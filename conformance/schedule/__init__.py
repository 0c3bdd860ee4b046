"""`kubeproof schedule`: predicts where kube-scheduler would place pods in a saved cluster, or why it cannot.

It runs the reference scheduler on a dump such as `kubectl get nodes,pods -A -o json`, and needs no access to the cluster.
`placement` is the entry point. For a whole manifest, `applying` loads it into an in-process API server, and `installation` runs
the controllers that create its pods. `configuration` reads a custom scheduler configuration and plugins. `blame` finds the
field that keeps a pod Pending.
"""
