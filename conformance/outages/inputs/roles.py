"""Tells what one file of a folder is to the control plane, and to which cluster it belongs, by reading it without any other."""

import os
import re
from collections.abc import Sequence
from enum import Enum, auto
from typing import NamedTuple

from kubeproof.conformance.outages.inputs.discovery import read_alone
from kubeproof.conformance.outages.inputs.flags import is_decisive
from kubeproof.conformance.outages.inputs.parsing import parse_documents
from kubeproof.conformance.outages.inputs.readers.addresses import LOCALHOST, is_ip, is_name
from kubeproof.conformance.outages.inputs.readers.facts import ENCRYPTED, Facts, Value
from kubeproof.conformance.outages.inputs.readers.texts import InvalidSetting, Text
from kubeproof.conformance.run.limits import Limits
from kubeproof.conformance.run.results.result import InvalidInput

CODE = re.compile(r"\.(go|py|rb|[jt]sx?|rs|java|tf|tfvars|hcl|(ba|z)?sh|ps1|nix|html|css|lock|sum)$|(Vagrant|Make|Docker)file$")
"""A program may contain the text of a configuration, and do anything with it."""
API_VERSION = re.compile(r'^(?:- )?apiVersion:|"apiVersion"', re.MULTILINE)
SIGN = re.compile(
    r'^[ -]*"?kind"?: *"?(Node(List)?|(Cluster|Init|Join|Kubelet|KubeScheduler)Configuration|KubeadmControlPlane)\b'
    r"|^(cluster-init|tls-san|talosVersion):|^(machine|cluster):\n +(type|features|network|apiServer|etcd):"
    r"|^ *- (/usr/local/bin/)?kube-(apiserver|controller-manager|scheduler)$",
    re.MULTILINE,
)
"""A file that cannot be parsed belongs to the control plane if it has such a line."""
KIND = re.compile(r"\nkind: *[\"']?(\w*)")
TELLING_KIND = re.compile(
    r"|Node|Pod|ClusterClass|Shoot|\w*(List|Cluster|Config|Configuration|ControlPlane\w*)|(Machine|Kube)\w+"
)
TELLING_WORDS = (
    *("kube-apiserver", "kube-controller", "kube-scheduler", "kube-proxy", "kubelet", "etcd", "kubernetes/manifests", "6443"),
    *("kube-vip", "vip_", "cp_enable", "vrrp", "keepalived", "haproxy.cfg", "\nmachine:", "\ncluster:"),
    *("kubeadm", "rancher/k3s", "rancher/rke2", "talconfig", "kops.", "kops/", "k3d.io", "kubeone", "kubekey"),
)
"""A manifest that a reader takes, or that may change a setting, has one of these words or such a kind."""
KUBECONFIG = re.compile(r"^kind: Config$", re.MULTILINE)
UNNOTED = re.compile(r"ENC\[|nodeLabels(?s:.*)kubernetes\.io/zone")
"""What a patch of Talos may set without a trace in its facts: an encrypted document, or the zone of no particular machine."""
TEMPLATES = (".j2", ".jinja", ".tpl", ".tmpl", ".tftpl", ".erb", ".template")


class Role(Enum):
    """What a file of a folder is to the control plane."""

    PLANE = auto()
    MANIFESTS = auto()
    OTHER = auto()


class File(NamedTuple):
    """A file of a folder, with what it says by itself."""

    text: Text
    role: Role
    facts: Facts
    is_ordinary: bool = False
    """Whether it surely has no setting of a control plane. To save time, it is then neither parsed nor searched."""

    @property
    def folder(self) -> str:
        """The folder in which it lies."""
        return os.path.dirname(self.text.file)


def assess(text: Text, limits: Limits) -> File:
    """Read a file by itself. What is wrong with it is reported only if it is then chosen."""
    limits.check()
    facts = Facts()
    if CODE.search(text.file) or text.content.startswith("#!/"):
        return File(text, Role.OTHER, facts)
    if '"gridPos"' in text.content and '"apiVersion"' not in text.content and text.file.endswith(".json"):  # Grafana's dashboard
        return File(text, Role.OTHER, facts, is_ordinary=True)
    if _is_ordinary(text):
        return File(text, Role.MANIFESTS, facts, is_ordinary=True)
    try:
        read_alone(facts, text, limits)
    except InvalidSetting:
        return File(text, Role.PLANE, facts)
    except InvalidInput:
        if SIGN.search(text.content):
            return File(text, Role.PLANE, facts)
        return File(text, Role.MANIFESTS if API_VERSION.search(text.content) else Role.OTHER, facts)
    if facts.recognised or facts.nodes:
        return File(text, Role.PLANE, facts)
    has_objects = facts.objects or (text.is_template and API_VERSION.search(text.content))
    return File(text, Role.MANIFESTS if has_objects else Role.OTHER, facts)


def _is_ordinary(text: Text) -> bool:
    kinds = KIND.findall(f"\n{text.content}")
    if not kinds or len(kinds) != f"\n{text.content}".count("\napiVersion:") or any(map(TELLING_KIND.fullmatch, kinds)):
        return False
    content = text.content.lower()
    return not any(word in content for word in TELLING_WORDS)


def is_parsable(text: Text, limits: Limits) -> bool:
    try:
        parse_documents(text, limits)
    except InvalidInput:
        return False
    return not text.file.endswith(TEMPLATES)


def drop_unused_patches(files: list[File]) -> list[File]:
    """talhelper applies only the patches that its configuration lists, but others often lie beside them.

    A script may apply one of these, perhaps to only one node. So it is kept, with its gaps, only if it sets no value.
    """
    owners = [file for file in files if file.facts.counts and _is_talos(file)]
    listed = {os.path.realpath(patch.path) for file in owners for patch in file.facts.patches}
    commands = join_talos_scripts(files) if owners else ""

    def is_unused(file: File) -> bool:
        if os.path.basename(file.text.file) in commands and not _may_set_value(file):
            return False
        is_patch = _is_talos(file) and not (file.facts.counts or file.facts.configured or ENCRYPTED in file.facts.gaps)
        return is_patch and os.path.realpath(file.text.file) not in listed

    return [
        file._replace(role=Role.OTHER, is_ordinary=not _could_matter(file.facts)) if owners and is_unused(file) else file
        for file in files
    ]


def join_talos_scripts(files: Sequence[File]) -> str:
    """Return the text of all files that may give patches to Talos."""
    return "".join(file.text.content for file in files if "talosctl" in file.text.content)


def _could_matter(patch: Facts) -> bool:
    """Whether a patch would change a failover, if it were applied by hand."""
    lacks_prism = isinstance(patch.keys.get("node-endpoint"), Value)
    return bool(_has_flags(patch) or lacks_prism or patch.elected or patch.api_addresses or patch.gaps)


def _may_set_value(file: File) -> bool:
    patch = file.facts
    has_keys = patch.keys.keys() - {"distribution"}
    return bool(_has_flags(patch) or has_keys or patch.elected or patch.api_addresses or UNNOTED.search(file.text.content))


def _has_flags(patch: Facts) -> bool:
    return any(is_decisive(name, flag.text) for own in patch.flag_sets for name, flag in own.flags.items())


def _is_talos(file: File) -> bool:
    return "distribution" in file.facts.keys and file.facts.keys["distribution"].content == "talos"


def identify(file: File) -> dict[str, frozenset[str]]:
    """Return what this file says about its cluster. Two files of one cluster share a value in each aspect that both have."""
    facts = file.facts
    if KUBECONFIG.search(file.text.content):  # Each client may have another address of the same cluster.
        return {}
    virtual = [address for provider in (*facts.elected, *facts.routers) for address in provider.addresses]
    hosts = [address.text for address in facts.api_addresses if is_name(address.text)]
    backends = [host for balancer in facts.balancers for server in balancer.backends for host in server.addresses]
    aspects = {
        "definition": [file.text.file] if "control-plane" in facts.counts else [],
        "founder": [facts.founder] if facts.founder else [],
        "installer": ["Talos" if _is_talos(file) else "another"] if facts.configured else [],
        "virtual address": [*filter(is_ip, virtual)],
        "address": [*filter(is_ip, hosts)],
        "name": [host for host in hosts if not is_ip(host)],
        "servers": [host for host in backends if is_ip(host) and host != LOCALHOST],
    }
    return {aspect: frozenset(values) for aspect, values in aspects.items() if values}
