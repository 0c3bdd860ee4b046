"""Writes a description that closes the gaps of some files, with a placeholder for each value that none of them gives.

It lists the same files under `from`, so that all that was read stays in force. A placeholder is invalid input, so the description
cannot pass until the user has decided each open value.
"""

import os
import re
from collections.abc import Iterator, Sequence
from typing import Any, NamedTuple, get_args

from kubeproof.conformance.outages.describing import format_content, format_entry
from kubeproof.conformance.outages.drafts.inventories import (
    ONLY_ZONE,
    SERVER,
    WORKER,
    Census,
    count_machines,
    find_distribution,
    find_release,
)
from kubeproof.conformance.outages.drafts.timers import list_unread_timers
from kubeproof.conformance.outages.inputs.anonymous import ask_for_access
from kubeproof.conformance.outages.inputs.clients import NODE_ENDPOINT
from kubeproof.conformance.outages.inputs.description import Distribution
from kubeproof.conformance.outages.inputs.merging.machines import ASSUMED
from kubeproof.conformance.outages.inputs.readers.addresses import is_name
from kubeproof.conformance.outages.inputs.readers.installers import (
    INSTALLERS,
    KUBESPRAY,
    TIMERS,
    find_installer_with_timers,
    list_default_flags,
    list_unclear_etcd_types,
)
from kubeproof.conformance.outages.inputs.readers.provisioning import SIGNS, list_installations
from kubeproof.conformance.outages.inputs.records import ENDPOINT, ETCD, Source
from kubeproof.conformance.outages.inputs.spec import ClusterSpec
from kubeproof.conformance.outages.inputs.unsupported import PLACEHOLDER
from kubeproof.conformance.run.limits import Limits
from kubeproof.conformance.run.text.english import format_count

ZONES = "zones"
OPTION = Source("--release")
OF_ENDPOINT = ("nginx", "kubectl")
"""The tools among INSTALLERS whose files describe only the endpoint."""
TIMERS_NAMED_MAX = 4
WITHOUT_PROBES = ("k0s", "RKE", "MicroK8s", "kube-apiserver")
"""With these, the API server is no static pod. Its supervisor, Docker or systemd restarts it only if it exits."""
BALANCERS = "balancer (if it is redundant), {zone: a} (if it is one machine), {machines: [lb-1, lb-2]} (keepalived and HAProxy)"
ADDRESSES = "lease (kube-vip), etcd-session (Talos), vip (keepalived without a check), {kind: vip, check: {path: /readyz}}"


class Entry(NamedTuple):
    """A line of a description. Its comment has the origin of a known value, or the choices for an open one."""

    key: str
    value: Any
    comment: str = ""

    @property
    def is_open(self) -> bool:
        """Whether the user has to complete it."""
        return PLACEHOLDER in format_entry(self.key, self.value)


def list_unread_installers(spec: ClusterSpec) -> list[str]:
    """Return the names of the installers whose files were recognised, but not read."""
    names = {*SIGNS, *[installer.name for installer in INSTALLERS]} - {*OF_ENDPOINT, ETCD}
    return [name for name in spec.ignorable if name in names]


def is_invented(spec: ClusterSpec) -> bool:
    """Whether the machines of a cluster are only defaults, so that its times would say nothing about the user's."""
    written = spec.lines.written
    if written.get(ZONES) or written.get("machines") or spec.facts.running or SERVER in spec.facts.counts:
        return False
    return ZONES in spec.ignorable or bool(list_unread_installers(spec))


def draft_description(spec: ClusterSpec, paths: Sequence[str], limits: Limits) -> list[Entry]:
    """Return the keys of a new description, or those to set in the user's own. Raises LimitReached."""
    entries = [] if spec.lines.written else [_list_sources(paths)]
    if (release := spec.lines.tree.get("release")) and release.source == OPTION:
        entries.append(Entry("release", release.content, str(OPTION)))
    census = None
    if is_invented(spec):
        census = count_machines(spec.lines.texts.values(), limits)
        entries += [*_identify_cluster(spec), _draft_zones(spec, census)]
    entries += [*_draft_etcd(spec, census), *_draft_endpoint(spec)]
    if list_unread_installers(spec):
        entries += [*_draft_node_endpoint(spec), *_draft_flags(spec), *_draft_liveness(spec)]
    return [*entries, *_draft_ignore(spec, [entry.key for entry in entries])]


def _list_sources(paths: Sequence[str]) -> Entry:
    stored = [path if os.path.isfile(path) or os.path.isdir(path) else PLACEHOLDER for path in paths]
    return Entry("from", stored, "store what came from a pipe in a file" if PLACEHOLDER in stored else "")


def _identify_cluster(spec: ClusterSpec) -> Iterator[Entry]:
    """Yield the release and the distribution, if only an unread file tells them."""
    texts = spec.lines.texts.values()
    if "release" not in spec.lines.tree and (release := find_release(texts)):
        yield Entry("release", release.content, str(release.source))
    if "distribution" in spec.lines.tree:
        return
    installations = [own for own in list_installations(texts) if own.tool in get_args(Distribution)]
    if "k3d" in spec.ignorable:
        yield Entry("distribution", "k3s", "k3d runs it")
    elif named := find_distribution(texts):
        yield Entry("distribution", named.content, str(named.source))
    elif len(installations) == 1:
        yield Entry("distribution", installations[0].tool, str(installations[0].source))
    elif installations:
        yield Entry("distribution", PLACEHOLDER, " or ".join(own.tool for own in installations))
    elif "Rancher" in spec.ignorable:
        yield Entry("distribution", PLACEHOLDER, "k3s or rke2")


def _draft_zones(spec: ClusterSpec, census: Census | None) -> Entry:
    backends = max((balancer.backends for balancer in spec.facts.balancers), key=len, default=[])
    comment = "the numbers of nodes, for each zone"
    if census is None and backends:
        # A repository may have the file of a balancer that is not in use, so its servers are only a hint.
        comment += f"; the balancer has {format_count(len(backends), 'server')} at {backends[0].source}"
    if census is None:
        return Entry(ZONES, {ONLY_ZONE: {SERVER: PLACEHOLDER, WORKER: PLACEHOLDER}}, comment)
    if PLACEHOLDER in census.zones:
        return Entry(ZONES, census.zones, f"{census.source}; divide these among your zones")
    return Entry(ZONES, census.zones, str(census.source))


def _draft_etcd(spec: ClusterSpec, census: Census | None) -> Iterator[Entry]:
    if spec.lines.written.get(ETCD):
        return
    if census and census.etcd:
        yield Entry(ETCD, census.etcd, str(census.source))
        return
    if census and census.is_uneven:
        yield Entry(ETCD, PLACEHOLDER, "only some control-plane nodes run it, so write `machines` in place of `zones` and `etcd`")
        return
    if ETCD in spec.ignorable or (is_invented(spec) and not spec.facts.shows_etcd):
        yield Entry(ETCD, PLACEHOLDER, "stacked (on the control-plane nodes), {external: {a: 3}} or managed")


def _draft_endpoint(spec: ClusterSpec) -> Iterator[Entry]:
    if spec.lines.written.get(ENDPOINT):
        return
    endpoint = spec.plane.endpoint
    is_gap = not {ENDPOINT, *OF_ENDPOINT}.isdisjoint(spec.ignorable)
    is_assumed = spec.lines.tree[ENDPOINT]["kind"].source == ASSUMED
    if is_gap or (is_assumed and is_invented(spec)):
        known = [f"what provides {host} at {source}? " for host, source in spec.facts.api_addresses if is_name(host)]
        choices = f"{''.join(known[:1])}{BALANCERS}, {ADDRESSES}, dns, local or single (one API server)"
        if ask_for_access(spec.plane):
            choices += "; a `check` of /readyz needs `credentials: true`, or anonymous access to that path"
        yield Entry(ENDPOINT, PLACEHOLDER, choices)
    elif endpoint.kind == "balancer" and not endpoint.is_hosted and is_invented(spec):
        yield Entry(ENDPOINT, PLACEHOLDER, BALANCERS)


def _draft_node_endpoint(spec: ClusterSpec) -> Iterator[Entry]:
    """Yield the proxy that Kubespray and RKE run on each node. Kubespray omits it by default if it is given a balancer."""
    installer = find_installer_with_timers(spec.facts)
    if installer not in (KUBESPRAY, "RKE") or NODE_ENDPOINT in spec.lines.tree:
        return
    variables = "\n".join(text.content for text in spec.lines.texts.values() if "loadbalancer_apiserver" in text.content)
    switch = re.search(r"^ *loadbalancer_apiserver_localhost *[:=] *\W?(\w+)", variables, re.MULTILINE)
    has_balancer = re.search(r"^ *loadbalancer_apiserver *[:=]", variables, re.MULTILINE)
    has_proxy = switch[1].lower() in ("true", "yes") if switch else not has_balancer
    if has_proxy:
        yield Entry(NODE_ENDPOINT, "local", f"{installer} runs a proxy on each node")


def _draft_liveness(spec: ClusterSpec) -> Iterator[Entry]:
    """Yield that no probe restarts an API server, since the default is the probe of kubeadm."""
    if not spec.lines.written.get("durations") and any(name in WITHOUT_PROBES for name in list_unread_installers(spec)):
        yield Entry("durations", {"liveness": "never"}, "the API server is no static pod, so it has no liveness probe")


def _draft_flags(spec: ClusterSpec) -> Iterator[Entry]:
    """An installer has timers of its own even if its files set none. They are open unless its defaults are known and apply."""
    if spec.lines.written.get("flags"):
        return
    places = [*map(str, dict.fromkeys([*list_unclear_etcd_types(spec.facts), *list_unread_timers(spec)]))]
    comment = "as in {etcd: {election-timeout: 5000}}, or {} if neither you nor your installer's defaults change a timer"
    installer = find_installer_with_timers(spec.facts)
    if installer and TIMERS[installer].is_complete:
        defaults = list_default_flags(spec.facts, installer)
        if not places:
            yield Entry("flags", defaults, f"the defaults of {installer}")
            return
        comment = f"your changes to the defaults of {installer}, which are {format_content(defaults)}"
    elif installer:
        comment += f"; {format_content(TIMERS[installer].flags)} of {installer} applies anyway"
    if places:
        further = f" and {len(places) - TIMERS_NAMED_MAX} more" if len(places) > TIMERS_NAMED_MAX else ""
        comment += f"; see {', '.join(places[:TIMERS_NAMED_MAX])}{further}"
    yield Entry("flags", PLACEHOLDER, comment)


def _draft_ignore(spec: ClusterSpec, keys: Sequence[str]) -> Iterator[Entry]:
    """Ignore the files whose place the keys take. Whether any other gap matters is for the user to say."""
    replaced = [*list_unread_installers(spec), *[name for name in spec.ignorable if name in OF_ENDPOINT]]
    others = [name for name in spec.ignorable if name not in (*replaced, *keys)]
    names = [*[item.text for item in spec.lines.written.get("ignore").list_items()], *replaced]
    if others:
        listed = ", ".join(map(format_content, others))
        yield Entry("ignore", [*names, PLACEHOLDER], f"if this file covers them, or they change no failover: {listed}")
    elif replaced:
        yield Entry("ignore", names, "the keys above take the place of these files")
