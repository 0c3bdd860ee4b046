"""The refinement mapping from the model of etcd's leases to the proven specification, models/lease.py.

With it, `kubeproof explore` checks that each step of the implementation is a sequence of the specification's actions. `lease`
is the entry point, `views` maps states and messages, and `steps` derives the actions that a step should correspond to.
"""
