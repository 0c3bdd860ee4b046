"""The reference cluster of one operator test.

- cluster.py is the cluster, and preparation.py builds its first state. server.py is its API server. rules.py checks each write.
- endpoint.py is what a replica takes for its API server.
- steps.py turns the steps of a plan into requests. locks.py reads the lock of an election, and wall_clock.py is the shared clock.
- For `kubeproof conform`, replacement.py lets the tested command replace built-in components, and in_process.py runs the
  reference's components in its place. scripts.py plays a script with them, and metrics.py stands in for metrics-server.
"""
