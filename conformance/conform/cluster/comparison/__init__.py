"""Compares the writes and the converged states of a whole cluster with those of the reference.

- reasons.py compares writes with the reference, and reference.py converged states. differences.py words what they find.
- controllers.py lists the controllers of the reference, and syncs.py runs them on the possible caches.
- pending.py asks the reference's scheduler about the pods that are pending at rest, and preemption.py about its victims.
- surplus.py checks the order in which terminated pods are collected.
- failovers.py has what still holds after a fault, and exemptions.py what a cluster is not held to.

checker/ drives these, together with the rules, the specifications and the known bugs of releases.
"""
