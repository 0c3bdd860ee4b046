"""The Service controller: which load balancers the cloud can have, how many can stay wrong, and what repairs them.

After k8s.io/cloud-provider, controllers/service, on the shared environment. One worker syncs Services, and another updates
backends if the nodes differ from those that were noted at the last call. Neither ever compares a load balancer with the cloud,
and a resync queues no Service that wants one. So the effect of a single late or reordered call is permanent.

Ports and the status of a Service are omitted. The finalizer, by which a deleted Service stays until it is synced, is in
../cloud.py. Here any Service may lose it.
"""

from kubeproof.models.load_balancers import actions, recovery, runs, safety, state
from kubeproof.models.load_balancers.state import HANDLED, KEPT, PROVIDED, load_balancers, spec

__all__ = ["HANDLED", "KEPT", "PROVIDED", "actions", "load_balancers", "recovery", "runs", "safety", "spec", "state"]
