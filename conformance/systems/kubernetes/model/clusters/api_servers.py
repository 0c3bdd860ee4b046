"""Example clusters for races in the API server: the watch cache, conditional writes, admission and address allocation.

They contain only API servers and scripted clients. Each builder returns a `Cluster` with one property, which the explorer
checks in every interleaving. Where there are two servers, the watch cache of server 1 lags: it receives each write in a
separate step. `model.py` injects the API server's bugs, so the builders ignore their argument.
"""

from __future__ import annotations

import json
from collections.abc import Mapping
from typing import Any

from kubeproof.conformance.systems.kubernetes.model.api import MAINTENANCE, RESTART, Answers, Opened, Sent, View, uid
from kubeproof.conformance.systems.kubernetes.model.cluster import Bugs, Cluster, Clusters, Promise
from kubeproof.conformance.systems.kubernetes.model.objects import ACCOUNT, DEFAULT, keeps, names, new, new_pod
from kubeproof.conformance.systems.kubernetes.model.users import User, codes, send
from kubeproof.impl.client.requests import CONFIG_MAPS, LEASES, NAMESPACES, PODS, RESOURCE_QUOTAS, SECRETS, SERVICES

MAPS = CONFIG_MAPS.path(DEFAULT)
ANY_VERSION = "resourceVersion=0"


def version_of(response: Any) -> int:
    """Return the resourceVersion of a response: an object, a list or a watch."""
    return response.version if isinstance(response, Opened) else int(response.body["metadata"]["resourceVersion"])


def watch_after(path: str, number: int, server: int = 0) -> Any:
    """Return a request that starts a watch at the version of the response with the index `number`."""
    options = "watch=1&allowWatchBookmarks=true&resourceVersion"
    return lambda responses: send("GET", f"{path}?{options}={version_of(responses[number])}", server=server)


# ---- the watch cache


def idle_watch(_bugs: Bugs) -> Cluster:
    """A client watches a kind that stays unchanged while others change. Then the API server restarts."""
    path = SECRETS.path(DEFAULT)
    requests = (send("GET", path), new(CONFIG_MAPS, "a"), watch_after(path, 0), RESTART, watch_after(path, 2))

    def goes_on(_view: View, states: Mapping[str, Any]) -> bool:
        responses: Answers = states["user"]
        return len(responses) < len(requests) or not _has_error(responses[-1])

    promise = Promise(
        "watch_goes_on", "A watch resumes after a restart of its API server, however seldom its kind changes.", goes_on
    )
    return Cluster(promise, {"user": User(requests)})


def short_history(_bugs: Bugs) -> Cluster:
    """A client resumes a watch from a version that may have dropped out of the watch cache."""

    def is_complete(_view: View, states: Mapping[str, Any]) -> bool:
        responses: Answers = states["reader"]
        if len(responses) < 2 or _has_error(responses[1]):
            return True
        opened: Any = responses[1]
        return len(opened.first) == version_of(opened) - version_of(responses[0])

    promise = Promise("nothing_missed", "A watch delivers every change after its version, or ends with an error.", is_complete)
    writer = User(tuple([new(CONFIG_MAPS, name) for name in "abc"]))
    return Cluster(promise, {"writer": writer, "reader": User((send("GET", MAPS), watch_after(MAPS, 0)))}, history=2)


def repeated_changes(_bugs: Bugs) -> Cluster:
    """An API server's watch on the store is faulty, and delivers a change twice."""

    def shows_the_past(view: View, states: Mapping[str, Any]) -> bool:
        return all(
            names(response.body["items"]) == names(view.at(version_of(response), "configmaps")) for response in states["reader"]
        )

    sentence = "A list contains the objects that existed at its version."
    reader = User((send("GET", f"{MAPS}?{ANY_VERSION}", server=1),))
    writer = User((new(CONFIG_MAPS, "a"), send("DELETE", f"{MAPS}/a")))
    promise = Promise("lists_are_right", sentence, shows_the_past)
    return Cluster(promise, {"writer": writer, "reader": reader}, budgets={"repeated": 1}, lagging=1)


def read_your_writes(_bugs: Bugs) -> Cluster:
    """A client writes through one API server, and lists through another."""

    def is_there(_view: View, states: Mapping[str, Any]) -> bool:
        return len(states["user"]) < 2 or "a" in names(states["user"][1].body["items"])

    promise = Promise("lists_are_newest", "A consistent list has everything that was written before.", is_there)
    return Cluster(promise, {"user": User((new(CONFIG_MAPS, "a"), send("GET", MAPS, server=1)))}, lagging=1)


# ---- writes


def two_holders(_bugs: Bugs) -> Cluster:
    """Two candidates write their names into a Lease without the version that they have read."""
    path = LEASES.path(DEFAULT, "l")

    def one_holds(_view: View, states: Mapping[str, Any]) -> bool:
        return codes(states["a"]) + codes(states["b"]) != [200, 200]

    users = {name: User((send("PUT", path, {"metadata": {"name": "l"}, "spec": {"holderIdentity": name}}),)) for name in "ab"}
    promise = Promise("no_lost_update", "No update of a Lease replaces one that its sender has not read.", one_holds)
    return Cluster(promise, users, (new(LEASES, "l"),))


def created_again(_bugs: Bugs) -> Cluster:
    """One client deletes an object by its UID, while another deletes and recreates it."""
    deletion = send("DELETE", f"{MAPS}/a", {"preconditions": {"uid": uid(1)}})
    kept = keeps("configmaps", "a", "other", requests=2)
    other = User((send("DELETE", f"{MAPS}/a"), new(CONFIG_MAPS, "a")))
    promise = Promise("deletes_what_was_meant", "A deletion with a uid leaves an object alone that was created later.", kept)
    return Cluster(promise, {"user": User((deletion,)), "other": other}, (new(CONFIG_MAPS, "a"),))


def two_bindings(_bugs: Bugs) -> Cluster:
    """Two schedulers bind the same pod."""

    def one_binds(_view: View, states: Mapping[str, Any]) -> bool:
        return codes(states["a"]) + codes(states["b"]) != [201, 201]

    path = f"{PODS.path(DEFAULT, 'p')}/binding"
    users = {name: User((send("POST", path, {"metadata": {"name": "p"}, "target": {"name": name}}),)) for name in "ab"}
    promise = Promise("bound_once", "A pod gets a node once.", one_binds)
    return Cluster(promise, users, (ACCOUNT, new_pod("p")))


# ---- admission


def _quota(hard: str) -> tuple[Sent, ...]:
    status = {"status": {"hard": {"configmaps": hard}, "used": {"configmaps": "0"}}}
    quota = new(RESOURCE_QUOTAS, "q", spec={"hard": {"configmaps": hard}})
    return quota, send("PATCH", f"{RESOURCE_QUOTAS.path(DEFAULT, 'q')}/status", status)


def quota(_bugs: Bugs) -> Cluster:
    """Two clients create objects through two API servers, and the quota allows one."""

    def is_kept(view: View, _states: object) -> bool:
        return len(view.all(f"configmaps/{DEFAULT}")) <= 1

    users = {str(server): User((new(CONFIG_MAPS, f"m{server}", server=server),)) for server in (0, 1)}
    return Cluster(
        Promise("quota_is_kept", "There are never more objects than a quota allows.", is_kept), users, _quota("1"), lagging=1
    )


def failed_creation(_bugs: Bugs) -> Cluster:
    """An object is created twice, which fails the second time."""

    def is_right(view: View, _states: object) -> bool:
        (found,) = view.all("resourcequotas")
        return int(found["status"]["used"]["configmaps"]) == len(view.all(f"configmaps/{DEFAULT}"))

    promise = Promise("usage_is_right", "The usage of a quota counts what there is.", is_right)
    return Cluster(promise, {"user": User((new(CONFIG_MAPS, "a"), new(CONFIG_MAPS, "a")))}, _quota("5"))


def deleted_namespace(_bugs: Bugs) -> Cluster:
    """A namespace is deleted through one API server, while another one creates objects in it."""

    def seen(responses: Answers) -> Sent:
        """Return a read that succeeds only if server 1 has observed the deletion."""
        version = f"resourceVersion={version_of(responses[1])}&resourceVersionMatch=NotOlderThan"
        return send("GET", f"{NAMESPACES.everywhere}?{version}", server=1)

    def is_rejected(_view: View, states: Mapping[str, Any]) -> bool:
        responses = codes(states["user"])
        return len(responses) < 4 or responses[2] != 200 or responses[3] == 403

    creations = [new(CONFIG_MAPS, name, "n", server=1) for name in "ab"]
    user = User((creations[0], send("DELETE", NAMESPACES.path("", "n")), seen, creations[1]))
    sentence = "Nothing is created in a namespace by an API server that has observed its deletion."
    return Cluster(Promise("no_orphans", sentence, is_rejected), {"user": user}, (new(NAMESPACES, "n", ""),), lagging=1)


def new_namespace(_bugs: Bugs) -> Cluster:
    """A namespace is created through one API server, and used through another."""

    def is_accepted(_view: View, states: Mapping[str, Any]) -> bool:
        return codes(states["user"])[1:] in ([], [201])

    user = User((new(NAMESPACES, "n", ""), new(CONFIG_MAPS, "a", "n", server=1)))
    promise = Promise("namespace_is_usable", "A namespace can be used as soon as it is created.", is_accepted)
    return Cluster(promise, {"user": user}, lagging=1)


# ---- addresses


def service_addresses(_bugs: Bugs) -> Cluster:
    """While a Service is being created, the repair loop runs, and a second Service requests the same cluster IP."""
    spec = {"clusterIP": "10.96.0.9", "ports": [{"port": 80}]}

    def are_different(view: View, _states: object) -> bool:
        addresses = [service["spec"].get("clusterIP") for service in view.all("services")]
        return len(addresses) == len({*addresses})

    others = Sent(MAINTENANCE, "repair"), new(SERVICES, "b", spec=spec)
    user = User((new(SERVICES, "a", spec=spec)._replace(meanwhile=others),))
    return Cluster(Promise("own_address", "No two services have the same address.", are_different), {"user": user})


def ended_server(_bugs: Bugs) -> Cluster:
    """Two API servers register in the Endpoints `kubernetes`, and one of them exits."""

    def is_gone(view: View, states: Mapping[str, Any]) -> bool:
        if len(states["servers"]) < 3:
            return True
        (found,) = [endpoints for endpoints in view.all("endpoints") if endpoints["metadata"]["name"] == "kubernetes"]
        return json.dumps(found["subsets"]).count('"ip"') == 1

    first, second = (Sent(MAINTENANCE, f"register {address}") for address in ("192.0.2.1", "192.0.2.2"))
    servers = User((first, second, first._replace(now=first.now + 20)))
    return Cluster(Promise("living_servers", "Endpoints are those of API servers that run.", is_gone), {"servers": servers})


def _has_error(response: Any) -> bool:
    return any(event.type == "ERROR" for event in response.first)


CLUSTERS: Clusters = {
    "idle-watch": idle_watch,
    "short-history": short_history,
    "repeated-changes": repeated_changes,
    "read-your-writes": read_your_writes,
    "two-holders": two_holders,
    "created-again": created_again,
    "two-bindings": two_bindings,
    "quota": quota,
    "failed-creation": failed_creation,
    "deleted-namespace": deleted_namespace,
    "new-namespace": new_namespace,
    "service-addresses": service_addresses,
    "ended-server": ended_server,
}
