"""Compares the real cloud-controller-manager with the reference, on a real API server.

cluster.py starts the manager and the simulated cloud of tools/real_cluster. recording.py records the request scripts of
scripts.yaml for `kubeproof check`. findings.py delays a call to the cloud.
"""
