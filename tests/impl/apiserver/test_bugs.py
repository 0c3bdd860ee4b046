"""Each documented bug of API servers breaks a promise, which holds without it."""

from collections.abc import Callable
from typing import Any

import pytest

from kubeproof.impl.apiserver.admission.service_addresses import repair
from kubeproof.impl.apiserver.bugs import KNOWN_BUGS
from kubeproof.impl.apiserver.server_endpoints import register
from tests.impl.apiserver.client import in_default, names
from tests.impl.apiserver.servers import Servers

MAPS, SECRETS, QUOTA, SERVICES = (in_default(each) for each in ("configmaps", "secrets", "resourcequotas", "services"))
FINALIZED = {"metadata": {"name": "a", "finalizers": ["example.com/cleanup"]}}
NAMESPACES = "/api/v1/namespaces"
LEASES = "/apis/coordination.k8s.io/v1/namespaces/default/leases"


def named(name: str, **fields: Any) -> dict[str, Any]:
    return {"metadata": {"name": name}} | fields


def version_of(answer: tuple[int, Any]) -> str:
    version: str = answer[1]["metadata"]["resourceVersion"]
    return version


def watched(servers: Servers, path: str, version: str) -> list[str]:
    """The types of the first events of a watch."""
    watch = servers.send(0, "GET", f"{path}?watch=1&allowWatchBookmarks=true&resourceVersion={version}")[1]
    return [event.type for event in watch.take("")]


# ---- the watch cache


def a_watch_of_an_idle_kind_can_be_resumed(servers: Servers) -> bool:
    watch = servers.send(0, "GET", f"{SECRETS}?watch=1&allowWatchBookmarks=true")[1]
    servers.send(0, "POST", MAPS, named("a"))
    servers.catch_up(0)
    bookmark = watch.bookmark("").object["metadata"]["resourceVersion"]
    servers.restart(0)
    return watched(servers, SECRETS, bookmark) == []


def a_watch_misses_nothing_or_ends(servers: Servers) -> bool:
    version = version_of(servers.send(0, "GET", MAPS))
    for name in ("a", "b", "c"):
        servers.send(0, "POST", MAPS, named(name))
    servers.catch_up(0)
    return watched(servers, MAPS, version) in (["ADDED"] * 3, ["ERROR"])


def a_server_does_not_go_back(servers: Servers) -> bool:
    version = version_of(servers.send(0, "POST", MAPS, named("a")))
    servers.send(0, "DELETE", f"{MAPS}/a")
    servers.catch_up(0)
    servers.catch_up(0, int(version))
    return names(servers.send(0, "GET", f"{MAPS}?resourceVersion=0")[1]) == []


def a_list_shows_what_was_written_before(servers: Servers) -> bool:
    servers.send(0, "POST", MAPS, named("a"))
    return names(servers.send(1, "GET", MAPS)[1]) == ["a"]


# ---- writes


def two_holders_of_a_lease_notice_each_other(servers: Servers) -> bool:
    servers.send(0, "POST", LEASES, named("l"))
    codes = [servers.send(0, "PUT", f"{LEASES}/l", named("l", spec={"holderIdentity": each}))[0] for each in ("a", "b")]
    return codes != [200, 200]


def a_deletion_hits_the_object_that_was_meant(servers: Servers) -> bool:
    uid = servers.send(0, "POST", MAPS, named("a"))[1]["metadata"]["uid"]
    servers.send(0, "DELETE", f"{MAPS}/a")
    servers.send(0, "POST", MAPS, named("a"))
    servers.send(0, "DELETE", f"{MAPS}/a", {"preconditions": {"uid": uid}})
    return servers.send(0, "GET", f"{MAPS}/a")[0] == 200


def the_last_finalizer_removes_only_its_object(servers: Servers, method: str = "PATCH") -> bool:
    servers.send(0, "POST", MAPS, FINALIZED)
    released = {"metadata": servers.send(0, "DELETE", f"{MAPS}/a")[1]["metadata"] | {"finalizers": []}}
    servers.before_next_write = [("PATCH", f"{MAPS}/a", released), ("POST", MAPS, FINALIZED)]
    servers.send(0, method, f"{MAPS}/a", released)
    return servers.send(0, "GET", f"{MAPS}/a")[0] == 200


def a_new_finalizer_keeps_its_object(servers: Servers, precondition: str = "uid") -> bool:
    metadata = servers.send(0, "POST", MAPS, named("a"))[1]["metadata"]
    servers.before_next_write = [("PATCH", f"{MAPS}/a", FINALIZED)]
    servers.send(0, "DELETE", f"{MAPS}/a", {"preconditions": {precondition: metadata[precondition]}})
    return servers.send(0, "GET", f"{MAPS}/a")[0] == 200


def a_pod_gets_a_node_once(servers: Servers) -> bool:
    """Each of the last two requests is that of another scheduler."""
    servers.send(0, "POST", in_default("serviceaccounts"), named("default"))
    servers.catch_up(0)
    servers.send(0, "POST", in_default("pods"), named("p", spec={"containers": [{"name": "c", "image": "i"}]}))
    bindings = [named("p", target={"name": node}) for node in ("a", "b")]
    return [servers.send(0, "POST", f"{in_default('pods')}/p/binding", each)[0] for each in bindings] == [201, 409]


# ---- admission


def enforce_one(servers: Servers) -> None:
    """Let a quota allow one ConfigMap."""
    servers.send(0, "POST", QUOTA, named("q", spec={"hard": {"configmaps": "1"}}))
    servers.send(0, "PATCH", f"{QUOTA}/q/status", {"status": {"hard": {"configmaps": "1"}, "used": {"configmaps": "0"}}})
    servers.catch_up(0)
    servers.catch_up(1)


def two_servers_keep_a_quota(servers: Servers) -> bool:
    enforce_one(servers)
    return [servers.send(number, "POST", MAPS, named(f"m{number}"))[0] for number in (0, 1)] == [201, 403]


def a_quota_counts_what_there_is(servers: Servers) -> bool:
    servers.send(0, "POST", MAPS, named("a"))
    enforce_one(servers)
    servers.send(0, "POST", MAPS, named("a"))
    return bool(servers.send(0, "GET", f"{QUOTA}/q")[1]["status"]["used"] == {"configmaps": "0"})


def nothing_is_created_in_a_namespace_that_ends(servers: Servers) -> bool:
    servers.send(0, "POST", NAMESPACES, named("n"))
    servers.catch_up(1)
    assert servers.send(1, "POST", f"{NAMESPACES}/n/configmaps", named("a"))[0] == 201
    servers.send(0, "DELETE", f"{NAMESPACES}/n")
    servers.catch_up(1)
    return servers.send(1, "POST", f"{NAMESPACES}/n/configmaps", named("b"))[0] == 403


def a_new_namespace_can_be_used_at_once(servers: Servers) -> bool:
    servers.send(0, "POST", NAMESPACES, named("n"))
    return servers.send(1, "POST", f"{NAMESPACES}/n/configmaps", named("a"))[0] == 201


# ---- addresses


def an_address_belongs_to_one_service(servers: Servers) -> bool:
    spec = {"clusterIP": "10.96.0.9", "ports": [{"port": 80}]}
    creation = servers.begin(0, SERVICES, named("a", spec=spec), "/clusterips")
    next(creation)
    servers.run(repair(servers.context()))
    other = servers.send(1, "POST", SERVICES, named("b", spec=spec))[0]
    next(creation, None)
    return (servers.send(0, "GET", f"{SERVICES}/a")[0], other) == (200, 422)


def endpoints_are_those_of_living_servers(servers: Servers) -> bool:
    for address in ("192.0.2.1", "192.0.2.2"):
        servers.run(register(address, servers.context()))
    servers.second = 20
    servers.run(register("192.0.2.1", servers.context()))
    subsets = servers.send(0, "GET", f"{in_default('endpoints')}/kubernetes")[1]["subsets"]
    return [each["ip"] for subset in subsets for each in subset["addresses"]] == ["192.0.2.1"]


PROMISES: dict[str, Callable[[Servers], bool]] = {
    "progress_only_by_own_changes": a_watch_of_an_idle_kind_can_be_resumed,
    "forgotten_changes_not_noted": a_watch_misses_nothing_or_ends,
    "old_changes_taken_again": a_server_does_not_go_back,
    "any_progress_counts_as_newest": a_list_shows_what_was_written_before,
    "version_never_required": two_holders_of_a_lease_notice_each_other,
    "uid_of_deletion_ignored": a_deletion_hits_the_object_that_was_meant,
    "last_finalizer_removes_successor": the_last_finalizer_removes_only_its_object,
    "deletion_ignores_new_finalizer": a_new_finalizer_keeps_its_object,
    "bound_pods_bound_again": a_pod_gets_a_node_once,
    "quota_usage_overwritten": two_servers_keep_a_quota,
    "failed_creations_stay_counted": a_quota_counts_what_there_is,
    "deleted_namespace_remembered": nothing_is_created_in_a_namespace_that_ends,
    "unseen_namespace_missing": a_new_namespace_can_be_used_at_once,
    "pending_reservations_freed": an_address_belongs_to_one_service,
    "ended_servers_keep_their_address": endpoints_are_those_of_living_servers,
}


@pytest.mark.parametrize("bug", KNOWN_BUGS)
def test_each_bug_breaks_a_promise(bug: str) -> None:
    assert PROMISES[bug](Servers())
    assert not PROMISES[bug](Servers(bug))


def test_clients_can_avoid_the_races_of_finalizers() -> None:
    assert the_last_finalizer_removes_only_its_object(Servers("last_finalizer_removes_successor"), "PUT")
    assert a_new_finalizer_keeps_its_object(Servers("deletion_ignores_new_finalizer"), "resourceVersion")


def test_another_server_may_accept_objects_until_it_has_seen_the_deletion() -> None:
    servers = Servers()
    servers.send(0, "POST", NAMESPACES, named("n"))
    for number in (0, 1):
        servers.catch_up(number)
    servers.send(0, "DELETE", f"{NAMESPACES}/n")
    path = f"{NAMESPACES}/n/configmaps"
    assert [servers.send(number, "POST", path, named(f"m{number}"))[0] for number in (0, 1)] == [403, 201]
    servers.catch_up(1)
    assert servers.send(1, "POST", path, named("later"))[0] == 403
