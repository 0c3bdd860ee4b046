"""Proves that a field of a write is wrong in every cluster that agrees with a recording, however much else that lacks.

A sync reads many objects to decide whether to write, but computes each field from few, which the write itself names: the owner of
a new pod, the pod of an endpoint, the node of a binding. Only a gap in these parts of these objects can excuse that field.

- evidence.py lists all states that a cache may have had of some fields of an object, or raises `Undetermined`.
- isolation.py runs the reference on such states alone.
- templates.py, endpoints.py, counts.py, targets.py and metadata.py say what determines each kind of field. proofs.py is
  their table.

Unlike the samples of dependence.py, the states are exhaustive. Each object may lag by itself, so no search is needed.
The same checks find a probable mistake if they run on presumed evidence, which omits the unusual states.
"""
