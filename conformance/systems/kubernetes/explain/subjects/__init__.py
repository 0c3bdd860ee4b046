"""The table of the controllers whose writes are explained. To add one, write a `Subject` (subject.py) and list it here."""

from kubeproof.conformance.systems.kubernetes.explain.subjects.collectors import COLLECTORS
from kubeproof.conformance.systems.kubernetes.explain.subjects.services import OF_SERVICES
from kubeproof.conformance.systems.kubernetes.explain.subjects.workloads import OF_WORKLOADS

SUBJECTS = (*OF_WORKLOADS, *OF_SERVICES, *COLLECTORS)
