"""The systems that kubeproof checks, with a folder for each: Kubernetes, etcd and its parts, Raft, and leader election.

The engines (explore/, refinement/, histories/) are generic, and a system's folder supplies what they need, such as:

- a model: a small configuration of impl/, with its faults and properties, whose states `kubeproof explore` enumerates;
- refinement mappings, which translate the model's steps into those of a proven specification in models/;
- checkers of recorded traces or logs, for `kubeproof check`;
- a simulation with random faults, for `kubeproof simulate`.

The commands find these through the system's row in ../catalogue.py.
"""
