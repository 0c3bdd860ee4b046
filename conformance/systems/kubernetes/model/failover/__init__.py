"""Failover: a workload on a cluster with several control-plane nodes, of which parts fail.

system                            the settings, and the system that they describe
items  symmetry  state            objects without generated names, and the state made of them
reductions                        what a state can omit
server  components  dialogue      the code of impl/, each call remembered by what it reads
workloads  syncs  steps  faults   what can happen
properties  narration             guarantees and hazards, steps as sentences
informers                         the same cluster with the informers and caches of each process, which is far slower
"""

from kubeproof.conformance.systems.kubernetes.model.failover.system import model

__all__ = ["model"]
