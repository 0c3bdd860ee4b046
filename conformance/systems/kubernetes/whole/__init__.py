"""What a test knows of a whole cluster whose only client it is, without an audit log.

A write that the test has not sent is the cluster's. When the cluster is at rest, no cache is stale, and nothing is left to do.

- trace.py collects the lines of one test, and completion.py adds the fields that an implementation omits.
- mistypings.py collects the fields of a wrong type, and sharing.py tells objects apart that have the same uid.
- periods.py cuts the trace at its rests, and orders the writes between them.
- actors.py says who may have made each write, and store.py which kinds a rule may read.
- reasons.py compares writes with the reference, and reference.py converged states. differences.py words what they find.
- controllers.py lists the controllers of the reference, and syncs.py runs them on the possible caches.
- pending.py asks the reference's scheduler about the pods that are pending at rest, and preemption.py about its victims.
- surplus.py checks the order in which terminated pods are collected.
- failovers.py has what still holds after a fault, and exemptions.py what a cluster is not held to.

conformance/conform/whole/ drives these, together with the rules, the specifications and the known bugs of releases.
"""

SYSTEM = "kubernetes-cluster"
"""The system in the header of such a test's Run."""
