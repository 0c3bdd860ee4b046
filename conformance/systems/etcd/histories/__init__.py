"""Checks a client history of etcd against etcd's guarantees: linearizability, and those of watches, revisions and leases.

A *history* has the requests of all clients with their responses and times, and all that their watches delivered. Responses
carry the store's revision, so the order of operations need hardly be searched for. The hard part is requests without a
response, which may or may not have taken effect. `kubeproof check` enters at judge.py:

- Readers (run.py, report.py, etcdctl.py) produce a `Recording` of operations (operations.py) and watches (watching.py).
- linearizable.py finds a legal order (order.py) on a sequential model (store.py), or proves that there is none (possible.py,
  explain.py).
- positions.py finds where operations belong whose headers have the wrong revision, and headers.py reports these.
  tombstones.py does both for one wrong kind of result.
- conflicts.py finds the further conflicts of a Run, each in a stretch of its own (stretches.py).
- timeline.py derives the state at every revision from that order.
- promises.py, watches.py, causality.py and expiry.py check the other guarantees against the timeline.
- subjects.py finds the guarantees that the history has not exercised, which are not reported to hold.
- circumstances.py names the member of each finding, and the fault before it (faults.py).
- wide_keys.py names the accepted keys that would hide other violations.

Very long histories take a fast path (long.py): records/ parses them into arrays, compiled/ finds the suspicious parts, and
excerpt/ passes only these to the checks above.
"""
