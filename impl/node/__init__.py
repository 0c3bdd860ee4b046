"""Nodes: machines with containers, and the kubelets that look after them.

They differ from real nodes in these ways:

- No container runs and no packet flows. Commands, mounts, hooks, security contexts and DNS settings are only validated. The
  exception is that `runAsNonRoot` with `runAsUser: 0` stops a container.
- A pod starts, with a warning, even if one of its Secrets or ConfigMaps is missing. Charts often let a Job create these, and
  that Job's containers do not run here.
- A pod starts without waiting for its volumes to be attached.
"""

from kubeproof.impl.node.bugs import NO_BUGS, Bugs
from kubeproof.impl.node.kubelet import Kubelet
from kubeproof.impl.node.machine import Machine

__all__ = ["NO_BUGS", "Bugs", "Kubelet", "Machine"]
