"""The names by which kube-controller-manager's `--controllers` knows the controllers (cmd/kube-controller-manager/names)."""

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
FURTHER_ACCOUNTS = {
    "bootstrap-signer-controller": "bootstrap-signer",
    "certificatesigningrequest-approving-controller": "certificate-controller",
    "certificatesigningrequest-cleaner-controller": "certificate-controller",
    "certificatesigningrequest-signing-controller": "certificate-controller",
    "cloud-node-lifecycle-controller": "node-controller",
    "device-taint-eviction-controller": "device-taint-eviction-controller",
    "kube-apiserver-serving-clustertrustbundle-publisher-controller": "kube-apiserver-serving-clustertrustbundle-publisher",
    "legacy-serviceaccount-token-cleaner-controller": "legacy-service-account-token-cleaner",
    "node-ipam-controller": "node-controller",
    "node-route-controller": "route-controller",
    "persistentvolume-expander-controller": "expand-controller",
    "podcertificaterequest-cleaner-controller": "podcertificaterequest-cleaner-controller",
    "podgroup-protection-controller": "podgroup-protection-controller",
    "resourceclaim-controller": "resource-claim-controller",
    "resourcepoolstatusrequest-controller": "resourcepoolstatusrequest-controller",
    "selinux-warning-controller": "selinux-warning-controller",
    "service-cidr-controller": "service-cidrs-controller",
    "service-lb-controller": "service-controller",
    "storage-version-migrator-controller": "storage-version-migrator-controller",
    "storageversion-garbage-collector-controller": "storage-version-garbage-collector",
    "token-cleaner-controller": "token-cleaner",
    "ttl-controller": "ttl-controller",
    "validatingadmissionpolicy-status-controller": "validatingadmissionpolicy-status-controller",
    "volumeattributesclass-protection-controller": "volumeattributesclass-protection-controller",
}
"""The same for the other controllers of the releases, which a plan may name, too."""
ALL_ACCOUNTS = ACCOUNTS | FURTHER_ACCOUNTS
CLOUD_NAMES = frozenset(
    {
        "cloud-controller-manager",
        *("cloud-node-controller", "cloud-node-lifecycle-controller", "node-route-controller", "service-lb-controller"),
        *("route-controller", "service-controller"),
    }
)
"""The cloud's manager, its controllers (k8s.io/cloud-provider, names), and the service accounts that only they have."""
ALIASES = {
    "bootstrap-signer-controller": "bootstrapsigner",
    "certificatesigningrequest-approving-controller": "csrapproving",
    "certificatesigningrequest-cleaner-controller": "csrcleaner",
    "certificatesigningrequest-signing-controller": "csrsigning",
    "endpoints-controller": "endpoint",
    "endpointslice-mirroring-controller": "endpointslicemirroring",
    "garbage-collector-controller": "garbagecollector",
    "horizontal-pod-autoscaler-controller": "horizontalpodautoscaling",
    "node-ipam-controller": "nodeipam",
    "node-lifecycle-controller": "nodelifecycle",
    "node-route-controller": "route",
    "persistentvolume-attach-detach-controller": "attachdetach",
    "persistentvolume-protection-controller": "pv-protection",
    "persistentvolumeclaim-protection-controller": "pvc-protection",
    "pod-garbage-collector-controller": "podgc",
    "resourceclaim-controller": "resource-claim-controller",
    "root-ca-certificate-publisher-controller": "root-ca-cert-publisher",
    "service-lb-controller": "service",
    "storageversion-garbage-collector-controller": "storage-version-gc",
    "token-cleaner-controller": "tokencleaner",
}
"""The former names, where they are not just the present ones without `-controller`."""


def find_flag_names(name: str) -> list[str]:
    """Return the names in `--controllers` that a name stands for: itself, those of a service account, or all in ACCOUNTS."""
    if name in FURTHER_ACCOUNTS:
        return [name]
    return [flag_name for flag_name, account in ACCOUNTS.items() if name in (flag_name, account, CONTROLLER_MANAGER)]


def get_alias(flag_name: str) -> str:
    """Return the former name of a controller in `--controllers`."""
    return ALIASES.get(flag_name, flag_name.removesuffix("-controller"))


def get_flag_name(controller: Controller) -> str:
    """Return the name of a controller in `--controllers`, or "" if it is none of kube-controller-manager."""
    return controller.flag_name or next(iter(find_flag_names(controller.name)), "")
