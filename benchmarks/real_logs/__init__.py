"""Looks for false alarms of `kubeproof check`, in audit logs of the real Kubernetes: python -m benchmarks.real_logs FOLDER.

Nothing in these logs is edited. So a violation is a mistake of the reference or of a rule, unless it is a bug of Kubernetes.

- recording.py runs generated plans on the real programs (tools/real_cluster), and saves the audit log and three snapshots.
- alarms.py checks the log: whole, with a snapshot, and in the parts and at the audit levels that cuts.py draws. Each
  form is also checked with `--spec all`.

A seed determines the families and the random choices. Which moves apply also depends on the timing of the components.

`--seed 1 --minutes 60` records for an hour. With `--spec all`, a write counts once for each specification that is
about it. Releases before 1.31.5, and 1.32.0, get no negative
`revisionHistoryLimit`, since their StatefulSet controller panics on it (kubernetes#129323).
"""
