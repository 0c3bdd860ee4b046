"""Starts the real Kubernetes on loopback as kind sets it up: with RBAC, pod ranges for nodes, and its system workloads.

No kubelet runs. A thread renews the Leases of two nodes, which stand for the real ones.
"""

import json
import threading
import time
from contextlib import ExitStack, closing, contextmanager

from kubeproof.conformance.conform.cluster.api import Api, get_resource
from kubeproof.conformance.conform.real_replay.control_plane import Process, start_control_plane
from kubeproof.conformance.record.kubernetes.kubeconfig import read_kubeconfig
from kubeproof.conformance.run.limits import Limits
from kubeproof.impl.client.requests import LEASES, create, merge
from kubeproof.impl.client.times import micro_timestamp
from kubeproof.impl.control_plane.names import CONTROLLER_MANAGER, SCHEDULER
from kubeproof.impl.node.heartbeats import LEASE_NAMESPACE, make_node
from kubeproof.impl.node.machine import Machine
from tests.timing import wait_until

NODES = ("kind-control-plane", "kind-worker")
LINUX = {"nodeSelector": {"kubernetes.io/os": "linux"}}
AGENT = {"hostNetwork": True, "priorityClassName": "system-node-critical", "tolerations": [{"operator": "Exists"}]}
WORKLOADS = (
    ("DaemonSet", "kube-system", "kube-proxy", AGENT | LINUX),
    ("DaemonSet", "kube-system", "kindnet", AGENT),  # Older releases of kind select no operating system.
    ("Deployment", "kube-system", "coredns", LINUX),
    ("Deployment", "local-path-storage", "local-path-provisioner", LINUX),
)


def create_object(api, kind, namespace, name, **fields):
    response = api.send(create(get_resource(kind).path(namespace), {"metadata": {"name": name}, **fields}))
    assert response.code == 201, response


def create_workload(api, kind, namespace, name, pod, **fields):
    container = {"name": name, "image": name, "resources": {"requests": {"cpu": "100m", "memory": "50Mi"}}}
    template = {"metadata": {"labels": {"app": name}}, "spec": pod | {"containers": [container]}}
    create_object(api, kind, namespace, name, spec={"selector": {"matchLabels": {"app": name}}, "template": template, **fields})


@contextmanager
def start_like_kind(folder, level):
    """Yield a client of a cluster that enforces a level of Pod Security. Its kubeconfig is `config` in the folder."""
    flags = {
        "authorization-mode": "RBAC",
        "admission-control-config-file": _write_admission(folder, level),
        "disable-admission-plugins": "",
        "default-unreachable-toleration-seconds": "300",
    }
    with start_control_plane(1, Limits(), flags) as plane, ExitStack() as stack:
        flags = {"kubeconfig": _write_kubeconfig(folder, plane), "secure-port": 0}
        stack.callback(Process(plane.guard, SCHEDULER, flags).kill)
        flags |= {
            "flex-volume-plugin-dir": folder / "plugins",
            "use-service-account-credentials": "true",
            "allocate-node-cidrs": "true",
            "cluster-cidr": "10.244.0.0/16",
        }
        stack.callback(Process(plane.guard, CONTROLLER_MANAGER, flags).kill)
        api = stack.enter_context(closing(Api(read_kubeconfig(str(folder / "config")))))
        stack.enter_context(_run_nodes(api))
        create_object(api, "Namespace", "", "local-path-storage")
        for workload in WORKLOADS:
            create_workload(api, *workload)
        wait_until(lambda: sum("nodeName" in pod["spec"] for pod in api.list_objects("Pod")[1]) == 6, every_s=1)
        yield api


def _write_admission(folder, level):
    security = {
        "apiVersion": "pod-security.admission.config.k8s.io/v1",
        "kind": "PodSecurityConfiguration",
        "defaults": {"enforce": level},
        "exemptions": {"namespaces": ["kube-system", "local-path-storage", "shop"]},
    }
    admission = {"apiVersion": "apiserver.config.k8s.io/v1", "kind": "AdmissionConfiguration"}
    (folder / "admission").write_text(json.dumps(admission | {"plugins": [{"name": "PodSecurity", "configuration": security}]}))
    return str(folder / "admission")


def _write_kubeconfig(folder, plane):
    pool = plane.client.pool
    entries = {
        "cluster": {"server": f"https://{pool.host}:{pool.port}", "certificate-authority": str(plane.certificate_file)},
        "user": {"token": plane.client.token},
        "context": {"cluster": "test", "user": "test"},
    }
    config = {f"{key}s": [{"name": "test", key: value}] for key, value in entries.items()}
    (folder / "config").write_text(json.dumps(config | {"current-context": "test"}))
    return folder / "config"


@contextmanager
def _run_nodes(api):
    def renew():
        while not stopped.wait(8):
            for name in NODES:
                api.send(merge(LEASES.path(LEASE_NAMESPACE, name), {"spec": {"renewTime": micro_timestamp(time.time())}}))

    for number, name in enumerate(NODES, 1):
        create_object(api, "Node", "", name, **make_node(Machine(name, number), time.time()) | {"spec": {}})
        # The node lifecycle controller notices no renewal of a Lease that it has first observed without a time.
        lease = {"metadata": {"name": name}, "spec": {"renewTime": micro_timestamp(time.time())}}
        assert api.send(create(LEASES.path(LEASE_NAMESPACE), lease)).code == 201
    stopped = threading.Event()
    thread = threading.Thread(target=renew)
    thread.start()
    try:
        yield
    finally:
        stopped.set()
        thread.join()
