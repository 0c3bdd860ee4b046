"""Comparisons with real programs of Kubernetes. cloud/ has those with the cloud-controller-manager."""
