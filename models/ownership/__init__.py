"""Owners and their objects: adoption, orphaning and garbage collection.

For any number of objects, owners and clients. An object lists the UIDs of its owners. A client, be it the garbage collector or
a controller, reads an object, decides, and writes on condition that the object has not changed meanwhile. `unchanged` says so
without versions: reading sets it, and every write to the object takes it back.

An owner can be deleted in three ways. In the background its objects follow, unless they have another owner. In the foreground
they are collected likewise, but while it still exists; that it waits for them is best effort, and is not promised. With the
policy Orphan, first all its objects lose the reference, then the owner is removed. A later DELETE can change the policy.

A garbage collector may look at any object, but has to look only at those in its work queue. The removal of an owner, and the
collector's start, put objects there.

- state.py and actions.py say what can happen, on the shared ../environment.
- safety.py proves what is never collected, and how many objects can be lost.
- recovery.py proves that garbage is collected.
- runs.py has the witnesses and the counterexamples.
"""

from kubeproof.models.ownership import actions, recovery, runs, safety, state
from kubeproof.models.ownership.state import ownership

__all__ = ["actions", "ownership", "recovery", "runs", "safety", "state"]
