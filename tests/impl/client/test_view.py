"""Indexes follow every change, and hold only what is there."""

from random import Random

import pytest

from kubeproof.impl.client.requests import NODES, PODS, Object
from kubeproof.impl.client.view import View, by_controller, by_label, by_namespace, by_node, by_owner, key_of

pytestmark = pytest.mark.fast


INDEXES = (by_namespace, by_controller, by_owner, by_node)


def pod(number: int, random: Random) -> Object:
    owners = [{"uid": uid, "controller": uid == "a"} for uid in random.sample("abc", random.randint(0, 2))]
    metadata = {"namespace": random.choice(["x", "y"]), "name": str(number), "ownerReferences": owners}
    return {"metadata": metadata, "spec": {"nodeName": random.choice(["", "node-1"])}}


def test_an_index_is_the_same_as_a_search() -> None:
    random, view, seen = Random(1), View(), {}
    for step in range(60):
        value = pod(random.randrange(12), random)
        key = key_of(value)
        if random.random() < 0.3:
            assert view.put(PODS, key, None) == seen.pop(key, None)
        else:
            assert view.put(PODS, key, value) == seen.get(key)
            seen[key] = value
        assert view.all(PODS) == [seen[each] for each in sorted(seen)]
        for index in INDEXES if step > 20 else ():  # an index is made when it is first used
            for under in {under for each in seen.values() for under in index(each)} | {"nothing"}:
                assert view.select(PODS, index, under) == [seen[each] for each in sorted(seen) if under in index(seen[each])]


def test_a_step_can_ask_for_less_than_the_objects() -> None:
    view = View()
    for name, node in (("c", "node-1"), ("a", "node-1"), ("b", "node-1"), ("d", "")):
        value = {"metadata": {"name": name}, "spec": {"nodeName": node}}
        view.put(PODS, key_of(value), value)

    def keep_metadata(value: Object, omitted: str) -> Object | None:
        return None if value["metadata"]["name"] == omitted else value["metadata"]

    assert view.derive(PODS, by_node, "node-1", len) == 3
    assert view.project(PODS, by_node, "node-1", keep_metadata, "b") == [{"name": "a"}, {"name": "c"}]


OWNED = {"namespace": "shop", "labels": {"app": "web"}, "ownerReferences": [{"uid": "a"}, {"uid": "b", "controller": True}]}


@pytest.mark.parametrize(
    ("index", "metadata", "values"),
    [
        (by_controller, OWNED, {"b"}),
        (by_controller, {"namespace": "shop"}, {("", "shop")}),
        (by_owner, OWNED, {"a", "b"}),
        (by_label, OWNED, {("shop", "app", "web")}),
    ],
)
def test_the_values_of_an_index(index, metadata, values):
    assert {*index({"metadata": metadata})} == values


def test_an_index_has_only_the_present_objects_of_its_collection():
    view, value = View(), {"metadata": {"name": "a"}}
    empty = view.export()
    view.put(PODS, key_of(value), value)
    assert view.select(PODS, by_namespace, "") == [value]
    view.restore(empty)
    assert view.select(PODS, by_namespace, "") == []
    view.put(NODES, key_of(value), value)
    assert view.select(PODS, by_namespace, "") == []
