"""The table of the controllers whose writes are explained. To add one, write a `Subject` (subject.py) and list it here."""

from kubeproof.conformance.systems.kubernetes.explain.subjects.cloud import OF_CLOUD
from kubeproof.conformance.systems.kubernetes.explain.subjects.collectors import COLLECTORS
from kubeproof.conformance.systems.kubernetes.explain.subjects.namespaces import OF_NAMESPACES
from kubeproof.conformance.systems.kubernetes.explain.subjects.nodes import OF_NODES
from kubeproof.conformance.systems.kubernetes.explain.subjects.periodic import PERIODIC
from kubeproof.conformance.systems.kubernetes.explain.subjects.scheduler import OF_SCHEDULER
from kubeproof.conformance.systems.kubernetes.explain.subjects.services import OF_SERVICES
from kubeproof.conformance.systems.kubernetes.explain.subjects.volumes import OF_VOLUMES
from kubeproof.conformance.systems.kubernetes.explain.subjects.workloads import OF_WORKLOADS

SUBJECTS = (*OF_WORKLOADS, *OF_SERVICES, *COLLECTORS, *PERIODIC, *OF_VOLUMES, *OF_NAMESPACES, *OF_CLOUD, *OF_NODES, *OF_SCHEDULER)
