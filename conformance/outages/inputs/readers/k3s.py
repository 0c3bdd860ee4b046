"""Reads the config.yaml of k3s and RKE2, and the same options in the annotation of a Node.

`server` is where a node registers. Its own proxy then learns all servers, and keeps that one as a fallback.
"""

import json
import re
from itertools import pairwise

from kubeproof.conformance.outages.inputs.readers import registration, shapes
from kubeproof.conformance.outages.inputs.readers.addresses import is_name, parse_host, parse_hosts
from kubeproof.conformance.outages.inputs.readers.facts import Extent, Facts, Machine, Value, convert_variables
from kubeproof.conformance.outages.inputs.readers.shapes import SCALAR, SWITCH, Shape
from kubeproof.conformance.outages.inputs.readers.texts import Field
from kubeproof.conformance.outages.inputs.records import ETCD, KUBELET, SERVING, Setting
from kubeproof.impl.control_plane.cluster import API_SERVER

SERVER_KEY = re.compile(
    r"cluster-(init|cidr|dns|domain)|service-cidr|tls-san|write-kubeconfig.*|datastore-.*|etcd-[a-z3-]+|cni"
    r"|disable(-(?!apiserver-lb|default-registry).*)?"
    r"|kube-(apiserver|controller|scheduler|cloud).*-(arg|env)|flannel-backend|secrets-encryption|agent-token|advertise-address"
)
AGENT_KEY = re.compile(
    r"token(-file)?|node-(name|ip|external-ip|label|taint)|(kubelet|kube-proxy)-arg|flannel-iface|selinux|protect-kernel-defaults"
    r"|disable-(apiserver-lb|default-registry-endpoint)"
)
FOREIGN_KEY = re.compile(r"[^a-z0-9+-]|-args$|^(leader-elect|node-monitor|election-timeout|heartbeat-interval)")
"""It belongs to another tool that also has a `token`, or is a flag in the wrong place."""
SIGNS = {
    "rke2": re.compile(r"rke2|:9345|^(cni|profile):", re.MULTILINE),
    "k3s": re.compile(r"k3s|servicelb|^(cluster-init|flannel-[\w-]+):|^server:.*:6443", re.MULTILINE),
}
"""What tells the two apart, in the file or else in its path."""
UNMODELLED = ("cluster-reset", "control-plane-probe-configuration", "disable-apiserver-lb")
_LISTS = (
    *(f"{component}-{suffix}" for component in (ETCD, *SERVING, KUBELET) for suffix in ("arg", "extra-env")),
    *("kube-controller-arg", "node-ip", "node-label", "node-taint"),
)
_SWITCHES = ("cluster-init", "disable-agent", *(f"disable-{component.removeprefix('kube-')}" for component in (ETCD, *SERVING)))
SHAPE: Shape = {
    **{f"{key}{suffix}": (SCALAR, [SCALAR]) for key in _LISTS for suffix in ("", "+")},
    **dict.fromkeys(_SWITCHES, SWITCH),
    **dict.fromkeys(("server", "node-name", "datastore-endpoint"), SCALAR),
}


def read(facts: Facts, document: Field) -> bool:
    """Read a document if it is such a file."""
    foreign = [key for key in document.list_keys() if FOREIGN_KEY.search(key) or document.get(key).list_keys()]
    keys = [key.removesuffix("+") for key in document.list_keys() if key not in foreign or "-" in key]
    is_server = any(map(SERVER_KEY.fullmatch, keys))
    is_agent = any(map(AGENT_KEY.fullmatch, keys)) or ("server" in keys and document.get("server").text.startswith("https://"))
    if "kind" in keys or not (is_server or is_agent):
        return False
    if document.within.folder and not _is_unmistakable(document, keys, foreign):
        return False
    for key in foreign:
        facts.add_gap("options", f"the key at {document.get(key).source}, which is no option of k3s or RKE2")
    shapes.check(facts, document, SHAPE)
    distribution = _find_distribution(document)
    if distribution:
        facts.keys["distribution"] = Value(distribution, document.source)
    else:
        facts.keys.setdefault("distribution", Value("k3s", document.source))
        facts.assumptions.append(f"{document.source.file} suits k3s and RKE2; `distribution` or `release` tells them apart")
    machine = Machine(document.get("node-name").text, document.source, {KUBELET}, parse_hosts(document.get("node-ip").text))
    if machine.addresses:
        machine.address_source = document.get("node-ip").source
    facts.configured.append(machine)
    if is_server:
        machine.runs |= {ETCD, *SERVING}
    is_clustered = document.get("cluster-init").text not in ("", "false") or bool(document.get("server"))
    if is_clustered and not document.get("server"):
        facts.founder = next(filter(is_name, (*machine.addresses, machine.name)), None)
    # Any other file may be one of several in config.yaml.d.
    extent = Extent.WHOLE if is_server and is_clustered else Extent.PART
    _read_options(facts, document, machine, extent)
    _read_registration(facts, document, machine, extent)
    if datastore := document.get("datastore-endpoint"):
        _read_datastore(facts, datastore)
    elif is_server and (is_clustered or distribution == "rke2"):
        facts.has_local_etcd = True
    elif is_server:
        facts.sqlite = document.source if distribution else None
        facts.assumptions.append(
            f"with only {document.source.file}, k3s has one server and SQLite; several get --cluster-init or --server elsewhere"
        )
    return True


def _is_unmistakable(document: Field, keys: list[str], foreign: list[str]) -> bool:
    """Whether a file that nobody named is one of these. A chart or a playbook may have a `token` or a `cni`, too."""
    has_own_key = any("-" in key and (SERVER_KEY.fullmatch(key) or AGENT_KEY.fullmatch(key)) for key in keys)
    has_own_name = bool(re.search(r"(k3s|rke2).*config\.yaml", document.within.file))
    is_joining = bool(re.search(r":(6443|9345)\b", document.get("server").text)) and "token" in keys
    return (has_own_key or has_own_name or is_joining) and 2 * len(foreign) <= len(document.list_keys())


def read_node_arguments(facts: Facts, annotation: Field, machine: Machine) -> None:
    """Read the annotation node-args, which has the command line and the file as a list in JSON."""
    try:
        words = [str(word) for word in json.loads(annotation.text)]
    except ValueError, TypeError, RecursionError:
        facts.add_gap("node-args", f"the annotation node-args at {annotation.source}, which is no list")
        return
    options: dict[str, list[str]] = {}
    rest = pairwise([*words, "--"])
    for word, following in rest:
        if word.startswith("--"):
            name, _, value = word[2:].partition("=")
            if not value and (name.endswith("-arg") or not following.startswith("--")):
                value, following = next(rest, ("", "--"))
                # k3s splits every word with two dashes at its equals sign, also the value of an option.
                if value.startswith("--") and not following.startswith("--"):
                    value = f"{value}={following}"
            options.setdefault(name, []).append(value or "true")
    _read_options(facts, annotation.rewrite(options), machine, Extent.WHOLE)


def _find_distribution(document: Field) -> str | None:
    keys = [key for key in document.list_keys() if "token" not in key]
    for text in ("\n".join(f"{key}: {document.get(key).text}" for key in keys), document.within.content, document.within.file):
        for name, sign in SIGNS.items():
            if sign.search(text.lower()):
                return name
    return None


def _read_options(facts: Facts, options: Field, machine: Machine, extent: Extent) -> None:
    for component in (ETCD, *SERVING, KUBELET):
        if options.get(f"disable-{component.removeprefix('kube-')}").text == "true":
            machine.runs.discard(component)
        if component in machine.runs:
            flags = convert_variables(component, _read_pairs(options, f"{component}-extra-env"))
            flags |= _read_pairs(options, f"{component.removesuffix('-manager')}-arg")  # kube-controller-arg is an alias.
            flags |= _read_pairs(options, f"{component}-arg")
            facts.add_flags(component, flags, extent, machine.name)
    if options.get("disable-agent").text == "true":
        machine.runs.discard(KUBELET)
    if (server := options.get("server")) and API_SERVER not in machine.runs:
        facts.fallbacks.append(Setting(parse_host(server.text), server.source))
    for key in UNMODELLED:
        if options.get(key).text not in ("", "false"):
            facts.add_gap(key, f"{key} at {options.get(key).source}")


def _read_registration(facts: Facts, options: Field, machine: Machine, extent: Extent) -> None:
    labels, taints = (
        registration.split_lists(entry.setting for entry in _list_entries(options, key)) for key in ("node-label", "node-taint")
    )
    registration.add_labels(facts, machine, labels)
    taints += registration.read_kubelet_flags(facts, machine, _read_pairs(options, "kubelet-arg"))
    if taints or extent is Extent.WHOLE:
        registration.register(facts, machine, taints)


def _list_entries(options: Field, key: str) -> list[Field]:
    """A key with a plus appends to the same one in another file."""
    return [*options.get(key).list_items(), *options.get(f"{key}+").list_items()]


def _read_pairs(options: Field, key: str) -> dict[str, Setting]:
    """Read entries of the form NAME=VALUE."""
    pairs = {}
    for entry in _list_entries(options, key):
        if found := re.fullmatch(r"-*([A-Za-z][\w-]*)(?:[= ](.*))?", entry.text.strip(), re.DOTALL):
            pairs[found[1]] = Setting("true" if found[2] is None else found[2], entry.source)
        else:
            pairs[key] = entry.setting
    return pairs


def _read_datastore(facts: Facts, datastore: Field) -> None:
    if datastore.text.startswith(("http://", "https://")):
        facts.add_flags(API_SERVER, {"etcd-servers": datastore.setting})
        return
    facts.keys[ETCD] = Value("managed", datastore.source)
    advice = "write `etcd: managed` if it is redundant, or `etcd: {external: {ZONE: 1}}`"
    facts.add_gap(ETCD, f"the machines of the database at {datastore.source} ({advice})")
