"""Decides whether a write of a real controller is a step of its specification, for `kubeproof conform` and `check --spec`.

The specifications are those in models/, with the refinement mappings of refinement/. For each of them, workloads.py or cluster.py
selects the objects that matter for a write (excerpt.py), and deciding.py checks the write on these. Which states a controller's
cache may have had is for the caller to say: a test of `conform` knows that, and a log does not.
"""
