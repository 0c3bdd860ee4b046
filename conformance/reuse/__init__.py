"""Reuses a pass until an edit reaches what its check has executed or read: for `verify --shipped` and `make test-changed`.

Checks run in batches, each in a fork of a process that has only imported modules (batches.py). watching.py notes all that this
fork, its parent and its children execute and open. A pass depends on *all that was noted before it*, also for the earlier checks
of its batch. So no memo can hide a dependency, however it is written: whatever has filled it was noted in the same processes.

record.py keeps the passes with the files as they were, and drops those that a change reaches. functions.py finds the functions
that an edit has changed, and surroundings.py sums up all that is outside the package.
"""
