"""The table of the controllers whose writes are explained. To add one, write a `Subject` (subject.py) and list it here.

Some controllers act on information that is in no audit log. For each, this much is taken from the logged write, or assumed:

- HPA: its metrics. The target, bounds, rates and conditions are compared, and a difference is `UNKNOWN`.
- node lifecycle: that a node was silent, that its zone's eviction rate allowed a taint, and that a restart or an outage removed
  one.
- EndpointSlices: which zone an endpoint serves under `topology-mode: Auto`, if several need it equally. A difference in hints
  is `UNKNOWN`.
- PersistentVolume binder: that it provisions host paths, and the random names of their folders.
- attach/detach: which volume operations have just ended when a node's `volumesAttached` changes. A difference is `UNKNOWN`.
- namespaces: that an aggregated API lacks `deletecollection`.
- cleaner of legacy tokens: that its waiting period is over. A difference is `UNKNOWN`.
- node IPAM: the cluster's CIDR. The range that a node gets must be free.
- root certificates, tokens: the certificates and the token. A new ConfigMap is checked by its name, even at the audit level
  `Metadata`.
"""

from kubeproof.conformance.systems.kubernetes.write_validation.subjects.cloud import OF_CLOUD
from kubeproof.conformance.systems.kubernetes.write_validation.subjects.collectors import COLLECTORS
from kubeproof.conformance.systems.kubernetes.write_validation.subjects.namespaces import OF_NAMESPACES
from kubeproof.conformance.systems.kubernetes.write_validation.subjects.nodes import OF_NODES
from kubeproof.conformance.systems.kubernetes.write_validation.subjects.periodic import PERIODIC
from kubeproof.conformance.systems.kubernetes.write_validation.subjects.scheduler import OF_SCHEDULER
from kubeproof.conformance.systems.kubernetes.write_validation.subjects.services import OF_SERVICES
from kubeproof.conformance.systems.kubernetes.write_validation.subjects.volumes import OF_VOLUMES
from kubeproof.conformance.systems.kubernetes.write_validation.subjects.workloads import OF_WORKLOADS

SUBJECTS = (*OF_WORKLOADS, *OF_SERVICES, *COLLECTORS, *PERIODIC, *OF_VOLUMES, *OF_NAMESPACES, *OF_CLOUD, *OF_NODES, *OF_SCHEDULER)
