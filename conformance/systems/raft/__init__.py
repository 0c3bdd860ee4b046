"""Everything that checks Raft, the consensus protocol of etcd.

These run the reference implementation, impl/raft:

- `model/` is a small cluster for `kubeproof explore`. `clocks`, `follower` and `slow_follower` cover what it cannot.
- `refinement/` maps the steps of these models to the specifications in models/.
- `simulation/` runs larger clusters under random faults, for `kubeproof simulate`.
- `interaction/` runs the datadriven test files of etcd-io/raft.

These check recorded traces for `kubeproof check`, and `formats` chooses between them by their `signatures`:

- `trace/` expects the exact behaviour of etcd-io/raft. It also has the safety rules that all three share.
- `paper/` expects only what the Raft paper requires, so it suits any library.
- `facts/` needs only the state changes that a library's hooks can print.
"""
