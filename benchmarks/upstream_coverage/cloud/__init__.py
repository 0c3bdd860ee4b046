"""Compares the real cloud-controller-manager with the reference, on a real API server.

manager/ is the program. Its provider calls the simulated cloud, which server.py serves, and cluster.py starts them all.
recording.py records the request scripts of scripts.yaml for `kubeproof check`. findings.py delays a call to the cloud.
"""
