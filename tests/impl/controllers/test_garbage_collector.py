"""Objects go with their owners, and owners wait for those that block them."""

from typing import Any

import pytest

from kubeproof.impl.apiserver.messages import Response
from kubeproof.impl.client.controller import Change
from kubeproof.impl.client.requests import CONFIG_MAPS, SECRETS
from kubeproof.impl.client.view import Key, View
from kubeproof.impl.controllers.bugs import NO_BUGS
from kubeproof.impl.controllers.garbage_collector import Item, garbage_collector
from kubeproof.impl.controllers.options import DEFAULT
from kubeproof.impl.controllers.resource_quota import resource_quota
from tests.impl.apiserver.client import MAPS, names
from tests.impl.controllers.world import World

GHOST = {"apiVersion": "v1", "kind": "ConfigMap", "name": "ghost", "uid": "0"}


def owned_by(*owners: Any, **more: Any) -> dict[str, Any]:
    """Metadata with references to owners."""
    return {
        "ownerReferences": [
            owner if "uid" in owner else {"apiVersion": "v1", "kind": "ConfigMap", **_named(owner), **more} for owner in owners
        ]
    }


def _named(owner: Any) -> dict[str, str]:
    return {name: owner["metadata"][name] for name in ("name", "uid")}


@pytest.mark.parametrize(
    ("policy", "blocks", "left"),
    [
        ("Background", False, []),
        ("Foreground", False, []),
        ("Foreground", True, []),
        ("Orphan", True, ["child", "grandchild"]),
    ],
)
def test_policies(policy: str, blocks: bool, left: list[str]) -> None:
    world = World(garbage_collector(NO_BUGS))
    owner = world.create("parent")
    child = world.create("child", metadata=owned_by(owner, blockOwnerDeletion=blocks))
    world.create("grandchild", metadata=owned_by(child))
    world.settle()
    assert not world.writes
    world.do("DELETE", f"{MAPS}/parent", {"propagationPolicy": policy})
    assert names(world.get(MAPS)) == left
    assert not left or not world.get(f"{MAPS}/child")["metadata"].get("ownerReferences")


def test_blocking_dependents_hold_their_owner() -> None:
    world = World(garbage_collector(NO_BUGS))
    owner = world.create("parent")
    for name, blocks in (("free", False), ("blocks", True)):
        world.create(name, metadata=owned_by(owner, blockOwnerDeletion=blocks) | {"finalizers": ["example.com/hold"]})
    world.do("DELETE", f"{MAPS}/parent", {"propagationPolicy": "Foreground"})
    assert names(world.get(MAPS)) == ["blocks", "free", "parent"]
    world.patch(f"{MAPS}/blocks", {"metadata": {"finalizers": None}})
    world.settle()
    assert names(world.get(MAPS)) == ["free"]


def test_missing_owners() -> None:
    world = World(garbage_collector(NO_BUGS))
    owner = world.create("parent")
    world.create("lost", metadata=owned_by(GHOST))
    world.create("half", metadata=owned_by(GHOST, owner))
    world.create("other-uid", metadata=owned_by(_named(owner) | {"apiVersion": "v1", "kind": "ConfigMap", "uid": "1"}))
    world.create("unknown-kind", metadata=owned_by(GHOST | {"apiVersion": "example.com/v1"}))
    world.settle()
    assert names(world.get(MAPS)) == ["half", "parent", "unknown-kind"]
    assert [each["name"] for each in world.get(f"{MAPS}/half")["metadata"]["ownerReferences"]] == ["parent"]


@pytest.mark.parametrize("restarts", [False, True])
@pytest.mark.parametrize(("uid", "left"), [("0", ["child"]), ("1", [])])
def test_a_corrected_reference_is_noticed_only_if_its_uid_is_new(uid: str, left: list[str], restarts: bool) -> None:
    world = World(garbage_collector(NO_BUGS))
    world.create("child", metadata=owned_by(GHOST | {"apiVersion": "example.com/v1"}))
    if restarts:
        world.restart()
    world.pass_time(16)
    world.patch(f"{MAPS}/child", {"metadata": owned_by(GHOST | {"uid": uid})})
    world.pass_time(60)
    assert names(world.get(MAPS)) == left


def test_circles_end() -> None:
    world = World(garbage_collector(NO_BUGS))
    first = world.create("a")
    second = world.create("b", metadata=owned_by(first, blockOwnerDeletion=True))
    world.patch(f"{MAPS}/a", {"metadata": owned_by(second, blockOwnerDeletion=True)})
    world.settle()
    world.do("DELETE", f"{MAPS}/a", {"propagationPolicy": "Foreground"})
    world.pass_time(1)
    assert not names(world.get(MAPS))


def test_cluster_wide_dependents_of_namespaced_owners_stay() -> None:
    world, roles = World(garbage_collector(NO_BUGS)), "/apis/rbac.authorization.k8s.io/v1/clusterroles"
    owner = world.create("parent")
    world.create("child", roles, metadata=owned_by(owner), rules=[])
    world.do("DELETE", f"{MAPS}/parent")
    assert world.find(f"{roles}/child")


def test_owners_that_went_while_nobody_ran() -> None:
    world = World(garbage_collector(NO_BUGS))
    world.create("child", metadata=owned_by(world.create("parent")))
    world.send("DELETE", f"{MAPS}/parent")
    world.restart()
    world.settle()
    assert not names(world.get(MAPS))


def test_owners_that_came_again_while_nobody_looked() -> None:
    view, child = View(), {"metadata": {"name": "child", **owned_by({"metadata": {"name": "parent", "uid": "1"}})}}
    view.put(CONFIG_MAPS, Key("", "child"), child)
    old, new = ({"metadata": {"name": "parent", "uid": uid}} for uid in "12")
    (keys,) = [each.keys for each in garbage_collector(NO_BUGS).watches if each.resource == CONFIG_MAPS]
    assert [*keys(view, Change(CONFIG_MAPS, old, new))] == [Item(CONFIG_MAPS, Key("", "child"))]


def test_an_object_and_its_owner_are_read_before_the_deletion() -> None:
    """garbagecollector.go, attemptToDeleteItem and isDangling."""
    world = World(garbage_collector(NO_BUGS))
    world.create("child", metadata=owned_by(world.create("parent")))
    world.do("DELETE", f"{MAPS}/parent", {"propagationPolicy": "Foreground"})
    sent = [(each.method, each.path.rpartition("/")[2]) for each in world.requests if each.path.endswith(("child", "parent"))]
    deletion = sent.index(("DELETE", "child"))
    assert sent[deletion - 2 : deletion] == [("GET", "child"), ("GET", "parent")]


@pytest.mark.parametrize(
    ("change", "deletions", "left"), [({"labels": {"a": "b"}}, 2, []), ({"ownerReferences": None}, 1, ["child"])]
)
def test_a_conflicting_deletion_is_repeated_unless_the_owners_changed(change: Any, deletions: int, left: list[str]) -> None:
    """operations.go, deleteObject."""
    world = World(garbage_collector(NO_BUGS))
    world.create("child", metadata=owned_by(GHOST))
    world.before("DELETE", lambda: world.patch(f"{MAPS}/child", {"metadata": change}))
    world.settle()
    versioned = [b"resourceVersion" in each.body for each in world.requests if each.method == "DELETE"]
    assert (versioned, names(world.get(MAPS))) == ([True, False][:deletions], left)


def test_orphaning_does_not_conflict_with_other_changes() -> None:
    """patch.go, GenerateDeleteOwnerRefStrategicMergeBytes; operations.go, removeFinalizer."""
    world = World(garbage_collector(NO_BUGS))
    world.create("child", metadata=owned_by(world.create("parent")))
    world.before("PATCH", lambda: world.patch(f"{MAPS}/child", {"metadata": {"labels": {"a": "b"}}}))
    world.do("DELETE", f"{MAPS}/parent", {"propagationPolicy": "Orphan"})
    patches = [each.headers["content-type"] for each in world.requests if each.method == "PATCH"]
    assert patches == ["application/strategic-merge-patch+json", "application/merge-patch+json"]
    assert names(world.get(MAPS)) == ["child"]


def test_an_orphan_that_is_not_cached_yet_is_deleted() -> None:
    """garbagecollector.go, orphanDependents; k/k#26120."""
    world, secrets = World(garbage_collector(NO_BUGS)), "/api/v1/namespaces/default/secrets"
    owner = world.create("parent")
    world.settle()
    world.create("child", secrets, metadata=owned_by(owner))
    world.send("DELETE", f"{MAPS}/parent", {"propagationPolicy": "Orphan"})
    world.settle(late=(SECRETS,))
    world.settle()
    assert not world.find(f"{secrets}/child")


# ---- kinds that users define

DEFINITIONS = "/apis/apiextensions.k8s.io/v1/customresourcedefinitions"
WIDGETS, WIDGET = "/apis/example.com/v1/namespaces/default/widgets", {"apiVersion": "example.com/v1", "kind": "Widget"}
VERSION = {"name": "v1", "served": True, "storage": True, "schema": {"openAPIV3Schema": {"type": "object"}}}


def define(world: World) -> None:
    spec = {"group": "example.com", "scope": "Namespaced", "names": {"plural": "widgets", "kind": "Widget"}}
    world.create("widgets.example.com", DEFINITIONS, spec=spec | {"versions": [VERSION]})


def widgets() -> World:
    """A Widget owns a ConfigMap, and a Widget that has a finalizer."""
    world = World(garbage_collector(NO_BUGS), resource_quota(DEFAULT))
    define(world)
    owned = owned_by(WIDGET | _named(world.create("owner", WIDGETS, **WIDGET)) | {"blockOwnerDeletion": True})
    world.create("child", metadata=owned)
    world.create("part", WIDGETS, metadata=owned | {"finalizers": ["example.com/hold"]}, **WIDGET)
    world.settle()
    return world


def release(world: World) -> None:
    world.do("PATCH", f"{WIDGETS}/part", {"metadata": {"finalizers": None}}, **{"content-type": "application/merge-patch+json"})


@pytest.mark.parametrize(
    ("policy", "held", "left", "maps"),
    [("Background", ["part"], [], []), ("Foreground", ["owner", "part"], [], []), ("Orphan", ["part"], ["part"], ["child"])],
)
def test_custom_kinds_are_treated_at_once(policy: str, held: list[str], left: list[str], maps: list[str]) -> None:
    world = widgets()
    world.do("DELETE", f"{WIDGETS}/owner", {"propagationPolicy": policy})
    assert (names(world.get(WIDGETS)), names(world.get(MAPS))) == (held, maps)
    release(world)
    assert (names(world.get(WIDGETS)), names(world.get(MAPS))) == (left, maps)


def test_dependents_go_with_the_definition_of_their_owners() -> None:
    world = widgets()
    release(world)
    world.create("of-both", metadata=owned_by(*[WIDGET | _named(each) for each in world.get(WIDGETS)["items"]]))
    world.settle()
    world.do("DELETE", f"{DEFINITIONS}/widgets.example.com")
    world.pass_time(1)
    assert not names(world.get(MAPS))
    define(world)
    world.create("again", WIDGETS, metadata=owned_by(GHOST), **WIDGET)
    world.settle()
    assert not names(world.get(WIDGETS))


@pytest.mark.parametrize("others", [[], [VERSION | {"name": "v2", "storage": False}]])
def test_owners_whose_version_is_not_served_any_more_keep_their_dependents(others: list[Any]) -> None:
    world = widgets()
    world.patch(f"{DEFINITIONS}/widgets.example.com", {"spec": {"versions": [VERSION | {"served": False}, *others]}})
    world.pass_time(60)
    assert names(world.get(MAPS)) == ["child"]


def test_a_kind_that_cannot_be_watched_stops_no_other() -> None:
    world = widgets()
    handle = world.server.handle
    world.server.handle = lambda request: Response(500, {}) if request.path.endswith("v1/widgets") else handle(request)
    world.restart()
    world.create("lost", metadata=owned_by(GHOST))
    world.create("lost", WIDGETS, metadata=owned_by(GHOST), **WIDGET)
    world.pass_time(31)
    assert (names(world.get(WIDGETS)), names(world.get(MAPS))) == (["lost", "owner", "part"], ["child"])
    world.server.handle = handle
    world.pass_time(31)
    world.settle()
    assert names(world.get(WIDGETS)) == ["owner", "part"]


def test_quotas_count_custom_kinds() -> None:
    world, quotas, name = widgets(), "/api/v1/namespaces/default/resourcequotas", "count/widgets.example.com"
    world.create("few", quotas, spec={"hard": {name: "5"}})
    world.settle()
    assert world.get(f"{quotas}/few")["status"]["used"] == {name: "2"}
    world.do("DELETE", f"{WIDGETS}/owner")
    assert world.get(f"{quotas}/few")["status"]["used"] == {name: "1"}
