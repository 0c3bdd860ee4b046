"""The names by which kube-controller-manager's `--controllers` knows the controllers (cmd/kube-controller-manager/names)."""

from __future__ import annotations

from kubeproof.impl.client.controller import Controller

CONTROLLER_MANAGER, SCHEDULER = "kube-controller-manager", "kube-scheduler"
ACCOUNTS = {
    "clusterrole-aggregation-controller": "clusterrole-aggregation-controller",
    "cronjob-controller": "cronjob-controller",
    "daemonset-controller": "daemon-set-controller",
    "deployment-controller": "deployment-controller",
    "disruption-controller": "disruption-controller",
    "endpoints-controller": "endpoint-controller",
    "endpointslice-controller": "endpointslice-controller",
    "endpointslice-mirroring-controller": "endpointslicemirroring-controller",
    "ephemeral-volume-controller": "ephemeral-volume-controller",
    "garbage-collector-controller": "generic-garbage-collector",
    "horizontal-pod-autoscaler-controller": "horizontal-pod-autoscaler",
    "job-controller": "job-controller",
    "namespace-controller": "namespace-controller",
    "node-lifecycle-controller": "node-controller",
    "persistentvolume-attach-detach-controller": "attachdetach-controller",
    "persistentvolume-binder-controller": "persistent-volume-binder",
    "persistentvolume-protection-controller": "pv-protection-controller",
    "persistentvolumeclaim-protection-controller": "pvc-protection-controller",
    "pod-garbage-collector-controller": "pod-garbage-collector",
    "replicaset-controller": "replicaset-controller",
    "replicationcontroller-controller": "replication-controller",
    "resourcequota-controller": "resourcequota-controller",
    "root-ca-certificate-publisher-controller": "root-ca-cert-publisher",
    "serviceaccount-controller": "service-account-controller",
    "serviceaccount-token-controller": "tokens-controller",
    "statefulset-controller": "statefulset-controller",
    "taint-eviction-controller": "node-controller",
    "ttl-after-finished-controller": "ttl-after-finished-controller",
}
"""The service account of each controller that a served cluster has. It is also in its user agent, and is `Controller.name`."""


def find_flag_names(name: str) -> list[str]:
    """Return the names in `--controllers` that a name stands for: itself, those of a service account, or all."""
    return [flag_name for flag_name, account in ACCOUNTS.items() if name in (flag_name, account, CONTROLLER_MANAGER)]


def get_flag_name(controller: Controller) -> str:
    """Return the name of a controller in `--controllers`, or "" if it is none of kube-controller-manager."""
    return controller.flag_name or next(iter(find_flag_names(controller.name)), "")
