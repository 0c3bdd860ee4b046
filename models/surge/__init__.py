"""The Deployment controller, with any number of leaders: how far its ReplicaSets can exceed maxSurge, and that a rollout ends.

The controller adds up the sizes in its cache, and writes one ReplicaSet. A resourceVersion protects only that one. So a scale-up
that is repeated or late is harmless, but those of two ReplicaSets can use the same room.

- state.py and actions.py describe the controller.
- safety.py bounds the sizes, and recovery.py proves that the rollout ends.
- runs.py has the witnesses and the counterexamples.

../availability.py says how far a scale-down may go, and ../rolling_update.py what a bound on the pods would take.
"""

# Each module adds its declarations to those of the earlier ones.
from kubeproof.models.surge import actions, safety, recovery, runs  # isort: skip
from kubeproof.models.surge.state import surge

__all__ = ["actions", "recovery", "runs", "safety", "surge"]
