"""The data model that the Kubernetes checkers share: API objects, writes to them, and the history of these writes.

Objects are plain JSON dictionaries. `fields` and `amounts` read them, and `references` identifies them. Each change of an
object is a `Write` (`writes`). `states` keeps the writes as a multi-version store, and `history` tells the rules, the
specifications and the hazards what a controller's cache may have held (`caches`), and what admission may have rejected
(`quotas`). Where a recording is incomplete, `effects` continues an object over a write without a response, `partial` says which
of its fields are known, and `edges`, `filters` and `sweeps` what else may justify a write. For reports, `sentences` describes
writes in English, `unschedulable` shortens the scheduler's messages, and `confidential` redacts passwords.
"""
