"""A StatefulSet and its controller, as Kubernetes is released: with any number of leaders, stale caches and late requests.

The controller names a pod after its ordinal, and the API server rejects a name that is in use. So creating pods needs no
counting, however stale a cache is. But a deletion has only that name, too, and so a late one hits the next pod of the ordinal.

With OrderedReady, a creation waits until the cache has a ready pod of the ordinal before it. The order of deletions is omitted.
The controller has to act only when no pod is starting or terminating, which covers both OrderedReady and Parallel.

- state.py and actions.py say what can happen, on the shared ../environment.
- safety.py proves which pods can exist, in which order they start and which can be deleted, and then what UIDs and fencing
  would add.
- recovery.py proves that the pods become right again.
- runs.py has the witnesses and the counterexamples.
"""

from kubeproof.models.stateful_set import actions, recovery, runs, safety, state
from kubeproof.models.stateful_set.state import BY_UID, FREE_NAMES, RETRIED, UNBLOCKED, stateful_set

__all__ = ["BY_UID", "FREE_NAMES", "RETRIED", "UNBLOCKED", "actions", "recovery", "runs", "safety", "state", "stateful_set"]
