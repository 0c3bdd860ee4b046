"""`kubeproof replay --real`: reproduces a counterexample of `explore failover` on real Kubernetes components.

A hazard that is found in the model matters only if the real system has it, too. So this starts a real etcd, API server,
controller manager and scheduler, and forces them through the same interleaving. A proxy in front of each component (the *gate*)
holds its writes and watch events until the counterexample calls for them.

- replay.py is the entry point, and counterexample.py reads the trace.
- attempt.py takes the steps, and writes.py compares the outcome of each write with that in the trace.
- hazards.py decides the property on what has really happened.
- control_plane.py runs etcd and kube-apiserver, with backups and outages. client.py sends the administrator's requests.
- component.py runs a controller manager or scheduler, behind gate.py, which builds on proxy.py.
- coordinated/ confirms the hazards of coordinated leader election.
- requests.py matches real requests and objects with those of the trace.
- heartbeats.py renews the Leases of nodes, schedule.py times a CronJob, and waiting.py ends an attempt early.
"""
