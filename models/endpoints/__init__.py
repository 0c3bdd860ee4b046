"""The endpoints of a Service, as Kubernetes is released: which pods its EndpointSlices list, and which of them as ready.

Each leader has caches of the pods, the Service and the slices, and each lags by itself. So an endpoint describes a past state of
its pod. A leader's tracker makes it wait until it has cached its own writes, but it knows nothing of those of other leaders.

The deprecated Endpoints object, mirrored slices, ports, hints, and the conditions `serving` and `terminating` are not described.

- state.py and actions.py say what can happen, on the shared ../environment.
- safety.py proves what never happens and how often a pod can be listed, and then what fencing would add.
- recovery.py proves that the slices become right again, unless the tracker blocks the last leader.
- runs.py has the witnesses and the counterexamples.
"""

from kubeproof.models.endpoints import actions, recovery, runs, safety, state
from kubeproof.models.endpoints.state import endpoints

__all__ = ["actions", "endpoints", "recovery", "runs", "safety", "state"]
