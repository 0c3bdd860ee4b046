"""The storage interface on etcd, beyond what recorded answers of the real one show."""

from collections.abc import Callable

import pytest

from kubeproof.impl.apiserver import storage
from kubeproof.impl.apiserver.selectors import parse_labels
from kubeproof.impl.apiserver.storage import ListOptions
from kubeproof.impl.store import Server, StoreError
from kubeproof.impl.store.requests import Request, Response, TxnRequest


class Etcd:
    """A store. `interfere` is called once, before the next write."""

    def __init__(self) -> None:
        self.server = Server.alone()
        self.interfere: Callable[[], object] | None = None

    def answer(self, request: Request) -> Response | StoreError:
        if self.interfere and isinstance(request, TxnRequest):
            interfere, self.interfere = self.interfere, None
            interfere()
        return self.server.answer(request, 0)


def pod(name: str, **labels: str) -> storage.objects.Object:
    return {"metadata": {"name": name, "labels": labels}}


def created(etcd: Etcd, *names: str) -> None:
    for name in names:
        storage.run(storage.create(f"/pods/default/{name}", pod(name, app=name[0])), etcd.answer)


def test_a_lost_race_is_tried_again_on_the_newest_object() -> None:
    """Two clients count up; one of them writes between the other's read and write."""
    etcd = Etcd()
    created(etcd, "a")

    def count(value: storage.objects.Object) -> storage.objects.Object:
        labels = value["metadata"]["labels"]
        return {"metadata": value["metadata"] | {"labels": labels | {"n": str(int(labels.get("n", 0)) + 1)}}}

    etcd.interfere = lambda: storage.run(storage.update("/pods/default/a", count), etcd.answer)
    changed = storage.run(storage.update("/pods/default/a", count), etcd.answer)
    assert changed["metadata"]["labels"]["n"] == "2"


def test_pages_show_one_state_and_every_object_once() -> None:
    etcd = Etcd()
    created(etcd, *"abcdefg")
    seen, token = [], ""
    while True:
        page = storage.run(storage.list_("/pods", ListOptions(recursive=True, limit=2, continue_=token)), etcd.answer)
        seen += [item["metadata"]["name"] for item in page.items]
        created(etcd, f"z{len(seen)}")  # must not appear
        token = page.continue_
        if not token:
            break
    assert seen == [*"abcdefg"]
    assert page.resource_version == 8


def test_a_selective_page_is_full() -> None:
    etcd = Etcd()
    created(etcd, *(f"{letter}{number}" for number in range(20) for letter in "ab"))
    selector = parse_labels("app=b")
    page = storage.run(storage.list_("/pods", ListOptions(recursive=True, limit=15, labels=selector)), etcd.answer)
    assert [item["metadata"]["labels"]["app"] for item in page.items] == ["b"] * 15
    assert page.continue_
    assert page.remaining is None


@pytest.mark.parametrize("token", ["", "e30", "bm8", "eyJ2IjoibWV0YS5rOHMuaW8vdjEiLCJydiI6MSwic3RhcnQiOiIuLi9zZWNyZXRzIn0"])
def test_tokens_that_no_server_has_made_are_rejected(token: str) -> None:
    with pytest.raises(storage.BadRequest):
        storage.ContinueToken.decode(token)
