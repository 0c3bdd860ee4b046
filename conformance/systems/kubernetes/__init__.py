"""What several commands know about the Kubernetes control plane: API server, controllers, scheduler and kubelets.

ARCHITECTURE.md lists the parts of this package, in the order in which they may import each other.
"""
