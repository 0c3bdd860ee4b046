"""Usage of quotas by objects, for each resource."""

from kubeproof.impl.apiserver.admission.usage.claims import ClaimUsage
from kubeproof.impl.apiserver.admission.usage.objects import ObjectUsage
from kubeproof.impl.apiserver.admission.usage.pods import PodUsage
from kubeproof.impl.apiserver.admission.usage.services import ServiceUsage

USAGES = {"persistentvolumeclaims": ClaimUsage(), "pods": PodUsage(), "services": ServiceUsage()}


def usage_of(resource: str) -> ObjectUsage:
    """Name of the quota that counts the objects of a resource such as deployments.apps."""
    return USAGES.get(resource) or ObjectUsage(resource)
