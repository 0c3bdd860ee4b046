"""What is checked in the states of the failover model.

- properties.py has the guarantees and the hazards. history.py and work_queue.py record the earlier steps that these need, and
  stranding.py finds what a node leaves behind that never returns.
- conditions.py evaluates users' invariants and goals in CEL, on the objects of observer.py.
- overtaking.py says which orders of steps need a slow component, and limits.py in which states a limit may omit a step.
"""
