"""Reads folders as they are: takes the files of their control plane, and accounts for all others.

A file that the user names must be understood. But most files of a repository say nothing about its control plane, so each file of
a folder is first read by itself, to learn its role. Only the files of the control plane and its workloads are then read together.
"""

from __future__ import annotations

import os
import re
from collections.abc import Sequence
from enum import Enum, auto
from itertools import combinations
from pathlib import PurePath
from typing import NamedTuple

from kubeproof.conformance.failover.inputs.discovery import OBJECT, discover, open_text, parse_documents, read_alone
from kubeproof.conformance.failover.inputs.flags import is_decisive
from kubeproof.conformance.failover.inputs.readers.addresses import LOCALHOST, is_ip, is_name
from kubeproof.conformance.failover.inputs.readers.facts import Facts, Value
from kubeproof.conformance.failover.inputs.readers.provisioning import list_installations
from kubeproof.conformance.failover.inputs.readers.scripts import Script, read_installations
from kubeproof.conformance.failover.inputs.readers.texts import InvalidSetting, Text
from kubeproof.conformance.failover.inputs.records import Source
from kubeproof.conformance.run.english import format_count, join_with_and
from kubeproof.conformance.run.limits import Limits
from kubeproof.conformance.run.verdict import InvalidInput
from kubeproof.conformance.systems.kubernetes.inputs.files import Manifest

RENDERED = ("Chart.yaml", "kustomization.yaml", "kustomization.yml", "Kustomization")
"""The manifests in and below a folder with such a file are not what a cluster gets."""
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
TEMPLATES = (".j2", ".jinja", ".tpl", ".tmpl", ".tftpl", ".erb", ".template")
WORKLOAD = re.compile(r'containers"?:|kind: (HelmRelease|Application)\b')
VALUES = re.compile(r"values[^/]*\.ya?ml$")
NAMED_MAX = 5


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


def read_files(texts: Sequence[Text], limits: Limits, *, has_description: bool) -> Facts:
    """Read the files that were named, and what matters of those that were found in folders. Raises InvalidInput."""
    files = _drop_unused_patches([_assess(text, limits) for text in texts if text.folder])
    if not files:
        return discover(texts, limits)
    plane = [file for file in files if file.role is Role.PLANE]
    _require_one_cluster(plane)
    setups = _list_setups(files, limits)
    # A folder with other files too was not collected for kubeproof.
    mixed = setups & {file.text.folder for file in files if file.role is Role.OTHER and file.text.content}
    timed = _choose_workloads(files, setups, mixed, limits, has_description=has_description)
    untimed = {file.text.file: file for file in files if file.role is Role.MANIFESTS and file.text.file not in timed}
    with_webhooks = {name for name, file in untimed.items() if any(map(_is_webhook, file.facts.objects))}
    chosen = {file.text.file for file in plane} | timed | with_webhooks
    read = [text for text in texts if not text.folder or text.file in chosen]
    others = [file for file in files if file.text.file not in chosen]
    facts = discover(read, limits, [file.text for file in others])
    facts.objects = [own for own in facts.objects if own.origin.file not in untimed or _is_webhook(own)]
    facts.has_stray_workloads = any(file.text.folder in mixed for file in files if file.text.file in timed) and not facts.nodes
    ignored = _read_scripts(facts, others, read, limits)
    if not (setups or has_description or len(files) < len(texts)) and (untimed or not timed):
        facts.recognised += _find_instructions(texts, limits)
    facts.scope += _describe_selection(plane, ignored, [*untimed.values()])
    if ignored:
        facts.assumptions.append(f"these files have no setting of a control plane: {_name_some(ignored)}")
    return facts


def _assess(text: Text, limits: Limits) -> File:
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


def _is_parsable(text: Text, limits: Limits) -> bool:
    try:
        parse_documents(text, limits)
    except InvalidInput:
        return False
    return not text.file.endswith(TEMPLATES)


def _list_setups(files: Sequence[File], limits: Limits) -> set[str]:
    """Return the given folders that set up a control plane, if only with a script. Any other has only workloads."""
    setups = {file.text.folder for file in files if file.role is Role.PLANE}
    for file in files:
        if file.role is Role.OTHER and file.text.folder not in setups and not _read_scripts(Facts(), [file], (), limits):
            setups.add(file.text.folder)
    return setups


def _find_instructions(texts: Sequence[Text], limits: Limits) -> list[Source]:
    """Return the lines at which a README installs a control plane that no other file shows. Raises InvalidInput without any."""
    pages = [open_text(text.file, limits) for text in texts if text.file.endswith(".md") and os.path.isfile(text.file)]
    if installations := list_installations(pages):
        return [installation.source for installation in installations]
    count = format_count(len(texts), "file")
    advice = "describe yours as in `kubeproof help failover.md`, and list charts and kustomizations under `workloads`"
    raise InvalidInput(texts[0].folder, None, f"expected the files of a control plane, got {count} without any: {advice}")


def _drop_unused_patches(files: list[File]) -> list[File]:
    """talhelper applies only the patches that its configuration lists, but others often lie beside them."""
    owners = [file for file in files if file.facts.counts and _is_talos(file)]
    listed = {os.path.realpath(patch.path) for file in owners for patch in file.facts.patches}

    def is_unused(file: File) -> bool:
        is_patch = _is_talos(file) and not (file.facts.counts or file.facts.configured)
        return is_patch and os.path.realpath(file.text.file) not in listed

    return [
        file._replace(role=Role.OTHER, is_ordinary=not _could_matter(file.facts)) if owners and is_unused(file) else file
        for file in files
    ]


def _could_matter(patch: Facts) -> bool:
    """Whether a patch would change a failover, if it were applied by hand."""
    has_flags = any(is_decisive(name, flag.text) for own in patch.flag_sets for name, flag in own.flags.items())
    lacks_prism = isinstance(patch.keys.get("node-endpoint"), Value)
    return bool(has_flags or lacks_prism or patch.elected or patch.api_addresses or patch.gaps)


def _is_talos(file: File) -> bool:
    return "distribution" in file.facts.keys and file.facts.keys["distribution"].content == "talos"


def _require_one_cluster(plane: Sequence[File]) -> None:
    """Refuse to mix several clusters, since the machines of one would hide what another lacks. Raises InvalidInput."""
    identities = {(file.folder, *aspect): file for file in plane for aspect in _identify(file).items()}
    folders: dict[str, File] = {}
    for (folder, aspect, value), (other_folder, other_aspect, other_value) in combinations(identities, 2):
        first = identities[folder, aspect, value]
        second = identities[other_folder, other_aspect, other_value]
        if aspect == other_aspect and value != other_value and folder != other_folder and first.text.folder == second.text.folder:
            folders |= {folder: first, other_folder: second}
    if folders:
        names = _name_some(sorted(file.text.file for file in folders.values()))
        problem = f"expected the files of one control plane, but {names} belong to different ones: give the folder of one"
        raise InvalidInput(next(iter(folders.values())).text.folder, None, problem)


def _identify(file: File) -> dict[str, object]:
    """Return what all files of one cluster agree on, as far as this one tells."""
    facts = file.facts
    virtual = [address for provider in (*facts.elected, *facts.routers) for address in provider.addresses]
    hosts = [address.text for address in facts.api_addresses if is_name(address.text)]
    backends = [host for balancer in facts.balancers for server in balancer.backends for host in server.addresses]
    aspects = {
        "definition": file.text.file if "control-plane" in facts.counts else None,
        "founder": facts.founder,
        "is Talos": _is_talos(file) if facts.configured else None,
        "virtual address": frozenset(filter(is_ip, virtual)) or None,
        "address": frozenset(filter(is_ip, hosts)) or None,
        "name": frozenset(host for host in hosts if not is_ip(host)) or None,
        "servers": frozenset(host for host in backends if is_ip(host) and host != LOCALHOST) or None,
    }
    return {aspect: value for aspect, value in aspects.items() if value is not None}


def _choose_workloads(
    files: Sequence[File], setups: set[str], mixed: set[str], limits: Limits, *, has_description: bool
) -> set[str]:
    """Return the files whose objects are timed. Those elsewhere in a repository may be examples, or for another cluster."""
    plane = [file for file in files if file.role is Role.PLANE]
    rendered = {PurePath(file.folder) for file in files if os.path.basename(file.text.file) in RENDERED}
    with_dump = {file.text.folder for file in plane if file.facts.nodes}
    # A balancer names no workers, on which pods could run.
    knows_machines = has_description or any(file.facts.counts or file.facts.configured for file in plane)
    beside = {file.folder for file in plane} if knows_machines else set()

    def is_timed(file: File) -> bool:
        root = file.text.folder
        if root not in setups and PurePath(root) in rendered:
            return True  # The user has given an application, and is told to render it.
        if not rendered.isdisjoint(PurePath(file.text.file).parents):
            return False
        if root in setups and root not in with_dump and file.folder not in beside:
            return False
        return not (file.text.is_template or root in mixed) or _is_parsable(file.text, limits)

    return {file.text.file for file in files if file.role is Role.MANIFESTS and is_timed(file)}


def _is_webhook(manifest: Manifest) -> bool:
    return str(manifest.value["kind"]).endswith("WebhookConfiguration")


def _read_scripts(facts: Facts, files: Sequence[File], read: Sequence[Text], limits: Limits) -> list[str]:
    """Note each file that may change a setting, and return the others."""
    scripts = []
    for file in files:
        if file.is_ordinary:
            continue
        limits.check()
        text = file.text
        is_values = bool(VALUES.search(text.file)) and not OBJECT.search(text.content)
        is_application = file.role is Role.MANIFESTS or is_values
        if suspicion := Script(text, read, is_application=is_application).read(facts):
            facts.add_gap(
                os.path.basename(text.file), f"the line at {suspicion.source}, which {suspicion.reason}", suspicion.source
            )
            facts.recognised.append(suspicion.source)
        if not is_application:
            scripts.append(text)
    read_installations(facts, scripts)
    used = {own.file for own in (*facts.recognised, *facts.scripts)}
    return [file.text.file for file in files if file.text.file not in used]


def _describe_selection(plane: Sequence[File], ignored: Sequence[str], untimed: Sequence[File]) -> list[str]:
    """Return what a user must know about the choice of files."""
    sentences = []
    if ignored:
        sentences.append(f"kubeproof has ignored {format_count(len(ignored), 'file')} without any setting of a control plane")
        if plane:
            folders = _name_some(_list_outermost([file.folder or "." for file in plane]))
            sentences[0] += f", and has read {format_count(len(plane), 'file')} in {folders}"
    if names := [file.text.file for file in untimed if WORKLOAD.search(file.text.content)]:
        which = names[0] if len(names) == 1 else f"{names[0]} and {format_count(len(names) - 1, 'other file')}"
        sentences.append(f"the workloads in {which} were not checked; to check them, list them under `workloads`")
    return sentences


def _list_outermost(folders: Sequence[str]) -> list[str]:
    paths = {*map(PurePath, folders)}
    return sorted(str(path) for path in paths if paths.isdisjoint(path.parents))


def _name_some(names: Sequence[str]) -> str:
    if len(names) > NAMED_MAX:
        names = [*names[:NAMED_MAX], format_count(len(names) - NAMED_MAX, "other")]
    return join_with_and(names)
