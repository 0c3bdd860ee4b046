"""Failover: a workload on a cluster with several control-plane nodes, of which parts fail.

system                            the settings, and the system that they describe
items  symmetry  state            objects without generated names, and the state made of them
reductions  shortcuts             what a state can omit, and orders of steps that the search can omit
server  components                the code of impl/
scopes  aliases  dialogue         what it is shown, so that each call is remembered by what it reads
workloads  users  controllers     the objects of each workload, and who acts on them
syncs  effects                    what components can do, and the objects after that
steps  faults                     what can happen
history  work_queue               what a state remembers of earlier steps
properties  narration             guarantees and hazards, steps as sentences
transcript                        steps as data
informers                         the same cluster with the informers and caches of each process, which is far slower
"""

from kubeproof.conformance.systems.kubernetes.model.failover.system import model

__all__ = ["model"]
