"""`kubeproof serve --etcd`: serves the reference's etcd to real clients, such as etcdctl and kube-apiserver.

server.py is the entry point. service.py implements the gRPC API on one of two backends: a single member (member.py), or a
simulated cluster with faults (members.py). listening.py and tls.py open the ports.
"""
