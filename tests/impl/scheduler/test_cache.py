"""The scheduler's cache, after the cases of pkg/scheduler/backend/cache/cache_test.go."""

import pytest

from kubeproof.impl.scheduler.bugs import NO_BUGS, Bugs
from kubeproof.impl.scheduler.cache import Cache
from kubeproof.impl.scheduler.framework import ObjectInfo, PodInfo
from tests.impl.scheduler.objects import node, pod

WEB = PodInfo(pod("web"))


def assume_on_a(bugs=NO_BUGS):
    """Return a cache with the nodes a and b, in which WEB is assumed to be on a."""
    cache = Cache(bugs)
    for name in "ab":
        cache.put_node(ObjectInfo(node(name)))
    cache.assume(WEB, "a")
    assert list_places(cache) == ["a"]
    return cache


def list_places(cache):
    """Return the node of each pod that the next scheduling cycle would see."""
    return [name for name, info in cache.snapshot("default-scheduler").nodes.items() for _ in info.pods]


@pytest.mark.parametrize("bound_to", ["a", "b"], ids=["as assumed", "elsewhere"])
def test_an_assumed_pod_counts_only_where_it_was_bound(bound_to):
    cache = assume_on_a()
    assert cache.is_assumed(WEB)
    cache.put_pod(PodInfo(pod("web", on=bound_to)))
    assert not cache.is_assumed(WEB)
    assert cache.forget(WEB) is None
    assert list_places(cache) == [bound_to]
    cache.remove_pod(WEB)
    assert list_places(cache) == []


def test_a_forgotten_pod_leaves_its_node():
    cache = assume_on_a()
    assert cache.forget(WEB).node_name == "a"
    assert (cache.is_assumed(WEB), list_places(cache)) == (False, [])
    cache.remove_pod(WEB)


def test_a_pod_is_not_forgotten_for_its_predecessor_of_the_same_name():
    cache, earlier = assume_on_a(), pod("web")
    earlier["metadata"]["uid"] = "earlier"
    assert cache.forget(PodInfo(earlier)) is None
    assert list_places(cache) == ["a"]


@pytest.mark.parametrize(
    ("expires", "is_observed", "after_s", "places"),
    [(False, False, 9999, ["a"]), (True, False, 29, ["a"]), (True, False, 30, []), (True, True, 30, ["a"])],
)
def test_only_a_bug_lets_an_assumed_pod_expire(expires, is_observed, after_s, places):
    bugs = Bugs(assumed_pods_expire=expires)
    cache, restored = assume_on_a(bugs), Cache(bugs)
    cache.finish_binding(WEB, 100)
    if is_observed:
        cache.put_pod(PodInfo(pod("web", on="a")))
    restored.restore(cache.export(100), 500)
    cache.expire(100 + after_s)
    restored.expire(500 + after_s)
    assert list_places(cache) == list_places(restored) == places


def test_pods_outlast_their_node():
    cache = assume_on_a()
    cache.remove_node(ObjectInfo(node("a")))
    assert list_places(cache) == []
    assert cache.put_node(ObjectInfo(node("a"))) is None
    assert list_places(cache) == ["a"]


@pytest.mark.parametrize("bugs", [NO_BUGS, Bugs(generations_restart=True)])
def test_a_restored_cache_has_the_same_state(bugs):
    state, restored = assume_on_a(bugs).export(0), Cache(bugs)
    restored.restore(state, 0)
    assert restored.export(0) == state
    assert (restored.is_assumed(WEB), list_places(restored)) == (True, ["a"])


def test_zones_take_turns_in_the_order_of_nodes():
    cache = Cache()
    for name in ("x1", "x2", "x3", "y1", "y2"):
        cache.put_node(ObjectInfo(node(name, zone=name[0])))
    assert list(cache.snapshot("").nodes) == ["x1", "y1", "x2", "y2", "x3"]
