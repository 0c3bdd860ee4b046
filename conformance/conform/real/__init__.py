"""`kubeproof replay --real`: a counterexample of `explore failover` on the real etcd, API server and components.

replay            the entry point: attempts, and the verdict
counterexample    the steps of a Run, and the property that they violate
control_plane     etcd and kube-apiserver, with backups and outages
client            the administrator's requests
component  gate   a controller manager or scheduler, and the proxy that holds its writes and its watch events
requests          what a request is about, and how real objects correspond to those of the Run
attempt  writes   take the steps, and compare the outcome of each write with that in the Run
heartbeats        the Leases of nodes
schedule          the times of a CronJob
waiting           how an attempt ends early
hazards           decides the property on what has really happened
"""
