"""Checks a real operator against a user's `Design`, for `kubeproof check LOG --spec FILE.py` and `kubeproof operator --spec`.

A proof is about the design. It carries over to a program whose every write is one that a decision allows, so that is what this
folder checks. In a design, a cache may contain any version that was ever stored. So a write is explained if some decision has its
effect, and its guards hold for some earlier versions. No solver is needed: the values of the write lead to those versions.

The way of one write, say a patch that gives a claim the address 10.0.0.7:

- logs.py is the entry point for an audit log, in which reconstruction.py finds it. A campaign has operators/design.py.
- mapping.py and paths.py reduce the object to the fields of its kind. run.py defines the result, and what is unknown in it.
- preconditions.py finds out whether the request could have hit another version than the one that was read.
- calls.py keeps the request as it was sent, and reach.py tells what it could have done at another time.
- checker.py tries each step that patches claims. steps.py lists its conditions, such as `record.owner == claim.uid`.
- sequels.py adds conditions if the step is not the first write of its decision.
- demands.py adds those on the request itself, and reads.py that the operator has really sent its live reads.
- search.py looks in past.py for versions that meet them all, here for a record with that address.
- If there are none, checker.py reports the step that meets most conditions, with the first that fails.
- assumptions.py compares the write with what the proof assumes.
- properties.py evaluates the design's properties on the new state, and its goals when a test has converged.
- watches.py checks that the operator watches the written object, if the design says so.
- tally.py counts all outcomes, and wording.py puts them into words.
"""
