"""Reads kube-vip as a static pod, a DaemonSet, or the values of its chart.

Its address follows a Lease. The holder removes it when it fails to renew (pkg/cluster/clusterLeaderElection.go).
"""

import re
from collections.abc import Mapping

from kubeproof.conformance.outages.inputs.readers import shapes
from kubeproof.conformance.outages.inputs.readers.addresses import LOCALHOST, parse_host
from kubeproof.conformance.outages.inputs.readers.facts import (
    ENDPOINT_TIMERS,
    Announcer,
    ClientAddress,
    Facts,
    Provider,
    Tree,
    Value,
    name_program,
    read_command,
)
from kubeproof.conformance.outages.inputs.readers.shapes import SCALAR, Shape
from kubeproof.conformance.outages.inputs.readers.texts import Field, has_variable
from kubeproof.conformance.outages.inputs.records import Setting, Source
from kubeproof.conformance.run.settings.names import is_misspelling

NAME = "kube-vip"
VARIABLES = {
    "services": "svc_enable",
    "servicesElection": "svc_election",
    "arp": "vip_arp",
    "controlplane": "cp_enable",
    "leaderElection": "vip_leaderelection",
    "leaseDuration": "vip_leaseduration",
    "leaseRenewDuration": "vip_renewdeadline",
    "leaseRetry": "vip_retryperiod",
    "leaseName": "vip_leasename",
    "vip": "vip_address",
    "bgp": "bgp_enable",
    "table": "vip_routingtable",
    "wireguard": "vip_wireguard",
    "enableLoadBalancer": "lb_enable",
    "config-file": "config_file",
}
"""The variable that overrides each flag."""
TIMERS = {"lease-duration": "vip_leaseduration", "renew-deadline": "vip_renewdeadline", "retry-period": "vip_retryperiod"}
UNMODELLED = {
    "bgp_enable": "routers decide when the address moves",
    "vip_routingtable": "routers decide when the address moves",
    "vip_wireguard": "a tunnel decides when the address moves",
    "lb_enable": "IPVS spreads the connections",
    "vip_preserve_on_leadership_loss": "a former holder keeps the address",
    "leaderElectionType": "the election may be in etcd",
    "config_file": "another file has settings",
}
VERSION = re.compile(r":v?(\d{1,4})\.(\d{1,4})\.")
OFF = ("", "false", "f", "0")
VALUES_SHAPE: Shape = {"config": {"address": SCALAR}, "image": {"tag": SCALAR}, "env": {shapes.OTHERS: shapes.ANY}}


def find_container(pod_spec: Field) -> Field | None:
    """Return the container of kube-vip, if a pod has one."""
    for container in pod_spec.get("containers").list_items():
        if name_program(container) & {"kube-vip", "kube-vip-iptables"}:
            return container
    return None


def read(facts: Facts, document: Field) -> bool:
    """Read a document if it is one of these. Raises InvalidInput."""
    kind = document.get("kind").text
    if not kind and {"cp_enable", "vip_arp", "vip_leaderelection"}.intersection(document.get("env").list_keys()):
        shapes.check(facts, document, VALUES_SHAPE)
        settings = {"address": document.get("config", "address").setting} | document.get("env").read_entries()
        _read_settings(facts, document, settings, f":{document.get('image', 'tag').text}", document)
        return True
    spec = document.get("spec", "template", "spec") if kind == "DaemonSet" else document.get("spec")
    container = find_container(spec)
    if container is None:
        return False
    shapes.check(facts, spec, shapes.POD_SPEC)
    settings = {VARIABLES.get(name, name): flag for name, flag in read_command(container).items()}
    settings |= {name: variable for name, variable in container.get("env").read_entries().items() if variable.text}
    if "start" in container.get("args").text.split(","):  # Before `manager`, it served only the control plane.
        settings.setdefault("cp_enable", Setting("true", container.source))
        if "vip_leaderelection" not in settings:
            settings["config_file"] = Setting("true", container.source)
    if others := container.get("envFrom"):
        facts.add_gap("kube-vip", f"the variables of kube-vip that {others.source} refers to")
    if re.search(r"kubernetes\.io/hostname|metadata\.name", spec.get("nodeSelector").text + spec.get("affinity").text):
        if kind == "DaemonSet":
            facts.add_gap("kube-vip", f"the nodes that kube-vip selects at {spec.source} (write `endpoint: {{machines: ...}}`)")
    is_static = kind == "Pod" and not spec.get("serviceAccountName") and "DaemonSet" not in document.get("metadata").text
    if is_static or "/etc/kubernetes/admin.conf" in container.get("volumeMounts").text:
        # With that file, it connects to the name `kubernetes`, an alias of its own machine (pkg/manager/manager.go).
        settings.setdefault("kubernetes_addr", Setting(LOCALHOST, container.source))
    _read_settings(facts, container, settings, container.get("image").text, spec)
    return True


def _read_settings(facts: Facts, container: Field, settings: Mapping[str, Setting], image: str, pod: Field) -> None:
    node = pod.get("nodeName").text
    server = settings.get("kubernetes_addr") or settings.get("KUBERNETES_SERVICE_HOST")
    enabled = {name for name, setting in settings.items() if setting.text.lower() not in OFF}
    for name, setting in settings.items():
        if meant := next((known for known in VARIABLES.values() if is_misspelling(name, known)), None):
            facts.assumptions.append(f"{name} at {setting.source} has no effect, since kube-vip reads only {meant}")
    if "svc_enable" in enabled and enabled & {"vip_arp", "svc_election"}:  # pkg/manager/manager_arp.go
        host = parse_host(server.text) if server else ""
        is_selected = re.search("control-plane|master", pod.get("nodeSelector").text + pod.get("affinity").text)
        is_on_control_plane = bool(is_selected) or "cp_enable" in enabled or host == LOCALHOST
        facts.announcers.append(Announcer(container.source, _read_election(facts, settings, image), is_on_control_plane, node))
        if server:
            facts.client_addresses.append(ClientAddress(NAME, LOCALHOST if host == "kubernetes" else host, server.source))
    if not enabled & {"cp_enable", "config_file"}:
        facts.assumptions.append(f"kube-vip at {container.source} serves only Services, since cp_enable is not set")
        return
    if "cp_enable" in enabled and has_variable(settings["cp_enable"].text):
        facts.add_gap("template", f"cp_enable at {settings['cp_enable'].source}, which is a variable (give the rendered file)")
    for name, effect in UNMODELLED.items():
        if name in enabled:
            facts.add_gap(name, f"{name} of kube-vip at {settings[name].source}, with which {effect}")
    election = _read_election(facts, settings, image)
    if not VERSION.search(image) and not settings.keys() >= {*TIMERS.values()}:
        advice = "give its image a version, or set all three"
        facts.add_gap(ENDPOINT_TIMERS, f"the timers of kube-vip at {container.source}, which depend on its version ({advice})")
    through = Value("service", container.source)
    if server:
        through = Value("local", server.source)
        if parse_host(server.text) not in (LOCALHOST, "kubernetes"):
            facts.add_gap("kube-vip", f"the API server that kube-vip uses at {server.source}, which is taken as its own")
    addresses = [parse_host(settings[name].text) for name in ("address", "vip_address") if name in enabled]
    keys = {"kind": Value("lease", container.source), "election": election, "through": through}
    lease = settings["vip_leasename"].text if "vip_leasename" in settings else "plndr-cp-lock"
    facts.elected.append(Provider(container.source, keys, addresses, hosts=[node] if node else [], lease=lease))


def _read_election(facts: Facts, settings: Mapping[str, Setting], image: str) -> Tree:
    return {
        key: facts.read_number(name, settings.get(name), default, least=1)
        for (key, name), default in zip(TIMERS.items(), _list_defaults(image), strict=True)
    }


def _list_defaults(image: str) -> list[Value]:
    version = VERSION.search(image)
    if version and (int(version[1]), int(version[2])) < (1, 1):  # kube-vip#1429
        return [Value(seconds, Source("cmd/kube-vip.go", default_of="kube-vip before 1.1")) for seconds in (5, 3, 1)]
    return [Value(seconds, Source("cmd/kube-vip.go", default_of="kube-vip")) for seconds in (15, 10, 2)]
