"""Small cases, and a program that only tells its version."""

from kubeproof.conformance.systems.kubernetes.corpus.case import Case, Create

CONTAINERS = [{"name": "app", "image": "app:1", "resources": {"requests": {"cpu": "1"}}}]
TEMPLATE = {"metadata": {"labels": {"app": "web"}}, "spec": {"containers": CONTAINERS}}


def create(kind, name, metadata=None, **fields):
    return Create({"kind": kind, "metadata": {"name": name, **(metadata or {})}, **fields})


def create_workload(kind, replicas):
    return create(kind, "web", spec={"replicas": replicas, "selector": {"matchLabels": {"app": "web"}}, "template": TEMPLATE})


def make_case(name, family="replicaset", steps=1):
    kind = {"replicaset": "ReplicaSet", "deployment": "Deployment", "statefulset": "StatefulSet"}.get(family)
    return Case(name, family, [[create_workload(kind, 1)] if kind else [], *([] for _ in range(steps - 1))])


def write_program(path, version):
    path.write_text(f"#!/bin/sh\necho Kubernetes {version}\n")
    path.chmod(0o700)
    return str(path)
