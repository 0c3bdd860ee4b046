"""Example clusters for races in the API server: the watch cache, conditional writes, admission and address allocation.

They contain only API servers and scripted clients. Each builder returns a `Cluster` with one property, which the explorer
checks in every interleaving. Where there are two servers, the watch cache of server 1 lags: it receives each write in a
separate step. `model.py` injects the API server's bugs, so the builders ignore their argument.
"""

import json
from collections.abc import Mapping
from typing import Any

from kubeproof.conformance.systems.kubernetes.model.api import (
    FIRST_VERSION,
    MAINTENANCE,
    RESTART,
    Answers,
    Opened,
    Sent,
    View,
    make_uid,
)
from kubeproof.conformance.systems.kubernetes.model.cluster import Bugs, Cluster, ClusterProperty, Clusters
from kubeproof.conformance.systems.kubernetes.model.objects import (
    ACCOUNT,
    DEFAULT,
    collect_names,
    create_object,
    create_pod,
    expect_object,
)
from kubeproof.conformance.systems.kubernetes.model.users import WRITES_MAX, User, list_status_codes, send
from kubeproof.conformance.systems.kubernetes.objects.fields import finalizers, is_deleted, uid
from kubeproof.impl.client.requests import CONFIG_MAPS, LEASES, NAMESPACES, PODS, RESOURCE_QUOTAS, SECRETS, SERVICES

MAPS = CONFIG_MAPS.path(DEFAULT)
FINALIZED = {"finalizers": ["example.com/cleanup"]}
ANY_VERSION = "resourceVersion=0"


def get_version(response: Any) -> int:
    """Return the resourceVersion of a response: an object, a list or a watch."""
    return response.version if isinstance(response, Opened) else int(response.body["metadata"]["resourceVersion"])


def watch_after(path: str, number: int, server: int = 0) -> Any:
    """Return a request that starts a watch at the version of the response with the index `number`."""
    options = "watch=1&allowWatchBookmarks=true&resourceVersion"
    return lambda responses: send("GET", f"{path}?{options}={get_version(responses[number])}", server=server)


# ---- the watch cache


def build_idle_watch(_bugs: Bugs) -> Cluster:
    """A client watches a kind that stays unchanged while others change. Then the API server restarts."""
    path = SECRETS.path(DEFAULT)
    requests = (send("GET", path), create_object(CONFIG_MAPS, "a"), watch_after(path, 0), RESTART, watch_after(path, 2))

    def is_resumed(_view: View, states: Mapping[str, Any]) -> bool:
        responses: Answers = states["user"]
        return len(responses) < len(requests) or not _has_error(responses[-1])

    promise = ClusterProperty(
        "watch_goes_on", "A watch resumes after a restart of its API server, however seldom its kind changes.", is_resumed
    )
    return Cluster(promise, {"user": User(requests)})


def build_short_history(_bugs: Bugs) -> Cluster:
    """A client resumes a watch from a version that may have dropped out of the watch cache."""

    def is_complete(_view: View, states: Mapping[str, Any]) -> bool:
        responses: Answers = states["reader"]
        if len(responses) < 2 or _has_error(responses[1]):
            return True
        opened: Any = responses[1]
        return len(opened.first) == get_version(opened) - get_version(responses[0])

    promise = ClusterProperty(
        "nothing_missed", "A watch delivers every change after its version, or ends with an error.", is_complete
    )
    writer = User(tuple([create_object(CONFIG_MAPS, name) for name in "abc"]))
    return Cluster(promise, {"writer": writer, "reader": User((send("GET", MAPS), watch_after(MAPS, 0)))}, history=2)


def build_repeated_changes(_bugs: Bugs) -> Cluster:
    """An API server's watch on the store is faulty, and delivers a change twice."""

    def are_lists_snapshots(view: View, states: Mapping[str, Any]) -> bool:
        return all(
            collect_names(response.body["items"]) == collect_names(view.at(get_version(response), "configmaps"))
            for response in states["reader"]
        )

    sentence = "A list contains the objects that existed at its version."
    reader = User((send("GET", f"{MAPS}?{ANY_VERSION}", server=1),))
    writer = User((create_object(CONFIG_MAPS, "a"), send("DELETE", f"{MAPS}/a")))
    promise = ClusterProperty("lists_are_right", sentence, are_lists_snapshots)
    return Cluster(promise, {"writer": writer, "reader": reader}, budgets={"repeated": 1}, lagging=1)


def build_read_your_writes(_bugs: Bugs) -> Cluster:
    """A client writes through one API server, and lists through another."""

    def is_there(_view: View, states: Mapping[str, Any]) -> bool:
        return len(states["user"]) < 2 or "a" in collect_names(states["user"][1].body["items"])

    promise = ClusterProperty("lists_are_newest", "A consistent list has everything that was written before.", is_there)
    return Cluster(promise, {"user": User((create_object(CONFIG_MAPS, "a"), send("GET", MAPS, server=1)))}, lagging=1)


# ---- writes


def build_two_holders(_bugs: Bugs) -> Cluster:
    """Two candidates write their names into a Lease without the version that they have read."""
    path = LEASES.path(DEFAULT, "l")

    def has_at_most_one_winner(_view: View, states: Mapping[str, Any]) -> bool:
        return list_status_codes(states["a"]) + list_status_codes(states["b"]) != [200, 200]

    users = {name: User((send("PUT", path, {"metadata": {"name": "l"}, "spec": {"holderIdentity": name}}),)) for name in "ab"}
    promise = ClusterProperty(
        "no_lost_update", "No update of a Lease replaces one that its sender has not read.", has_at_most_one_winner
    )
    return Cluster(promise, users, (create_object(LEASES, "l"),))


def build_created_again(_bugs: Bugs) -> Cluster:
    """One client deletes an object by its UID, while another deletes and recreates it."""
    deletion = send("DELETE", f"{MAPS}/a", {"preconditions": {"uid": make_uid(1)}})
    kept = expect_object("configmaps", "a", "other", requests=2)
    other = User((send("DELETE", f"{MAPS}/a"), create_object(CONFIG_MAPS, "a")))
    promise = ClusterProperty(
        "deletes_what_was_meant", "A deletion with a uid leaves an object alone that was created later.", kept
    )
    return Cluster(promise, {"user": User((deletion,)), "other": other}, (create_object(CONFIG_MAPS, "a"),))


def build_last_finalizer(_bugs: Bugs) -> Cluster:
    """While a patch with a UID removes the last finalizer, another client does the same and creates the next object."""
    creation = create_object(CONFIG_MAPS, "a", metadata=FINALIZED)
    release = send("PATCH", f"{MAPS}/a", {"metadata": {"uid": make_uid(1), "finalizers": None}})
    sentence = "The removal of an object's last finalizer leaves an object alone that was created later."
    promise = ClusterProperty("removal_is_requested", sentence, _are_finalizers_kept)
    user = User((release._replace(meanwhile=(release, creation)),))
    return Cluster(promise, {"user": user}, (creation, send("DELETE", f"{MAPS}/a")))


def build_new_finalizer(_bugs: Bugs) -> Cluster:
    """While one client deletes an object, another adds a finalizer to it."""
    addition = send("PATCH", f"{MAPS}/a", {"metadata": FINALIZED})
    sentence = "An object is not removed while it has a finalizer."
    promise = ClusterProperty("finalizers_delay_removal", sentence, _are_finalizers_kept)
    user = User((send("DELETE", f"{MAPS}/a")._replace(meanwhile=(addition,)),))
    return Cluster(promise, {"user": user}, (create_object(CONFIG_MAPS, "a"),))


def build_overtaken_removal(_bugs: Bugs) -> Cluster:
    """The last finalizers of two objects are removed. Meanwhile, another client changes the data of the second."""
    first, second = [send("PATCH", f"{MAPS}/{name}", {"metadata": {"finalizers": None}}) for name in "ab"]
    user = User((first, second._replace(meanwhile=(send("PATCH", f"{MAPS}/b", {"data": {"late": "1"}}),))))

    def are_removed(view: View, states: Mapping[str, Any]) -> bool:
        return len(states["user"]) < 2 or not view.all(f"configmaps/{DEFAULT}")

    promise = ClusterProperty("last_finalizer_removes", "A deleted object goes with its last finalizer.", are_removed)
    creations = [create_object(CONFIG_MAPS, name, metadata=FINALIZED) for name in "ab"]
    return Cluster(promise, {"user": user}, (*creations, *[send("DELETE", f"{MAPS}/{name}") for name in "ab"]))


def build_deletion_policies(_bugs: Bugs) -> Cluster:
    """Objects with different finalizers are deleted with different policies, while another client writes without versions."""
    names = {"own": FINALIZED["finalizers"], "orphan": ["orphan"], "foreground": ["foregroundDeletion"]}
    creations = [create_object(CONFIG_MAPS, name, metadata={"finalizers": listed}) for name, listed in names.items()]
    deletions = (
        send("DELETE", f"{MAPS}/own", {"propagationPolicy": "Background"}),
        send("DELETE", f"{MAPS}/orphan"),
        send("DELETE", f"{MAPS}/orphan", {"propagationPolicy": "Background"}),
        send("DELETE", f"{MAPS}/foreground?orphanDependents=false"),
    )
    writes = (
        send("PUT", f"{MAPS}/own", {"metadata": {"name": "own", **FINALIZED}, "data": {"a": "1"}}),
        send("PATCH", LEASES.path(DEFAULT, "l"), {"spec": {"holderIdentity": "a"}}),
        send("GET", f"{MAPS}/orphan"),
    )

    def is_own_left(view: View, states: Mapping[str, Any]) -> bool:
        return len(states["user"]) < len(deletions) or [*collect_names(view.all(f"configmaps/{DEFAULT}"))] == ["own"]

    sentence = "A deletion in the background drops the finalizers of the garbage collector, and no others."
    users = {"user": User(deletions), "other": User(writes)}
    return Cluster(ClusterProperty("own_finalizer_stays", sentence, is_own_left), users, (*creations, create_object(LEASES, "l")))


def _are_finalizers_kept(view: View, _states: object) -> bool:
    """Whether each ConfigMap that has had a finalizer, and no deletionTimestamp, still exists."""
    versions = [value for writes in range(WRITES_MAX) for value in view.at(FIRST_VERSION + writes, "configmaps")]
    protected = {uid(value) for value in versions if finalizers(value) and not is_deleted(value)}
    return protected <= {uid(value) for value in view.all("configmaps")}


def build_two_bindings(_bugs: Bugs) -> Cluster:
    """Two schedulers bind the same pod."""

    def is_bound_at_most_once(_view: View, states: Mapping[str, Any]) -> bool:
        return list_status_codes(states["a"]) + list_status_codes(states["b"]) != [201, 201]

    path = f"{PODS.path(DEFAULT, 'p')}/binding"
    users = {name: User((send("POST", path, {"metadata": {"name": "p"}, "target": {"name": name}}),)) for name in "ab"}
    promise = ClusterProperty("bound_once", "A pod gets a node once.", is_bound_at_most_once)
    return Cluster(promise, users, (ACCOUNT, create_pod("p")))


# ---- admission


def _create_quota(hard: str) -> tuple[Sent, ...]:
    status = {"status": {"hard": {"configmaps": hard}, "used": {"configmaps": "0"}}}
    quota = create_object(RESOURCE_QUOTAS, "q", spec={"hard": {"configmaps": hard}})
    return quota, send("PATCH", f"{RESOURCE_QUOTAS.path(DEFAULT, 'q')}/status", status)


def build_quota(_bugs: Bugs) -> Cluster:
    """Two clients create objects through two API servers, and the quota allows one."""

    def is_kept(view: View, _states: object) -> bool:
        return len(view.all(f"configmaps/{DEFAULT}")) <= 1

    users = {str(server): User((create_object(CONFIG_MAPS, f"m{server}", server=server),)) for server in (0, 1)}
    return Cluster(
        ClusterProperty("quota_is_kept", "There are never more objects than a quota allows.", is_kept),
        users,
        _create_quota("1"),
        lagging=1,
    )


def build_failed_creation(_bugs: Bugs) -> Cluster:
    """An object is created twice, which fails the second time."""

    def is_right(view: View, _states: object) -> bool:
        (found,) = view.all("resourcequotas")
        return int(found["status"]["used"]["configmaps"]) == len(view.all(f"configmaps/{DEFAULT}"))

    promise = ClusterProperty("usage_is_right", "The usage of a quota counts what there is.", is_right)
    return Cluster(
        promise, {"user": User((create_object(CONFIG_MAPS, "a"), create_object(CONFIG_MAPS, "a")))}, _create_quota("5")
    )


def build_deleted_namespace(_bugs: Bugs) -> Cluster:
    """A namespace is deleted through one API server, while another one creates objects in it."""

    def list_after_deletion(responses: Answers) -> Sent:
        """Return a read that succeeds only if server 1 has observed the deletion."""
        version = f"resourceVersion={get_version(responses[1])}&resourceVersionMatch=NotOlderThan"
        return send("GET", f"{NAMESPACES.everywhere}?{version}", server=1)

    def is_rejected(_view: View, states: Mapping[str, Any]) -> bool:
        responses = list_status_codes(states["user"])
        return len(responses) < 4 or responses[2] != 200 or responses[3] == 403

    creations = [create_object(CONFIG_MAPS, name, "n", server=1) for name in "ab"]
    user = User((creations[0], send("DELETE", NAMESPACES.path("", "n")), list_after_deletion, creations[1]))
    sentence = "Nothing is created in a namespace by an API server that has observed its deletion."
    return Cluster(
        ClusterProperty("no_orphans", sentence, is_rejected), {"user": user}, (create_object(NAMESPACES, "n", ""),), lagging=1
    )


def build_new_namespace(_bugs: Bugs) -> Cluster:
    """A namespace is created through one API server, and used through another."""

    def is_accepted(_view: View, states: Mapping[str, Any]) -> bool:
        return list_status_codes(states["user"])[1:] in ([], [201])

    user = User((create_object(NAMESPACES, "n", ""), create_object(CONFIG_MAPS, "a", "n", server=1)))
    promise = ClusterProperty("namespace_is_usable", "A namespace can be used as soon as it is created.", is_accepted)
    return Cluster(promise, {"user": user}, lagging=1)


# ---- addresses


def build_service_addresses(_bugs: Bugs) -> Cluster:
    """While a Service is being created, the repair loop runs, and a second Service requests the same cluster IP."""
    spec = {"clusterIP": "10.96.0.9", "ports": [{"port": 80}]}

    def are_different(view: View, _states: object) -> bool:
        addresses = [service["spec"].get("clusterIP") for service in view.all("services")]
        return len(addresses) == len({*addresses})

    others = Sent(MAINTENANCE, "repair"), create_object(SERVICES, "b", spec=spec)
    user = User((create_object(SERVICES, "a", spec=spec)._replace(meanwhile=others),))
    return Cluster(ClusterProperty("own_address", "No two services have the same address.", are_different), {"user": user})


def build_ended_server(_bugs: Bugs) -> Cluster:
    """Two API servers register in the Endpoints `kubernetes`, and one of them exits."""

    def is_deregistered(view: View, states: Mapping[str, Any]) -> bool:
        if len(states["servers"]) < 3:
            return True
        (found,) = [endpoints for endpoints in view.all("endpoints") if endpoints["metadata"]["name"] == "kubernetes"]
        return json.dumps(found["subsets"]).count('"ip"') == 1

    first, second = (Sent(MAINTENANCE, f"register {address}") for address in ("192.0.2.1", "192.0.2.2"))
    servers = User((first, second, first._replace(now=first.now + 20)))
    return Cluster(
        ClusterProperty("living_servers", "Endpoints are those of API servers that run.", is_deregistered), {"servers": servers}
    )


def _has_error(response: Any) -> bool:
    return any(event.type == "ERROR" for event in response.first)


CLUSTERS: Clusters = {
    "idle-watch": build_idle_watch,
    "short-history": build_short_history,
    "repeated-changes": build_repeated_changes,
    "read-your-writes": build_read_your_writes,
    "two-holders": build_two_holders,
    "created-again": build_created_again,
    "last-finalizer": build_last_finalizer,
    "new-finalizer": build_new_finalizer,
    "overtaken-removal": build_overtaken_removal,
    "deletion-policies": build_deletion_policies,
    "two-bindings": build_two_bindings,
    "quota": build_quota,
    "failed-creation": build_failed_creation,
    "deleted-namespace": build_deleted_namespace,
    "new-namespace": build_new_namespace,
    "service-addresses": build_service_addresses,
    "ended-server": build_ended_server,
}
