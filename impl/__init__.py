"""The reference: an executable Kubernetes control plane, made of pure steps. It imports only the standard library."""
