"""Searches the files of a folder that no reader takes, such as scripts, playbooks and Terraform, for settings of a control plane.

Nothing is run or evaluated. So the first line that may change a setting is a gap, and a file without such a line is ignored. Only
two things are read: the distribution that is installed, and the endpoint in `kubeadm init` or `talosctl gen config`.

The patterns are matched in lower case, with hyphens for underscores, so that one finds a flag, a variable and a key alike.
"""

import os
import re
from collections.abc import Iterator, Sequence
from dataclasses import replace
from functools import lru_cache
from typing import NamedTuple

from kubeproof.conformance.outages.inputs.readers.addresses import parse_host
from kubeproof.conformance.outages.inputs.readers.facts import Facts, Value
from kubeproof.conformance.outages.inputs.readers.provisioning import list_installations
from kubeproof.conformance.outages.inputs.readers.texts import Text
from kubeproof.conformance.outages.inputs.records import ETCD, Setting, Source

REMARK = re.compile(
    r"(?m)^[ \t]*(?:#|//|(?:- *)?(?:name|msg|desc|description) *[:=] \S+ \S|(?:echo|printf) (?!.*(?:[>|]|\$\(|&&|;))).*"
)
"""A line that only talks: a comment, the name of a task, or a message."""
COPY = re.compile(r"(?m)^[ \t]*(?:sudo )?(?:s?cp|dest:) [^\n\r;&|]*$")
"""To put a file that was read into its place changes nothing."""
LOOK = re.compile(
    r"(?m)^[ \t]*(?:(?:sudo )?(?:ls|cat|grep|mkdir|test -\w) [^\n\r;&|>`(]*|(?:creates|removes): \S+|(?:- )?[\w.]*\bstat:.*)$"
    r"|(?<=stat:\n)[ \t]*path: \S+$"
)
"""A command or a task that only looks at a file, or makes its folder."""
COMPONENT = r"(?:api-?server|controller(?:-?manager)?|scheduler|etcd)"
OWN_FILE = (
    r"(?:haproxy\.cfg|keepalived\.conf|rancher/(?:k3s|rke2)/config|kube-?(?:vip|adm)[\w.-]{0,40}\.(?:ya?ml|conf)|talconfig"
    r"|kube-(?:apiserver|controller-manager|scheduler)\.yaml)"
)
EDITOR = r"(?>\b(?:g?sed|perl|yq)\b[^|;\n]{0,400}? (?:-[a-z]{0,3}i|--in-?place)\b)"
REWRITE = re.compile(rf"(?:{EDITOR}|\bg?sed (?!-n))[^\n]*")
"""A command that changes the files that it names, in their place or in a copy."""
CHANGES_FILE = "may change a file of the control plane"
SETTINGS = {
    "may set a flag of the control plane": (
        r"node-?monitor-?(?:grace|period)|unreachable-?toleration|node-eviction-rate|unhealthy-zone-threshold|large-cluster-size"
        r"|node-?lease-?duration|shutdown-(?:delay-duration|send-retry|watch-termination)|goaway-chance|coordinatedleaderelection"
        r"|http2-(?:read-idle|ping)-timeout|etcd-(?:election-timeout|heartbeat-interval)|--etcd-servers|datastore-endpoint"
        r"|controllers=\S{0,200}-(?:node-?lifecycle|taint)|taintevictioncontroller"
        rf"|(?:kube-(?:api-?server|controller(?:-manager)?|scheduler)|etcd)-(?:extra-)?args?\b|disable-{COMPONENT}(?![\w-])"
    ),
    "may configure the endpoint": (
        r"vrrp-(?:instance|script)\s|virtual-server \S+ 6443|(?:^|[\"']|\\n)[ \t]*server [^\s=:][^\n]{0,200}:6443\b"
        r"|vip-(?:leaseduration|renewdeadline|retryperiod)|cp-enable\b|kube-vip[^\n]{0,80} manifest |manifest (?:pod|daemonset)\b"
    ),
    "may write a configuration of the control plane": (
        r"kubeadm\.k8s\.io/|kubeschedulerconfiguration|controlplane\.cluster\.x-k8s|(?:kops\.k8s|k0sproject)\.io/v1"
        r"|^ *- (?:/usr/local/bin/)?kube-(?:apiserver|controller-manager|scheduler)\s+- --"
        r"|(?:provisioning|management)\.cattle\.io/v\d\s+kind: cluster\s"
    ),
    "may change an object of the control plane": (
        r"target:[\s{](?:[^\n]|\n(?! *- )){0,200}?(?:kubeadm(?:controlplane|config)|kube-vip(?!-cloud))"
        r"|kubectl[^\n]{0,100} (?:scale|patch|edit|set) [^\n]{0,100}\b(?:kcp|kubeadmcontrolplane|kube-vip(?!-cloud))"
    ),
    CHANGES_FILE: (r"(?<!mkdir -p /etc)(?<!podpath: /etc)(?<!path=/etc)/kubernetes/manifests|/agent/pod-manifests/"),
}
"""What only a control plane has, by what the line may do."""
SHARED_SETTINGS = {
    "may set a flag of the control plane": (
        rf"leader-?elect(?:ion)?-?(?:lease|renew|retry|resource)|leader-elect[\"']? ?[=:] ?[\"']?false|election-timeout"
        rf"|--heartbeat-interval|kube-api-qps|{COMPONENT}-?(?:extra-?args|feature-?gates)|kubeprism"
        rf"|{COMPONENT}[\"']? ?[:=][\s{{]{{1,40}}[\"']?(?:extra-?args|disabled[\"']? ?[:=] ?true)"
    ),
    "may decide where etcd runs": (
        r"initial-cluster|^\[[\w-]{0,20}etcd[\w:-]{0,20}\]|^ *[\w-]{0,20}etcd[\w-]{0,20}:\s+hosts:"
        r"|execstart=\S*etcd\s|external-etcd|etcd-(?:external|deployment-type)"
        r"|etcdctl[^\n]{0,400} member (?:add|remove)"
        r"|resource \"(?:rancher2-cluster(?:-v2)?|aws-eks-cluster|google-container-cluster|\w+-kubernetes-cluster)\""
    ),
    "may be a configuration of the control plane": (
        r"^(?:cluster-init|tls-san):|^(?:machine|cluster):\s+(?:type: (?:controlplane|init)|features|network|apiserver|etcd)\b"
        r"|^clustername:(?s:.{0,4000}?)controlplane: "
    ),
    "may change the endpoint": (
        r"systemctl (?:disable|mask)[^\n]{0,40}(?:keepalived|haproxy)|^[ \t]*(?:default-server|advert-int|option httpchk)\s"
    ),
}
"""What an application may have too, such as the election of its operator. It does not count in manifests and Helm values."""
TALOS_PATCH = re.compile(r"(?:--config-patch[a-z-]*|talosctl[^\n]{0,200} (?:--patch(?:-file)?|-p))[ =]+[\"']?([^\s\"']+)")
EDIT = re.compile(
    rf"(?:{EDITOR}|>|\b(?:tee|patch|curl|wget)\b)[^\n]{{0,400}}{OWN_FILE}"
    rf"|(?:lineinfile|blockinfile|replace):(?:.|\n(?! *- )){{0,600}}?{OWN_FILE}"
    rf"|{OWN_FILE}[\"'], ?[\"'][wa]b?[\"']"
    rf"|{EDITOR}[^\n]{{0,400}} \"?(?:\$[\w{{}}]+|\{{\}})\"?(?:\s|$)"
)
"""A command or a task of Ansible that writes such a file, or one that a variable or `find` names."""
KUBEADM_INIT = re.compile(r"kubeadm[\"', ]+init\b(?! phase)")
KUBEADM_CHANGE = re.compile(r"--(?:experimental-)?patches\b|--skip-phases[ =]\S*(?:etcd|control-plane)|--feature-gates")
STARTS_ETCD = re.compile(r"cluster-init(?![=:] ?false)|K3S_CLUSTER_INIT|k3sup[\s\S]{0,400}--cluster\s")
DEFAULT_NUMBER = re.compile(r"\$\{(\w+):?[-=][\"']?(\d+[a-z]{0,2}|true|false)[\"']?\}")
VALUE = r"[\"']?(\{\{.*?\}\}|[^\s\"']+)"


class Suspicion(NamedTuple):
    """A line that may change a failover, and how."""

    source: Source
    reason: str


def read_installations(facts: Facts, texts: Sequence[Text]) -> None:
    """Note the tools that some scripts run. Each has its own timers, so it is a gap unless it is read."""
    texts = [replace(text, content=REMARK.sub("", text.content)) for text in texts]
    installations = list_installations(texts)
    for tool, source in installations:
        known = facts.keys["distribution"].content if "distribution" in facts.keys else "kubeadm"
        facts.recognised.append(source)
        if tool == known:
            continue
        if tool not in ("k3s", "rke2") or len(installations) > 1 or facts.flag_sets:
            facts.add_gap(tool, f"the control plane that {source} installs with {tool}", source)
            continue
        facts.keys["distribution"] = Value(tool, source)
        if tool == "k3s" and not any(STARTS_ETCD.search(text.content) for text in texts):
            problem = f"the datastore of k3s at {source}, which is SQLite without --cluster-init (write `etcd`)"
            facts.add_gap(ETCD, problem, source)
        else:
            facts.has_local_etcd = True


@lru_cache(maxsize=1)
def _list_defaults(texts: tuple[Text, ...]) -> list[tuple[str, str]]:
    return sorted({found for text in texts for found in DEFAULT_NUMBER.findall(text.content)})


class Script:
    """A file that no reader takes.

    `read` has those that one took. `searched` has the paths of the plain files that none recognises, each of which is a gap by
    itself if it may have a setting. `is_application` says that this file has manifests or Helm values.
    """

    def __init__(self, text: Text, read: Sequence[Text], searched: Sequence[str], *, is_application: bool) -> None:
        self._read = tuple(read)
        self._searched = searched
        self._text = text
        self._is_application = is_application
        # A continued line is joined with a carriage return, which no Text has, so that it still counts as a line.
        self._code = LOOK.sub("", REMARK.sub("", text.content).replace("\\\n", " \r"))
        self._code = COPY.sub(lambda line: "" if any(map(self._was_read, line[0].split())) else line[0], self._code)
        self._words = self._code.lower().replace("_", "-")

    def read(self, facts: Facts) -> Suspicion | None:
        """Note the addresses in its commands, and return its first suspicious line."""
        suspicions = [*self._search(SETTINGS)]
        if not self._is_application:
            suspicions += self._search(SHARED_SETTINGS)
            suspicions += self._read_kubeadm(facts)
            suspicions += self._read_talosctl(facts)
            suspicions += self._find_rewrites()
            suspicions += self._find_overrides()
        if re.search(OWN_FILE, self._words) and (edit := EDIT.search(self._words)):
            suspicions.append(Suspicion(self._locate(edit), CHANGES_FILE))
        return min(suspicions, key=lambda suspicion: suspicion.source, default=None)

    def _was_read(self, path: str) -> bool:
        name = os.path.basename(path.strip("@\"'"))
        return any(name == os.path.basename(text.file).removesuffix(".j2") for text in self._read)

    def _was_searched(self, path: str) -> bool:
        """Whether a path leads from the folder of this file to another one."""
        wanted = os.path.normpath(os.path.join(os.path.dirname(self._text.file), path.strip("@\"'")))
        return wanted in map(os.path.normpath, self._searched)

    def _locate(self, found: re.Match[str]) -> Source:
        before = found.string[: found.start()]
        return self._text.locate(before.count("\n") + before.count("\r") + 1)

    def _search(self, patterns: dict[str, str]) -> Iterator[Suspicion]:
        for reason, pattern in patterns.items():
            if found := re.search(pattern, self._words, re.MULTILINE):
                yield Suspicion(self._locate(found), reason)

    def _find_rewrites(self) -> Iterator[Suspicion]:
        for command in REWRITE.finditer(self._code) if re.search("sed |perl |yq ", self._code) else ():
            if re.search(f"{OWN_FILE}|/etc/(?:haproxy|keepalived)/", command[0]) or any(map(self._was_read, command[0].split())):
                yield Suspicion(self._locate(command), CHANGES_FILE)

    def _find_overrides(self) -> Iterator[Suspicion]:
        """A reader has taken the default of a variable. Only a number or a switch decides a time."""
        for name, default in _list_defaults(self._read):
            for found in re.finditer(rf"\b{name}[\"']? *[=:] *[\"']?([^\s\"',]+)", self._code):
                if found[1] != default:
                    yield Suspicion(self._locate(found), f"overrides the default of {name}")

    def _read_kubeadm(self, facts: Facts) -> Iterator[Suspicion]:
        command = KUBEADM_INIT.search(self._words)
        if command is None:
            return
        if change := KUBEADM_CHANGE.search(self._words, command.end()):
            yield Suspicion(self._locate(change), "changes what kubeadm sets up")
        addresses = [*re.finditer(f"--control-plane-endpoint[ =]+{VALUE}", self._code)]
        for address in addresses:
            self._read_address(facts, address)
        if "--config" in self._words:
            if not any("kubeadm.k8s.io/" in text.content for text in self._read):
                yield Suspicion(self._locate(command), "gives kubeadm a configuration that is in no file that was read")
        elif addresses:
            facts.has_local_etcd = True  # Only a configuration can give kubeadm an external etcd.
        elif facts.balancers or facts.routers or facts.elected:
            yield Suspicion(self._locate(command), "runs `kubeadm init` without --control-plane-endpoint")

    def _read_talosctl(self, facts: Facts) -> Iterator[Suspicion]:
        if "talosctl" not in self._words:
            return
        for patch in TALOS_PATCH.finditer(self._code):
            if not (self._was_read(patch[1]) or self._was_searched(patch[1])):
                yield Suspicion(self._locate(patch), "gives Talos a patch that is in no file that was read")
        for address in re.finditer(rf"gen config\s[^\n]{{0,400}}?https://{VALUE}", self._code):
            self._read_address(facts, address)

    def _read_address(self, facts: Facts, found: re.Match[str]) -> None:
        """Note an address. A variable stays open, as it does in a template."""
        address = re.sub(r"\$\{?(\w+)\}?", self._substitute, found[1])
        source = self._locate(found)
        facts.api_addresses.append(Setting(parse_host(address), source))
        facts.recognised.append(source)

    def _substitute(self, variable: re.Match[str]) -> str:
        """Return the value of a variable that the script assigns exactly once, or else the variable."""
        values = re.findall(rf"\b{variable[1]}=[\"']?([^\s\"']*)", self._code)
        return str(values[0]) if len(values) == 1 and values[0] else variable[0]
