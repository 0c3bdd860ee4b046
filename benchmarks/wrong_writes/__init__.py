"""Scores `kubeproof check` on rotated audit logs, wrong and healthy: python -m benchmarks.wrong_writes LOG... --snapshots FILE...

Each LOG is the whole log of one API server. cases.py cuts the same period out of all, and mutations.py makes one write in it
wrong. Each case is checked alone, with and without a snapshot. `unknown` counts neither as found nor as passed.

This command takes your own logs. The figures of README.md come from ordinary_logs/, which records a log and scores it this way.

A piece has 20 to 60 s. The 25 kinds of mistake are planted in turn. A wrong write gets the nearest snapshot, and every second
unedited piece a random one. A snapshot from outside the piece cannot tell what existed during it. The planted evictions lack the
condition `DisruptionTarget`, which makes them easier to notice. For a wrong write, `--narrow` runs all rules, but compares only
its controller and namespace with the reference. Unedited pieces are checked in full. The pieces overlap, so they are not
independent.
"""
