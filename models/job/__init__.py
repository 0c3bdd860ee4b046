"""A Job and its controller, as Kubernetes is released: with any number of leaders, stale caches and late requests.

The controller knows of a success only by the pod or by the status of the Job, so it counts one in three writes. It lists the pod
in the status, removes the pod's finalizer, and replaces the entry by a higher status.succeeded. That number does not say which
pods it includes, so a leader whose cache still has the finalizer counts the pod again.

- state.py and actions.py say what can happen, on the shared ../environment.
- safety.py proves what never happens and how many pods there can be, and then what fencing would add.
- recovery.py proves that the number of active pods becomes right again.
- runs.py has the witnesses and the counterexamples.
"""

from kubeproof.models.job import actions, recovery, runs, safety, state
from kubeproof.models.job.state import job

__all__ = ["actions", "job", "recovery", "runs", "safety", "state"]
