"""Decides how clients reach the API, from the address that they are given and the programs that may provide it."""

from collections.abc import Sequence

from kubeproof.conformance.outages.inputs.merging.machines import ASSUMED, Inventory
from kubeproof.conformance.outages.inputs.readers.addresses import LOCALHOST, is_ip, is_name
from kubeproof.conformance.outages.inputs.readers.facts import (
    ENDPOINT_TIMERS,
    PROVIDED,
    Facts,
    Machine,
    Provider,
    Tree,
    Value,
    strip_sources,
)
from kubeproof.conformance.outages.inputs.records import ENDPOINT
from kubeproof.impl.control_plane.cluster import API_SERVER


def choose_endpoint(inventory: Inventory, facts: Facts, stated: Tree | None, ignored: Sequence[str] = ()) -> Tree:
    """Return the keys of `endpoint`. `stated` has those of the description, and `ignored` its key `ignore`."""
    found = _find_provided(inventory, facts, stated)
    if single := _find_single(inventory, facts):
        if found:
            facts.assumptions.append(f"clients use the node at {single['kind'].source}, and bypass {found['kind'].source}")
        found = single
    if stated is not None:
        return overlay(facts, found, stated)
    for name, source in facts.proxy_pods.items():
        if not (facts.routers if name == "keepalived" else facts.balancers):
            facts.add_gap(ENDPOINT, f"the configuration of {name} at {source} (add its file, or write `endpoint`)")
    if found:
        _compare_addresses(inventory, facts, is_single=single is not None)
        return found
    # A provider of Cluster API creates its balancer also for one server.
    if len(inventory.list_running(API_SERVER)) == 1 and all(host != PROVIDED for host, _ in facts.api_addresses):
        return {"kind": Value("single", ASSUMED)}
    for host, source in facts.api_addresses[:1]:
        label = f"the endpoint {host}" if is_name(host) else "the endpoint"
        advice = "add the file of HAProxy, keepalived or kube-vip, or write `endpoint`"
        if host == PROVIDED:
            advice = "write `endpoint`, with the health check of the provider's balancer"
        facts.add_gap(ENDPOINT, f"{label} at {source}, which no file resolves to API servers ({advice})")
    # A description has defaults, but a real cluster has some endpoint that its files do not show.
    if not facts.api_addresses and (facts.running or facts.counts or facts.configured or facts.members):
        # The provider of a managed cluster, whose dump lacks the control plane, always has a balancer.
        is_managed = facts.running and not any(API_SERVER in machine.runs for machine in facts.running.values())
        # Stored descriptions ignore this gap under the name of the timers.
        name = ENDPOINT_TIMERS if is_managed or ENDPOINT_TIMERS in ignored else ENDPOINT
        facts.add_gap(name, "the endpoint, which the input does not describe (write `endpoint`)")
    return {"kind": Value("balancer", ASSUMED)}


def overlay(facts: Facts, found: Tree | None, stated: Tree) -> Tree:
    """Add the keys of the description to those of a file. Another kind replaces them, unless it only names what was found."""
    if not found:
        return stated
    kind, source = found["kind"]
    wanted = stated["kind"].content if "kind" in stated else kind
    is_named = wanted == kind or (wanted == "vip" and kind in ("lease", "etcd-session", "balancer") and "check" not in stated)
    if not is_named or ("check" in stated and "election" in found):
        if not source.default_of:
            facts.add_gap(ENDPOINT_TIMERS, f"the endpoint at {source}, which the description replaces with another kind")
        return stated
    merged = found | stated | {"kind": found["kind"]}
    for key, inner in stated.items():
        if isinstance(inner, dict) and key in found:
            merged[key] = found[key] | inner
    return merged


def _list_virtual(facts: Facts) -> list[str]:
    return [address for provider in (*facts.elected, *facts.routers) for address in provider.addresses]


def _find_single(inventory: Inventory, facts: Facts) -> Tree | None:
    """Return the endpoint if clients are given the address of one API server."""
    servers = inventory.list_running(API_SERVER)
    for host, source in facts.api_addresses:
        if host in _list_virtual(facts):  # The Node that holds it may list it as its own.
            continue
        if not host and (facts.elected or facts.routers or facts.balancers):
            continue
        machine = inventory.find(host) if host else servers[0]
        is_balanced = any(balancer.can_share_machine for balancer in facts.balancers)
        if machine and machine in servers and not is_balanced:
            return {"kind": Value("single", source), "backends": Value([machine.name], source)}
    return None


def _compare_addresses(inventory: Inventory, facts: Facts, *, is_single: bool) -> None:
    virtual = _list_virtual(facts)
    for host, source in facts.api_addresses:
        machine = inventory.find(host)
        if not is_name(host) or host in virtual or (machine and (is_single or not virtual)):
            continue
        if machine:
            facts.add_gap(ENDPOINT, f"the endpoint {host} at {source}, which is one machine and not the virtual address")
        elif virtual and all(map(is_ip, (host, *virtual))):
            facts.add_gap(ENDPOINT, f"the endpoint {host} at {source}, which is not the virtual address {virtual[0]}")
        else:
            facts.assumptions.append(f"{host} at {source} is the address of that endpoint")


def _choose(facts: Facts, providers: Sequence[Provider], *, is_virtual: bool) -> Provider | None:
    """Return the first of the copies that several machines have. They must agree."""

    def summarize(provider: Provider) -> object:
        backends = {address for backend in provider.backends for address in backend.addresses}
        return (
            strip_sources(provider.keys),
            backends,
            provider.lease,
            {*filter(is_name, provider.addresses)} if is_virtual else None,
        )

    wanted = {address.text for address in facts.api_addresses}
    summaries = [*map(summarize, providers)]
    for provider, summary in zip(providers, summaries, strict=True):
        if summary != summaries[0]:
            facts.add_gap("endpoints", f"different settings for the endpoint, at {providers[0].source} and {provider.source}")
    return min(providers, key=lambda provider: wanted.isdisjoint(provider.addresses), default=None)


def _find_provided(inventory: Inventory, facts: Facts, stated: Tree | None) -> Tree | None:
    balancer = _choose(facts, facts.balancers, is_virtual=False)
    router = _choose(facts, facts.routers, is_virtual=True)
    if elected := _choose(facts, facts.elected, is_virtual=True):
        if other := balancer or router:
            facts.add_gap("endpoints", f"how the endpoints at {elected.source} and {other.source} work together (give one)")
        hosts = dict.fromkeys(host for provider in facts.elected for host in provider.hosts)
        holders = [Machine(host, elected.source) for host in hosts]
        return elected.keys | _resolve_servers(inventory, facts, "machines", holders)
    if balancer:
        keys = balancer.keys | _resolve_servers(inventory, facts, "backends", balancer.backends)
    elif router is None:
        return None
    elif "balancer" in (router.keys["kind"].content, strip_sources(stated or {}).get("kind")):
        keys = {"kind": Value("balancer", router.source)}
        if stated is None:
            facts.add_gap(ENDPOINT, f"the balancer behind keepalived at {router.source} (add haproxy.cfg, or write `endpoint`)")
    else:
        holders = [Machine("", router.source, addresses=[host]) for host in dict.fromkeys(router.hosts)]
        return router.keys | _resolve_servers(inventory, facts, "backends", holders)
    if router:
        keys |= {"kind": Value("balancer", keys["kind"].source), "vrrp": router.keys["vrrp"]}
    is_placed = stated and stated.keys() & {"machines", "zone"}
    if (
        keys["kind"].content == "balancer"
        and not is_placed
        and (machines := _place_balancers(inventory, facts, balancer, router))
    ):
        keys["machines"] = machines
    return keys


def _resolve_servers(inventory: Inventory, facts: Facts, key: str, others: Sequence[Machine]) -> Tree:
    """Return a key that lists control-plane nodes. It is omitted, and so means all, if one of them is unknown."""
    names = []
    for other, machine in zip(others, inventory.resolve(others, API_SERVER), strict=True):
        if machine and API_SERVER in machine.runs:
            names.append(machine.name)
        else:
            label = next(filter(is_name, (*other.addresses, other.name)), "the server")
            facts.add_gap("backends", f"{label} at {other.source}, which is no known machine with an API server")
    if not names or len(names) < len(others):
        return {}
    return {key: Value([*dict.fromkeys(names)], others[0].source)}


def _place_balancers(inventory: Inventory, facts: Facts, balancer: Provider | None, router: Provider | None) -> Value | None:
    """Return the machines of a balancer, if the files tell them."""
    if router is None:
        assert balancer is not None
        machine = inventory.find(*[address.text for address in facts.api_addresses], *balancer.addresses)
        return Value([machine.name], balancer.source) if machine else None
    if with_pods := inventory.list_running(ENDPOINT):
        return Value([machine.name for machine in with_pods], router.source)
    hosts = [host for host in dict.fromkeys(router.hosts) if host != LOCALHOST]
    advice = "`machines` of `endpoint`"
    if not hosts and (balancer is None or balancer.can_share_machine):
        facts.assumptions.append(f"keepalived and its balancer run on each control-plane node ({advice})")
        return Value([machine.name for machine in inventory.list_running(API_SERVER)], ASSUMED)
    others = [Machine("", router.source, addresses=[host]) for host in hosts]
    if not hosts:
        others = [Machine("", ASSUMED)] * max(2, len(facts.routers))
        facts.assumptions.append(f"keepalived and its balancer have {len(others)} machines of their own ({advice})")
    machines = [inventory.identify(other) or inventory.add(other, "lb", set()) for other in others]
    if inventory.has_zones and not all(machine.zone for machine in machines):
        facts.add_gap(ENDPOINT, f"the zones of the machines of keepalived at {router.source} (write `machines`)")
    return Value([machine.name for machine in machines], others[0].source)
