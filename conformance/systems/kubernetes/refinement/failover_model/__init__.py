"""Refinement mappings for `kubeproof explore failover`, which runs workloads on a control plane that fails.

They check that each explored step, crashes and changes of leader included, is allowed by a proven specification in models/.
steps.py turns the transitions of that model into writes for a mapping (see ../abstraction.py). The other modules have the
mappings: pods.py those for kubelets and the scheduler, the rest one for each kind of workload.

The specification of a component is checked without those hypotheses that the failures or the release break. The restore of a
backup is not checked as one of its steps.

`election` and `control_plane` assume things that Kubernetes lacks, such as fencing. If a failure breaks one of these
hypotheses, the check fails. It passes with `fixes=fencing` under a pause or a partition, and with `fixes=resolves_timeouts`
under a change of etcd's leader.

Both fixes change only this model, and kubeproof's API server has no fencing tokens. A takeover is a single step of the search,
so `election` checks whose writes are applied, but not the timers.
"""
