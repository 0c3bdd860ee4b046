"""Guesses whether a custom resource leads to pods, like a HelmRelease, or only configures something, like a Certificate.

`kubeproof manifests` cannot explore the pods of an unknown operator, and must then report `unknown` instead of `holds`. The
guess uses tables of well-known groups and kinds, the kind's name, and telltale fields such as `replicas`.

A wrong "harmless" would let a check pass without the workloads, while a wrong "owner" costs a line of configuration. So an
unknown kind is an owner as soon as its name or one of its fields suggests it.
"""

import re
from typing import Any

from kubeproof.impl.apiserver.registry.kinds import KINDS
from kubeproof.impl.apiserver.strategy import Object

BUILT_IN = ("Deployment", "StatefulSet", "DaemonSet", "ReplicaSet", "ReplicationController", "Job", "CronJob", "Pod")
RENDERS = "it renders manifests"
OWNS = "its controller runs pods"
OWNERS = {
    "helm.toolkit.fluxcd.io": {"HelmRelease": RENDERS},
    "helm.fluxcd.io": {"HelmRelease": RENDERS},
    "kustomize.toolkit.fluxcd.io": {"Kustomization": RENDERS},
    "fluxcd.controlplane.io": {"ResourceSet": RENDERS, "FluxInstance": RENDERS},
    "argoproj.io": {"Application": RENDERS, "ApplicationSet": RENDERS, "ArgoCD": OWNS, "EventBus": OWNS}
    | {"EventSource": OWNS, "Sensor": OWNS},
    "helm.cattle.io": {"HelmChart": RENDERS},
    "fleet.cattle.io": {"GitRepo": RENDERS, "Bundle": RENDERS, "HelmOp": RENDERS},
    "kappctrl.k14s.io": {"App": RENDERS},
    "packaging.carvel.dev": {"PackageInstall": RENDERS},
    "operators.coreos.com": {"Subscription": RENDERS, "CatalogSource": OWNS},
    "pkg.crossplane.io": {"Provider": OWNS, "Function": OWNS, "Configuration": RENDERS},
    "kubernetes.crossplane.io": {"Object": RENDERS},
    "template.openshift.io": {"Template": RENDERS},
    "flagger.app": {"Canary": "its controller replaces the pods of its target"},
    "serving.knative.dev": {"Service": OWNS, "Configuration": OWNS},
    "serving.kserve.io": {"InferenceService": OWNS},
    "operator.tigera.io": {"Installation": OWNS},
    "nvidia.com": {"ClusterPolicy": OWNS},
    "tailscale.com": {"Connector": OWNS, "ProxyGroup": OWNS},
}
"""Owners that neither their name nor their fields give away, by group and kind."""
HARMLESS_GROUPS = (
    *("cert-manager.io", "external-secrets.io", "bitnami.com", "secrets-store.csi.x-k8s.io", "secrets.hashicorp.com"),
    *("gateway.networking.k8s.io", "gateway.networking.x-k8s.io", "gateway.envoyproxy.io", "networking.istio.io"),
    *("security.istio.io", "telemetry.istio.io", "traefik.io", "traefik.containo.us", "konghq.com", "projectcontour.io"),
    *("linkerd.io", "cilium.io", "projectcalico.org", "metallb.io", "externaldns.k8s.io", "k8s.cni.cncf.io"),
    *("networking.gke.io", "cloud.google.com", "monitoring.googleapis.com", "k8s.aws", "route.openshift.io"),
    *("security.openshift.io", "snapshot.storage.k8s.io", "autoscaling.k8s.io", "kyverno.io", "gatekeeper.sh", "velero.io"),
    *("source.toolkit.fluxcd.io", "notification.toolkit.fluxcd.io", "image.toolkit.fluxcd.io", "karpenter.sh"),
    "cluster.x-k8s.io",  # The replicas of Cluster API are machines.
)
"""Groups, with their subgroups, whose kinds configure a controller that runs elsewhere, whatever their fields are called."""
HARMLESS_KINDS = re.compile(
    r"(?:Monitor|Rules?|Probe|Scrape|ScrapeConfig|Dashboard|Datasource|Folder|Policy|Secret|Authentication|Class|Route"
    r"|Topic|User|Binding|AnalysisTemplate|AppProject|Instrumentation|AlertmanagerConfig|ImageCatalog)$"
)
"""Endings of kinds that are harmless unless they have a pod template: the `replicas` of a KafkaTopic are no pods."""
CONFIGURING = ("AnalysisTemplate", "ClusterAnalysisTemplate")
"""Their pod templates only run as a part of another object's rollout."""
TEMPLATE_FIELDS = re.compile(r"containers|podTemplate(?:Spec)?|podSpec")
OWNING_KINDS = re.compile(
    r"(?:Cluster|Deployment|(?:Stateful|Daemon|Clone|Replica|Worker|Runner|Scale|Job|Pod)Set|Job|Server|Instance|Release|Application"
    r"|App|Agent|Collector|Operator|Installation|Stack|Tenant|Broker|Runner|Workflow|Machine|Failover|Replication|Sentinel)$"
    r"|^(?i:redis|valkey|dragonfly|memcached|kafka|postgres|mysql|mariadb|mongo|elasticsearch|kibana|grafana|jaeger|keycloak"
    r"|vault|istio|awx|vm(?:single|alert|auth|alertmanager))(?:ql|db)?$"
)
POD_FIELDS = re.compile(
    rf"{TEMPLATE_FIELDS.pattern}|(?:\w*R|r)eplica(?:s|Count)|(?:numberOfI|i)nstances|nodeSets|members|image|tolerations|affinity"
    r"|topologySpreadConstraints|volumeClaimTemplates?|deployment|statefulSet|daemonSet|chart|chartRef|helmCharts?|manifests?|kustomize"
)
_BUILT_IN_GROUPS = {kind.group for kind in KINDS} | {"extensions"}


def has_pods(value: Object) -> bool:
    """Whether an object of any kind brings pods."""
    if is_built_in_group(_get_group(value)):
        return value["kind"] in BUILT_IN
    return bool(explain_ownership(value))


def explain_ownership(value: Object) -> str:
    """Return why a custom object counts as an owner of pods, or "" if it is harmless."""
    group = _get_group(value)
    kind = value["kind"]
    if reason := OWNERS.get(group, {}).get(kind):
        return reason
    if is_built_in_group(group) or any(f".{group}".endswith(f".{harmless}") for harmless in HARMLESS_GROUPS):
        return ""
    if HARMLESS_KINDS.search(kind) and (kind in CONFIGURING or not _find_field(value.get("spec"), "spec", TEMPLATE_FIELDS)):
        return ""
    if field := _find_field(value.get("spec"), "spec", POD_FIELDS):
        return f"its controller may run pods, since it has {field}"
    return "its kind usually runs pods" if OWNING_KINDS.search(kind) else ""


def is_built_in_group(group: str) -> bool:
    """Whether an API group is one of Kubernetes itself."""
    return group in _BUILT_IN_GROUPS


def _get_group(value: Object) -> str:
    return str(value.get("apiVersion", "")).rpartition("/")[0]


def _find_field(value: Any, path: str, names: re.Pattern[str]) -> str:
    """Return the first field that describes pods or charts, or ""."""
    if isinstance(value, list):
        return next(filter(None, (_find_field(child, f"{path}[{index}]", names) for index, child in enumerate(value))), "")
    if not isinstance(value, dict):
        return ""
    for name in value:
        if names.fullmatch(name):
            return f"{path}.{name}"
    if value.get("kind") in BUILT_IN and "spec" in value:
        return f"a {value['kind']} in {path}"
    return next(filter(None, (_find_field(child, f"{path}.{name}", names) for name, child in value.items())), "")
