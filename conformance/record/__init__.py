"""`kubeproof record`: sends requests to a real system and writes a trace that `kubeproof check` can verify.

etcd/ records etcd or a replacement, and kubernetes/ records Kubernetes components. Both write through output.py.
"""
