"""Trace validation for controllers: is each recorded write one that the reference would send from some recent cache?

Rules find only the mistakes that somebody has thought of. This package finds any write that differs from Kubernetes, such as a
pod with a wrong image, because it compares with the executable controllers of impl/. `kubeproof check` uses it on audit logs. The
reference has the flaws of its release, so an explained write can still be unsafe, and the rules still apply.

The way of one write. Say that the ReplicaSet controller has created a pod:

- calls.py defines the input, and engine.py, the entry point, hands the write to its row of subjects/, which names the ReplicaSet.
- store.py has every version of every object. versions.py derives them from the calls, and effects.py where a response is missing.
  knowledge.py carries the fields of each response to its neighbours, as far as the writes leave them (changes.py).
- search.py tries caches (caches.py), the newest first. On each, syncs.py runs the reference, and comparison.py compares the
  requests. If the cache lacks a pod that the ReplicaSet needs, the write is explained.
- Otherwise explainer.py reports the nearest write of the reference, and whether the recording proves that the write is wrong.
- If the sync has read something that the recording lacks, fields/ may still prove that the image is not that of the template.
  Failing that, dependence.py tries values for the unknowns, to tell a probable mistake from an undecided write.

This store is not the `History` of the rules. That one is filled while a log is read, in one order, and forgets old states. An
exact comparison needs more: rejected requests, each order of the writes that have no revision, and later responses, which tell
the earlier fields. So a version here has a range of times and of revisions instead of a number. Its patches are also applied
by impl/, with which the rules must share no code.

omissions.py looks for the opposite: a write of the reference that never came. screening.py removes invalid objects, and
accounts.py defines the output.
"""
