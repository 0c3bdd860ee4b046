"""`kubeproof operator`: fault-injection testing of an unmodified operator, with crashes, stale caches and failovers.

The user's *plan* (plan/) has steps, such as creating and scaling a custom resource. A *test* runs the operator's process
through the plan against the reference cluster, and injects a fault (harness/). A *campaign* first runs the plan without faults
to learn the state after each step, and then runs a test for each applicable fault.

- result.py is the entry point. campaign.py and learning.py choose the tests, ledger.py tracks them, and tester.py runs one.
- states.py, masks.py and reference.py normalize and learn the expected states.
- oracles.py finds what went wrong in a test, and groups.py reports the failures with the same effect as one *group*.
- effects.py gives findings the ids that a plan accepts, and gaps.py lists what rules out `holds`.
- scaffold/ writes a first plan, for `kubeproof init`.
- health.py, evidence.py, reconciles.py and handlers.py doubt that the operator works at all.
- churn.py finds its needless writes.
"""
