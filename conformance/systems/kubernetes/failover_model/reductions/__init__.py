"""What a search of the failover model omits, because it cannot change a verdict.

- reductions.py drops data from a state, and forgetting.py more of it once a budget is used up.
- shortcuts.py omits orders of steps in the model, and priorities.py the same orders in a search.
- larger_sizes.py chooses the further reductions that a workload gets after its first search. urgency.py takes some syncs first,
  returns.py postpones the return of a node, and classes.py merges equal pods.
"""
