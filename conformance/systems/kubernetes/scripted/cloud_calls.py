"""Words the calls to the cloud, for the steps of a counterexample."""

from kubeproof.conformance.run.text.english import join_with_and
from kubeproof.impl.cloud import calls


def describe_call(call: calls.Read | calls.Change) -> str:
    """Return the method of the cloud provider, and what it is called for."""
    method = type(call).__name__
    match call:
        case calls.ListRoutes():
            return method
        case calls.InstanceMetadata(node):
            return f"{method} for Node {node}"
        case calls.CreateRoute(node, cidr) | calls.DeleteRoute(node, cidr):
            return f"{method} for {cidr} to Node {node}"
        case calls.AttachDisk(node, volume) | calls.DetachDisk(node, volume):
            return f"{method} for volume {volume} and Node {node}"
        case calls.GetLoadBalancer(service) | calls.EnsureLoadBalancerDeleted(service):
            return f"{method} for Service {service}"
        case calls.EnsureLoadBalancer(service, nodes) | calls.UpdateLoadBalancer(service, nodes):
            return f"{method} for Service {service} with {_name_nodes(nodes)}"


def _name_nodes(nodes: tuple[str, ...]) -> str:
    if not nodes:
        return "no Node"
    return f"{'Node' if len(nodes) == 1 else 'Nodes'} {join_with_and(nodes)}"
