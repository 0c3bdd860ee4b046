"""Recognises the scripts, playbooks and Terraform files that install a control plane.

kubeproof runs none of them, so they tell only that there is a control plane, and its distribution. That is enough to answer with
a description to complete, instead of rejecting the input.
"""

import re
from collections.abc import Iterable
from typing import NamedTuple

from kubeproof.conformance.outages.inputs.readers.texts import Text
from kubeproof.conformance.outages.inputs.records import Source

SIGNS = {
    "rke2": r"get\.rke2\.io|\brke2[- ]server\b|\brke2_version\b",
    "k3s": r"get\.k3s\.io|\bk3s server\b|\bk3sup (install|join)\b|\bk3s_(release_)?version\b|\bcontrol_plane_nodepools\b"
    r"|INSTALL_K3S_EXEC|--cluster-init\b",
    "talos": r'\btalosctl (gen config|bootstrap)\b|"talos_machine_(configuration|bootstrap)',
    "kubeadm": r"\bkubeadm['\",\s]+(init|join)\b",
    "k0s": r"\bk0s (install )?controller\b|\bk0sctl apply\b",
    "kops": r'\bkops (create|update) cluster\b|resource "kops_cluster"',
    "OpenShift": r"\bopenshift-install create\b",
    "RKE": r'\brke up\b|resource "rke_cluster"|\bkubernetes_version *= *"v1[.0-9]+-rancher',
    "Rancher": r'resource "rancher2_cluster_v2"',
    "Kubespray": r"\bansible-playbook\b.*\bkubespray\S*[/.]cluster\b|\bkubernetes_sigs\.kubespray\.cluster\b",
    "MicroK8s": r"\bmicrok8s[ .](add-node|join)\b",
    "Typhoon": r"poseidon/typhoon//",
    "kube-apiserver": r"ExecStart=\S*kube-apiserver\b",
}
"""The commands, variables and resources with which each tool is run."""
SIGN = re.compile("|".join(SIGNS.values()).replace(r"\b", ""))
"""Finds the files that may have one. Without word boundaries, that is several times as fast."""


class Installation(NamedTuple):
    """A line that installs a control plane."""

    tool: str
    source: Source


def list_installations(texts: Iterable[Text]) -> list[Installation]:
    """Return the first such line for each tool."""
    found: dict[str, Installation] = {}
    for text in texts:
        if not SIGN.search(text.content):
            continue
        for number, line in enumerate(text.lines, 1):
            if line.lstrip().startswith(("#", "//")):
                continue
            for tool, sign in SIGNS.items():
                if re.search(sign, line):
                    found.setdefault(tool, Installation(tool, text.locate(number)))
    return [*found.values()]
