"""Recognises the files that describe a control plane, but have no reader. Each is a gap, with the keys to write in its place."""

import re
from collections.abc import Mapping
from typing import NamedTuple

from kubeproof.conformance.outages.inputs.anonymous import ANONYMOUS
from kubeproof.conformance.outages.inputs.flags import ALL_MEMBERS, ETCD_SERVERS, PROBE
from kubeproof.conformance.outages.inputs.readers.facts import Extent, Facts
from kubeproof.conformance.outages.inputs.readers.texts import Field, Text
from kubeproof.conformance.outages.inputs.records import Source

ALL_KEYS = "`zones`, `etcd`, `endpoint` and `flags`"
OTHER_STORE = "`etcd: managed`, and the outage that you measure as a story, such as `{lose: datastore, for: 60s}`"
MANAGED = "`zones` and `etcd: managed`, if the provider documents them"
KUBESPRAY = "Kubespray"
ANSIBLE = "Ansible"


class Installer(NamedTuple):
    """A tool, with patterns for the group and kind of its objects, and for a line of its other files."""

    name: str
    advice: str
    objects: str = ""
    line: str = ""


class Timers(NamedTuple):
    """The flags that an installer gives to each component by default, and where its source code has them."""

    path: str
    flags: Mapping[str, Mapping[str, int | str]]
    is_complete: bool = True
    """False if it may change further timers."""


INSTALLERS = (
    Installer(
        "kops", "`zones` for etcdClusters, `endpoint` for api, `flags` for kubeControllerManager and the like", r"kops[./]"
    ),
    Installer(
        KUBESPRAY,
        "`zones` and `etcd` for the inventory, `node-endpoint: local`, `flags` for kube_kubeadm_*_extra_args",
        line=r" *\[?(kube[-_](control_plane|network_plugin|kubeadm_|controller_node_monitor|apiserver_pod_eviction)"
        r"|kube-master[]:](?s:.{0,5000}?)k8s-cluster|loadbalancer_apis|etcd_(deployment_type|kubeadm_enabled):)",
    ),
    # Many playbooks have such groups and variables, and none of Kubespray's defaults.
    Installer(ANSIBLE, ALL_KEYS, line=r" *\[?kube[-_](master[]:]|apiserver_|controller_)"),
    Installer("k0s", "`zones` for the hosts, `etcd` for storage, `endpoint`, `flags` for extraArgs", r".*k0sproject\.io/Cluster"),
    Installer(
        "RKE",
        "`zones` for nodes, `node-endpoint: local`, `flags` for services",
        line=r" +(kube-api:|kube-controller:|- controlplane *$|role: *\[.*controlplane)",
    ),
    Installer(
        "Rancher",
        "`zones` for machinePools, `distribution`, `flags`",
        r"(provisioning|management)\.cattle\.io/Cluster$",
        r"apiVersion: provisioning\.cattle\.io/\w+\nkind: Cluster$",
    ),
    Installer(
        "OpenShift",
        ALL_KEYS,
        r"(operator|hypershift)\.openshift\.io/(Kube|Etcd|Hosted)",
        r"apiVersion: v1\n(?:.*\n){0,9}baseDomain:",
    ),
    Installer("kind", "`zones` for nodes, `flags` for kubeadmConfigPatches", r"kind\.(x-k8s|sigs\.k8s)\.io/"),
    Installer("k3d", "`zones` for servers and agents, `distribution: k3s`, `flags` for extraArgs", r"k3d\.io/"),
    Installer("KubeOne", ALL_KEYS, r"kubeone\."),
    Installer("KubeKey", ALL_KEYS, r"kubekey\."),
    Installer("EKS Anywhere", ALL_KEYS, r"anywhere\.eks\.amazonaws\.com/Cluster"),
    Installer("eksctl", MANAGED, r"eksctl\.io/"),
    Installer("Gardener", MANAGED, r"core\.gardener\.cloud/Shoot"),
    Installer("Cluster API", ALL_KEYS, r"controlplane\.cluster\.x-k8s\.io/", r"apiVersion: controlplane\.cluster\.x-k8s\.io/"),
    Installer("kubeadm", ALL_KEYS, r"kubeadm\.k8s\.io/(?!Reset|ClusterStatus)"),
    Installer("kubectl", "`endpoint` for its server", r"v1/Config$"),
    Installer(
        "nginx",
        "`endpoint`, with `check: {path: tcp}` and `idle-timeout`",
        line=r"[ \t]*upstream +(\S{0,80}(kube|k8s|k3s|rke)\S{0,80} *\{|\S+ *\{(?s:.{0,2000}):6443)",
    ),
    Installer(
        "etcd",
        "`etcd` and `flags`",
        line=r"ETCD_(NAME|INITIAL|LISTEN|ADVERTISE|ELECTION|HEARTBEAT)\w*=|(initial-cluster|election-timeout|listen-peer-urls):",
    ),
)
_SLOWER_ETCD = {"election-timeout": 5000, "heartbeat-interval": 250}
_SLOWER_ELECTION = {"leader-elect-lease-duration": "60s", "leader-elect-renew-deadline": "30s"}
_SHORT_GRACE = {"node-monitor-grace-period": "40s"}
_EVERY_MEMBER = {ETCD_SERVERS: ALL_MEMBERS}
_ETCD_SERVICE: dict[str, int | str] = {**_SLOWER_ETCD, PROBE: "never"}
"""systemd restarts it only if it exits."""
_NOT_ANONYMOUS = {ANONYMOUS: "false"}
TIMERS: dict[str, Timers] = {
    KUBESPRAY: Timers(
        "roles/*/defaults", {"etcd": _ETCD_SERVICE, "kube-apiserver": _EVERY_MEMBER, "kube-controller-manager": _SHORT_GRACE}
    ),
    "RKE": Timers(
        "cluster/defaults.go, cluster/plan.go and kontainer-driver-metadata",
        {
            "etcd": {"election-timeout": 5000, "heartbeat-interval": 500},
            "kube-apiserver": _EVERY_MEMBER | _NOT_ANONYMOUS,
            "kube-controller-manager": _SHORT_GRACE,
        },
    ),
    "KubeKey": Timers("builtin/core/roles/defaults", {"etcd": _ETCD_SERVICE, "kube-apiserver": _EVERY_MEMBER}),
    "MicroK8s": Timers(
        "microk8s-resources/default-args", {"kube-controller-manager": _SLOWER_ELECTION, "kube-scheduler": _SLOWER_ELECTION}
    ),
    "kops": Timers("pkg/model/components/apiserver.go", {"kube-apiserver": _NOT_ANONYMOUS}, is_complete=False),
    "k0s": Timers("pkg/component/controller/apiserver.go", {"kube-apiserver": _NOT_ANONYMOUS}, is_complete=False),
    "OpenShift": Timers("observe_etcd_endpoints.go", {"kube-apiserver": _EVERY_MEMBER}, is_complete=False),
}
"""By the names of their gaps, the installers that are known to change flags although none of the user's files does."""
ETCD_TYPE = re.compile(
    r"""^[^#\n]*?\betcd_(?:deployment_type|kubeadm_enabled(?=\W+true))["']? *[:=] *["']?(\S?\w*)""", re.MULTILINE
)
"""The variable of Kubespray that says who sets up etcd."""
BY_KUBEADM = ("kubeadm", "internal", "true")
"""If Kubespray or KubeKey leaves etcd to kubeadm, it is a static pod, and each API server gets only its own member."""
BY_INSTALLER = ("host", "docker", "kubekey", "external")
TELLING_NAME = re.compile(
    r"control.?plane|api.?server|controller.?manager|kube.?scheduler|etcd|kube.?vip|keepalived|^masters?$|kubernetes.?version",
    re.IGNORECASE,
)
"""A kind or a key with which a custom object could describe a control plane."""
TELLING_KIND = re.compile(r"Cluster$|ControlPlane|(?<!Encryption)Config(uration)?$")
"""In a repository, only such a kind counts, since many applications have an `etcd` or an `APIServer` of their own."""
DEPLOYERS = ("HelmChart", "HelmChartConfig", "HelmRelease", "Application")
LABELS = {"metadata", "status", "labels", "matchLabels", "selector", "nodeSelector"}


def find_installer_with_timers(facts: Facts) -> str | None:
    """Return the key of TIMERS that the files belong to. Files with a reader, or a dump, tell the flags themselves."""
    if "distribution" in facts.keys or any(flag_set.extent is Extent.WHOLE for flag_set in facts.flag_sets):
        return None
    return next((name for name in TIMERS if name in facts.gaps), None)


def list_default_flags(facts: Facts, installer: str) -> Mapping[str, Mapping[str, int | str]]:
    """Return the flags that a key of TIMERS gives to this cluster."""
    flags = TIMERS[installer].flags
    if installer in (KUBESPRAY, "KubeKey") and facts.etcd_types and facts.etcd_types.keys() <= {*BY_KUBEADM}:
        return {component: own for component, own in flags.items() if own != _EVERY_MEMBER} | {"etcd": _SLOWER_ETCD}
    return flags


def list_unclear_etcd_types(facts: Facts) -> list[Source]:
    """Return the lines that say who sets up etcd, if they disagree or have a variable."""
    is_clear = any(facts.etcd_types.keys() <= {*known} for known in (BY_KUBEADM, BY_INSTALLER))
    return [] if is_clear else [*facts.etcd_types.values()]


def read_text(facts: Facts, text: Text) -> bool:
    """Note a file without objects if it is that of a known tool."""
    for installer in INSTALLERS:
        if installer.line and re.search(f"^(?:{installer.line})", text.content, re.MULTILINE):
            _add_gap(facts, installer, text.locate())
            for found in ETCD_TYPE.finditer(text.content):
                facts.etcd_types[found[1]] = text.locate(text.content.count("\n", 0, found.end()) + 1)
            return True
    return False


def read_object(facts: Facts, document: Field, *, is_custom: bool) -> bool:
    """Note an object if it could describe a control plane."""
    kind = document.get("kind").text
    group = document.get("apiVersion").text.partition("/")[0]
    for installer in INSTALLERS:
        if installer.objects and re.match(installer.objects, f"{group}/{kind}"):
            _add_gap(facts, installer, document.source)
            etcd = document.get("spec", "etcd")
            if installer.name == "KubeKey" and (chosen := etcd.get("type") or etcd.get("deployment_type")):
                facts.etcd_types[chosen.text] = chosen.source
            return True
    if kind in DEPLOYERS:
        is_telling = bool(re.search("kube-vip(?!-cloud)", document.text))
    elif is_custom and (not document.within.folder or TELLING_KIND.search(kind)):
        keys = [key for inner in document.walk() if LABELS.isdisjoint(inner.keys) for key in inner.list_keys()]
        is_telling = any(map(TELLING_NAME.search, [kind, *keys])) or bool(re.fullmatch("Kube(let|Cluster)Config", kind))
    else:
        is_telling = False
    if is_telling:
        facts.add_gap(kind, f"the {kind} at {document.source}, which may describe the control plane (write {ALL_KEYS} instead)")
    return is_telling


def _add_gap(facts: Facts, installer: Installer, source: Source) -> None:
    facts.add_gap(installer.name, f"the configuration of {installer.name} at {source} (in its place, write {installer.advice})")
