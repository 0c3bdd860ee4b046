"""What a test knows of a whole cluster whose only client it is, without an audit log.

A write that the test has not sent is the cluster's. When the cluster is at rest, no cache is stale, and nothing is left to do.

- trace.py collects the lines of one test, and completion.py adds the fields that an implementation omits.
- mistypings.py collects the fields of a wrong type, and sharing.py tells objects apart that have the same uid.
- periods.py cuts the trace at its rests, and orders the writes between them.
- actors.py says who may have made each write, and store.py which kinds a rule may read.
"""

SYSTEM = "kubernetes-cluster"
"""The system in the header of such a test's Run."""
