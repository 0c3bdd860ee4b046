"""Refinement mappings for `kubeproof explore failover`, which runs workloads on a control plane that fails.

They check that each explored step, crashes and changes of leader included, is allowed by a proven specification in models/.
steps.py turns the transitions of that model into writes for a mapping (see ../abstraction.py). The other modules have the
mappings: pods.py those for kubelets and the scheduler, the rest one for each kind of workload.
"""
