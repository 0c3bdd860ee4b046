"""Two small, complete models that show how to write one for `kubeproof explore`.

register.py has clients and servers, and an invariant that fails. two_phase_commit.py is the classic protocol. explore/system.py
documents the interface that they implement.
"""
