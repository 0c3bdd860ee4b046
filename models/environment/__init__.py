"""What every component of the control plane lives in, as Kubernetes is released.

Any number of processes act at the same time, and each may crash. Each has caches of its own, which lag or go back. A request is
applied at any later time or never, and its response may be lost. What a better environment would add is a hypothesis:

    fencing             a process starts only when no other one acts, and no request is in flight
    consistent_lists    a cache starts with the stored state, and never goes back
    known_outcomes      no response is lost

A specification says what its component does on each of these events, but cannot prevent one. `Environment.close` checks that.

- processes.py has the `Environment`. Start there, and then read ../replica_set.
- caches.py has what a process knows of the store, and requests.py how it changes the store.
- ../links/objects.py proves that the store and the caches of api.py behave like these.
"""

from kubeproof.models.environment.caches import Cache
from kubeproof.models.environment.processes import Environment
from kubeproof.models.environment.requests import Requests

__all__ = ["Cache", "Environment", "Requests"]
