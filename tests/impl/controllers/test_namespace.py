"""A deleted namespace is emptied, and then finalized."""

from typing import Any

import pytest

from kubeproof.impl.apiserver.messages import Response
from kubeproof.impl.client.view import Key
from kubeproof.impl.controllers import DEFAULT
from kubeproof.impl.controllers.bugs import AS_RELEASED, NO_BUGS, Bugs
from kubeproof.impl.controllers.namespace import namespace
from kubeproof.impl.controllers.root_certificates import root_certificates
from kubeproof.impl.controllers.service_account import SERVICE_ACCOUNT
from tests.impl.apiserver.client import names
from tests.impl.controllers.world import World
from tests.impl.syncs import (
    DELETED,
    NOW,
    edit,
    make,
    make_pod,
    sync,
)

NAMESPACES = "/api/v1/namespaces"


@pytest.mark.parametrize(("finalizers", "left"), [([], False), (["example.com/hold"], True)])
def test_namespaces_go_when_they_are_empty(finalizers: list[str], left: bool) -> None:
    world = World(SERVICE_ACCOUNT, root_certificates(DEFAULT), namespace(AS_RELEASED))
    world.create("demo", NAMESPACES)
    world.settle()
    world.create("a", f"{NAMESPACES}/demo/configmaps", metadata={"finalizers": finalizers})
    world.do("DELETE", f"{NAMESPACES}/demo")
    world.pass_time(4)
    assert len(names(world.get(f"{NAMESPACES}/demo/configmaps"))) == 2, "other API servers may still accept objects"
    world.pass_time(2)
    assert bool(world.find(f"{NAMESPACES}/demo")) is left
    if left:
        assert conditions(world)["NamespaceFinalizersRemaining"] == "True"
        world.patch(f"{NAMESPACES}/demo/configmaps/a", {"metadata": {"finalizers": None}})
        world.pass_time(8)
        assert not world.find(f"{NAMESPACES}/demo")


def conditions(world: World) -> dict[str, Any]:
    """The status of each condition of the namespace demo."""
    return {each["type"]: each["status"] for each in world.get(f"{NAMESPACES}/demo")["status"]["conditions"]}


@pytest.mark.parametrize(("bugs", "remaining"), [(NO_BUGS, "True"), (Bugs(remaining_pods_denied=True), "False")])
def test_pods_go_first(bugs: Bugs, remaining: str) -> None:
    world, pods = World(SERVICE_ACCOUNT, namespace(bugs)), f"{NAMESPACES}/demo/pods"
    world.create("demo", NAMESPACES)
    world.settle()
    world.create("a", f"{NAMESPACES}/demo/configmaps")
    world.create("p", pods, metadata={"finalizers": ["example.com/hold"]}, spec={"containers": [{"name": "c", "image": "i"}]})
    world.do("DELETE", f"{NAMESPACES}/demo")
    world.pass_time(6)
    assert world.find(f"{NAMESPACES}/demo/configmaps/a")
    assert conditions(world)["NamespaceContentRemaining"] == remaining
    world.patch(f"{pods}/p", {"metadata": {"finalizers": None}})
    world.pass_time(20)
    assert not world.find(f"{NAMESPACES}/demo")


ENDING = make("Namespace", metadata=DELETED, spec={"finalizers": ["kubernetes", "other"]})
RESOURCES = [{"name": name, "namespaced": True, "verbs": ["list", "delete"]} for name in ("pods", "secrets")]
DISCOVERY = {"GET /apis": Response(200, {"groups": []}), "GET /api/v1": Response(200, {"resources": RESOURCES})}
INSIDE = {"namespace": "web"}


def empty(*stored, fails=None, **options):
    """Return a sync after the grace period, and its writes within the namespace."""
    fails = DISCOVERY | (fails or {})
    done = sync(namespace(NO_BUGS), ENDING, key=Key("", "web"), memory=NOW, stored=[ENDING, *stored], fails=fails, **options)
    return done, " ".join(text.partition("/web/")[2] for text in done.writes)


@pytest.mark.parametrize(
    ("stored", "fails", "writes", "has_failed", "after_s"),
    [
        ([], {}, "pods pods secrets status finalize", False, None),
        ([make("Namespace", spec=ENDING["spec"])], {}, "", False, None),
        ([edit(ENDING, spec={"finalizers": None})], {}, "", False, None),
        ([make_pod(metadata=INSIDE, spec={"terminationGracePeriodSeconds": 30})], {}, "pods status", False, 16),
        ([make("Secret", metadata=INSIDE | {"finalizers": ["x"]})], {}, "pods pods secrets status", False, 8),
        ([make("Secret", "a", metadata=INSIDE)], {"DELETE": [200, 200, 405]}, "pods pods secrets secrets/a status", True, None),
        ([], {"DELETE": [400]}, "pods secrets status", True, None),
        ([], {"GET /api/v1": 503}, "pods status", True, None),
        ([], {"GET /api/v1": 400}, "pods", True, None),
        ([], {"PUT": [404, 409, 404]}, "pods pods secrets status finalize finalize", False, None),
        ([], {"PUT": [403]}, "pods pods secrets status finalize", False, None),
        ([], {"PUT": [404, 400]}, "pods pods secrets status finalize", True, None),
    ],
)
def test_a_namespace_is_finalized_only_if_all_resources_are_known_to_be_empty(stored, fails, writes, has_failed, after_s):
    done, written = empty(*stored, fails=fails)
    assert (written, done.has_failed, done.after_s) == (writes, has_failed, after_s)


@pytest.mark.parametrize(
    ("fails", "reason"), [({"DELETE": 500}, "ContentDeletionFailed"), ({"GET /api/v1": 503}, "DiscoveryFailed")]
)
def test_a_failure_has_its_own_condition(fails, reason):
    done, _ = empty(fails=fails)
    assert [condition["reason"] for condition in done.status["conditions"] if condition["status"] == "True"] == [reason]


def test_the_wait_is_half_of_the_longest_grace_period():
    pods = [make_pod(f"p{grace}", metadata=INSIDE, spec={"terminationGracePeriodSeconds": grace}) for grace in (30, 60)]
    assert empty(*pods)[0].after_s == 31


@pytest.mark.parametrize(("due_s", "pause"), [(16, 5), (3, 3)])
def test_a_change_of_a_namespace_brings_its_next_pass_forward(due_s, pause):
    result = sync(namespace(NO_BUGS), ENDING, key=Key("", "web"), memory=NOW + due_s)
    assert (result.writes, result.memory, result.after_s) == ([], NOW + pause, pause)
