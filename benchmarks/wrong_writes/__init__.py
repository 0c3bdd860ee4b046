"""Scores `kubeproof check` on rotated audit logs, wrong and healthy: python -m benchmarks.wrong_writes LOG... --snapshots FILE...

Each LOG is the whole log of one API server. cases.py cuts the same period out of all, and mutations.py makes one write in it
wrong. Each case is checked alone, with and without a snapshot. `unknown` counts neither as found nor as passed.
"""
