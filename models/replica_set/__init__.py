"""A ReplicaSet and its controller, as Kubernetes is released: with any number of leaders, stale caches and late requests.

Each leader compares the pods in its cache with the replicas, and creates or deletes the difference. Its cache lags, so it keeps
expectations of its own requests. It knows nothing of those of other leaders, and no API server checks the number of pods.

- state.py and actions.py say what can happen, on the shared ../environment.
- safety.py proves what never happens and how many pods there can be, and then what fencing would add.
- recovery.py proves that the number of pods becomes right again.
- runs.py has the witnesses and the counterexamples.
"""

from kubeproof.models.replica_set import actions, recovery, runs, safety, state
from kubeproof.models.replica_set.state import EXPIRY_QUEUES, pods, replica_set, replicas

__all__ = ["EXPIRY_QUEUES", "actions", "pods", "recovery", "replica_set", "replicas", "runs", "safety", "state"]
