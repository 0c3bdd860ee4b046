"""Looks for states of the real Kubernetes that our searches lack: python -m benchmarks.real_states FOLDER.

If a real run refutes an invariant, then no search of the same workload and event may say that this invariant holds. Nobody
chooses the invariants, so they also find omissions that the author of a search did not think of.

- plans.py draws a workload, what happens to it, and a fault. It also knows the command that searches for the same.
- recording.py runs a plan on etcd and Kubernetes from the PATH, with the reference's kubelets, and saves every change.
- measures.py turns each field that changes in a run into a number, such as the count of pods in the phase `Failed`.
- mining.py compares these numbers in pairs, and keeps comparisons that are true in the first state and false in a later one.

The figures of README.md have `--seed 101`.
"""
