"""What the readers collect. Addresses are still unresolved here, since another file may name their machines."""

import re
from collections.abc import Iterable, Mapping
from dataclasses import dataclass, field
from enum import Enum, auto
from typing import Any, NamedTuple

from kubeproof.conformance.outages.inputs.readers.addresses import parse_host
from kubeproof.conformance.outages.inputs.readers.texts import Field, Text, has_variable, reject
from kubeproof.conformance.outages.inputs.records import ETCD, KUBELET, Setting, Source
from kubeproof.conformance.systems.kubernetes.inputs.parsing.files import Manifest
from kubeproof.conformance.systems.kubernetes.objects.references import Json

KUBELET_FLAGS = re.compile(r"nodeLeaseDurationSeconds|feature-gates|config(-dir)?|.*HTTP2.*")
"""Only these can change a kubelet's heartbeats. What the others do to its Node is in a dump."""
PROVIDED = "$provider"
"""Stands for the address of the API that an infrastructure provider of Cluster API will choose."""
ENDPOINT_TIMERS = "endpoint-timers"
"""The name of the gaps that matter only for a limit on API writes."""
TRACK_SCRIPT = "track-script"
"""The name of the gaps that matter only if a process fails on a machine that stays up."""
MALFORMED = "malformed"
"""The name of the gaps for values of a wrong shape, unknown keywords and lost braces."""
ENCRYPTED = "encrypted"
"""The name of the gaps for what SOPS has encrypted."""
TAINTS = "taints"
LABELS = "labels"
POD_WEBHOOKS = "pod-webhooks"
OF_PLACEMENT = (TAINTS, LABELS, POD_WEBHOOKS)
"""The names of the gaps that matter only for the pods of workloads."""
MACHINE_ZONES = "machine-zones"
"""The name of the gaps that matter only if a zone fails."""
ZONE_LABELS = "zone-labels"
"""The name of the gaps for zones that hold unknown machines, so that their failures cannot even be tried."""
_VERSION = re.compile(r"(?:^v?|:v|:(?=1\.\d\d\.\d))(1\.\d{1,2})\b(?:(\.\d{1,3})(?!\d)|\.\d+)?([-+](?:k3s|rke2r)\d+)?", re.ASCII)
"""A longer third number, such as the date of a build, is no patch release."""


class Value(NamedTuple):
    """The value of a key of our own file, with its origin."""

    content: Any
    source: Source


Tree = dict[str, Any]
"""A part of our own file, whose leaves are Values."""


def strip_sources(tree: Tree | Value) -> Any:
    """Return the plain content."""
    if isinstance(tree, Value):
        return tree.content
    return {key: strip_sources(inner) for key, inner in tree.items()}


def add_source(content: Any, source: Source) -> Any:
    """Return a tree whose values all have the same origin."""
    if isinstance(content, dict):
        return {key: add_source(inner, source) for key, inner in content.items()}
    return Value(content, source)


@dataclass
class Machine:
    """A machine as some file knows it."""

    name: str
    source: Source
    runs: set[str] = field(default_factory=set)
    addresses: list[str] = field(default_factory=list)
    zone: str = ""
    down: dict[str, Value] = field(default_factory=dict)
    """The symptom of each process that does not work."""
    is_unreachable: bool = False
    address_source: Source | None = None
    """Where its first address is written, if not at `source`."""


class MemberList(NamedTuple):
    """One output of `etcdctl member list`."""

    members: list[Machine]
    is_named: bool
    """Whether the user has named its file. Otherwise it only lies in a folder, perhaps as an example."""


class Registration(NamedTuple):
    """The taints that one file gives to a machine, or to all machines of its role."""

    machine: Machine
    taints: frozenset[str]
    source: Source
    replaces_default: bool = False
    """Whether a control-plane node lacks its usual taint."""


class Extent(Enum):
    """How much a file says about the flags of a process."""

    WHOLE = auto()
    """What it lacks has its default."""
    PART = auto()
    PATCH = auto()
    """It overrides other files."""


class FlagSet(NamedTuple):
    """The flags that one document gives to a component, on the machine with this name or on all."""

    component: str
    flags: Mapping[str, Setting]
    extent: Extent
    machine: str


@dataclass
class Provider:
    """A program that provides an address of the API, with the keys of `endpoint` that follow from its file."""

    source: Source
    keys: Tree
    addresses: list[str] = field(default_factory=list)
    backends: list[Machine] = field(default_factory=list)
    """Without any, it leads to all API servers."""
    hosts: list[str] = field(default_factory=list)
    """The names or addresses of the machines that run it, if the file has them."""
    lease: str = ""
    can_share_machine: bool = True
    """False for a balancer that needs the port of the API server."""
    check_repair: str = ""
    """If its file has a request for a server's health that takes no server out: what to change, and why."""
    is_guessed: bool = False
    """Whether only a vague name, such as `masters`, suggests that its servers are API servers."""


class HealthRequest(NamedTuple):
    """The request of a health check, and the responses with which it passes."""

    path: str
    source: Source
    has_credentials: bool = False
    statuses: frozenset[int] = frozenset({200})

    @property
    def accepts_refusal(self) -> bool:
        """Whether it passes with 401 or 403, which a server also gives while it is not ready."""
        return bool(self.statuses - {200})


class PatchScope(NamedTuple):
    """The nodes that a patch of Talos is for. With neither a node nor a group, it is for all."""

    source: Source
    node: Machine | None = None
    group: str | None = None
    """`controlPlane` or `worker`, which are the groups of talhelper."""


class PatchFile(NamedTuple):
    """A file that talconfig.yaml lists as a patch."""

    path: str
    scope: PatchScope


class Replacement(NamedTuple):
    """An operation of a JSON patch that discards all settings at and below a path, except for those that the patch sets again."""

    path: str
    kept: frozenset[str]
    source: Source


class FailureDomains(NamedTuple):
    """The zones of a cluster of Cluster API, if there may be several."""

    eligible: int
    """The number of those that are certain to take control-plane machines."""
    source: Source


class Switch(NamedTuple):
    """What one document of Talos says about a setting that is on or off. Of two switches, the greater one prevails."""

    is_patch: bool
    is_on: bool


class ClientAddress(NamedTuple):
    """The host at which a client is told to reach the API. Only the file of a kubelet names its machine."""

    client: str
    host: str
    source: Source
    machine: str = ""


class Announcer(NamedTuple):
    """A pod of kube-vip that competes for the addresses of Services. Only a dump names its node."""

    source: Source
    election: Tree
    is_on_control_plane: bool
    node: str


class ServiceAddress(NamedTuple):
    """A Service that asks kube-vip for the address of the control plane."""

    label: str
    host: str
    source: Source


class IgnoredScript(NamedTuple):
    """A script of keepalived that never moves the address, because of its weight."""

    weight: Source
    reason: str
    keys: Tree
    """The keys of `endpoint` that it would give without that weight."""


@dataclass
class Facts:
    """All that some files say about a control plane."""

    nodes: list[Json] = field(default_factory=list)
    objects: list[Manifest] = field(default_factory=list)
    """All that belongs into the cluster: not the configurations, and not the files of static pods."""
    has_stray_workloads: bool = False
    """Whether some of `objects` only happen to lie in a folder with the control plane, so that a mistake in them is no error."""
    untimed_files: set[str] = field(default_factory=set)
    """The manifests elsewhere in a repository. Only their webhooks are among `objects`, and nothing validates them."""
    running: dict[str, Machine] = field(default_factory=dict)
    """The machines of a dump."""
    configured: list[Machine] = field(default_factory=list)
    """The machines that an installer's files are for. Some have no name."""
    registrations: list[Registration] = field(default_factory=list)
    node_labels: dict[str, Source] = field(default_factory=dict)
    """The keys of the labels that an installer's files give to some nodes."""
    unplaced_zones: dict[str, Source] = field(default_factory=dict)
    """The zones in the documents of Talos that are for no particular machine."""
    failure_domains: list[FailureDomains] = field(default_factory=list)
    counts: dict[str, Value] = field(default_factory=dict)
    """The numbers of `control-plane` nodes and of `workers`."""
    member_lists: list[MemberList] = field(default_factory=list)
    members: list[Machine] = field(default_factory=list)
    """Of these, the list that is about this cluster (merging/member_lists.py). A learner runs nothing."""
    has_local_etcd: bool = False
    etcd_types: dict[str, Source] = field(default_factory=dict, repr=False)
    """What the files of Kubespray or KubeKey say about who sets up etcd."""
    sqlite: Source | None = None
    """A file of k3s that names no datastore, and so allows only one server."""
    founder: str | None = None
    """The named server of k3s that starts a new cluster."""
    identity: str = field(default="", repr=False)
    """The id of a Talos cluster, or else its certificate authority. All of its machines share it. It is never printed."""
    flag_sets: list[FlagSet] = field(default_factory=list)
    api_addresses: list[Setting] = field(default_factory=list)
    """The hosts that clients are told to use. An empty one is the first control-plane node."""
    client_addresses: list[ClientAddress] = field(default_factory=list)
    fallbacks: list[Setting] = field(default_factory=list)
    """The hosts at which the agents of k3s or RKE2 have registered."""
    announcers: list[Announcer] = field(default_factory=list)
    service_addresses: list[ServiceAddress] = field(default_factory=list)
    balancers: list[Provider] = field(default_factory=list)
    elected: list[Provider] = field(default_factory=list)
    """The addresses that follow an election."""
    routers: list[Provider] = field(default_factory=list)
    """The addresses that VRRP moves."""
    health_requests: list[HealthRequest] = field(default_factory=list)
    authentication: list[Setting | None] = field(default_factory=list)
    """Each AuthenticationConfiguration as a value of `anonymous-auth`, or None if it leaves that flag alone."""
    proxy_pods: dict[str, Source] = field(default_factory=dict)
    """The static pods of balancers and of keepalived, whose settings are in other files."""
    keys: Tree = field(default_factory=dict)
    """The keys of our own file that need no resolution, such as `release`."""
    versions: dict[tuple[str, str], Value] = field(default_factory=dict)
    """The versions that processes run, by machine and component. An empty name stands for all machines."""
    embedded: list[Text] = field(default_factory=list)
    """The files inside other files that are still to be read."""
    patches: list[PatchFile] = field(default_factory=list)
    patch_texts: list[tuple[Text, PatchScope]] = field(default_factory=list, repr=False)
    """The patches that talconfig.yaml lists, whether as files or as strings."""
    switches: dict[str, dict[Switch, Source]] = field(default_factory=dict)
    """All that the documents of Talos say about some of `keys`."""
    partial_patches: dict[str, list[PatchScope]] = field(default_factory=dict)
    """By the same keys, the patches that set them for only one node or group."""
    replaceable: set[str] = field(default_factory=set, repr=False)
    """The paths of the settings of Talos that could change a failover."""
    replacements: list[Replacement] = field(default_factory=list, repr=False)
    inline_webhooks: list[Text] = field(default_factory=list, repr=False)
    """The manifests inside a configuration of Talos that mention a webhook."""
    included: list[Text] = field(default_factory=list)
    """The files that were read only because another names them."""
    paths: list[str] = field(default_factory=list)
    """The files and folders that the user has named."""
    recognised: list[Source] = field(default_factory=list)
    """The documents that are about a control plane."""
    unrecognised: list[Source] = field(default_factory=list)
    scripts: list[Text] = field(default_factory=list)
    """The files that keepalived runs."""
    ignored_scripts: list[IgnoredScript] = field(default_factory=list)
    gates: list[tuple[str, Setting]] = field(default_factory=list)
    """The flag `feature-gates` of each process that has one, with its component. It is among the gaps, too."""
    gaps: dict[str, dict[str, Source | None]] = field(default_factory=dict)
    """What prevents `holds`, by the names under which users can ignore it."""
    assumptions: list[str] = field(default_factory=list)
    scope: list[str] = field(default_factory=list)
    """What the first screen must say about how the files were read."""

    @property
    def shows_etcd(self) -> bool:
        """Whether a file says where etcd runs."""
        return self.has_local_etcd or bool(self.members) or any("etcd-servers" in own.flags for own in self.flag_sets)

    def add_gap(self, name: str, text: str, source: Source | None = None) -> None:
        """Note something that was not understood."""
        self.gaps.setdefault(name, {})[text] = source

    def add_flags(self, component: str, flags: Mapping[str, Setting], extent: Extent = Extent.PART, machine: str = "") -> None:
        """Note the flags of a component."""
        flags = {name.lstrip("-"): flag for name, flag in flags.items()}
        if component == KUBELET:
            flags = {name: flag for name, flag in flags.items() if KUBELET_FLAGS.fullmatch(name)}
        self.flag_sets.append(FlagSet(component, flags, extent, machine))

    def add_version(self, version: Field, machine: str = "", components: Iterable[str] = ()) -> None:
        """Note the version of Kubernetes in a field, which may be an image. Without components, it is an installer's goal."""
        found = _VERSION.search(version.text)
        if not found:
            return
        value = Value(f"v{''.join(found.groups('')).replace('-', '+')}", version.source)
        self.keys.setdefault("release", value)
        for component in components:
            self.versions.setdefault((machine, component), value)

    def add_api_address(self, address: Field) -> None:
        """Note the address that clients use, if a field has one."""
        if address:
            self.api_addresses.append(Setting(parse_host(address.text), address.source))

    def read_number(self, name: str, setting: Setting | None, default: Value, least: float = 0) -> Value:
        """Read a number that decides a time. A variable is a gap, and has the default. Raises InvalidInput."""
        if setting is None:
            return default
        if has_variable(setting.text):
            self.add_gap("template", f"{name} at {setting.source}, which is a variable (give the rendered file)")
            return default
        if not re.fullmatch(r"[-+]?\d{1,10}(\.\d{1,9})?", setting.text) or float(setting.text) < least:
            raise reject(setting.source, f"{name}: expected a number of at least {least:g}")
        number = float(setting.text)
        return Value(int(number) if number.is_integer() else number, setting.source)


def convert_variables(component: str, variables: Mapping[str, Setting]) -> dict[str, Setting]:
    """Return the environment variables that act as flags."""
    flags = {}
    for name, value in variables.items():
        if component == ETCD and name.startswith("ETCD_"):
            flags[name.removeprefix("ETCD_").lower().replace("_", "-")] = value
        elif "HTTP2" in name or name.startswith("KUBE_FEATURE_"):
            flags[name] = value
    return flags


def read_arguments(arguments: list[Field]) -> list[tuple[str, Setting]]:
    """Return the flags of a command line. One argument may be a whole command, for a shell."""
    words = [(word, argument) for argument in arguments for word in argument.text.split()]
    flags = []
    for number, (word, argument) in enumerate(words, 1):
        # etcd also takes a flag with one dash. The options of a shell, such as -ec, have no hyphen inside.
        if re.match(r"--\w|-[a-z]+-[a-z]", word):
            name, has_value, value = word.lstrip("-").partition("=")
            if not has_value:
                is_switch = number == len(words) or words[number][0].startswith(("-", "\\"))
                value = "true" if is_switch else words[number][0]
            flags.append((name, Setting(value.strip("\"'"), argument.source)))
    return flags


def read_command(container: Field) -> dict[str, Setting]:
    """Return the flags of a container."""
    return dict(read_arguments([*container.get("command").list_items(), *container.get("args").list_items()]))


def name_program(container: Field) -> set[str]:
    """Return the names under which the program of a container may be known: its own, its image's and its command's."""
    paths = [container.get("image").text, *[word.text for word in container.get("command").list_items()[:1]]]
    return {container.get("name").text, *[re.split("[:@]", path.rpartition("/")[2])[0] for path in paths]}
