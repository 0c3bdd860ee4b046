"""What a release of Kubernetes makes of manifests: which objects it rejects, and which of its features are not modelled.

This needs no search. The engine of `kubeproof manifests` is `conformance/manifests`.
"""
