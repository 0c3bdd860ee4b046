"""The keys of a change, and the requests that must succeed."""

import pytest

from kubeproof.impl.apiserver.messages import Response
from kubeproof.impl.client.controller import Change, Failed, owner_keys, sent, sent_unless_gone
from kubeproof.impl.client.owners import controller_of, owner_reference
from kubeproof.impl.client.requests import PODS, get

pytestmark = pytest.mark.fast


def make_dependent(name, kind="Job", **reference):
    return {"metadata": {"namespace": "shop", "ownerReferences": [owner_reference("v1", kind, name, f"{name}-uid") | reference]}}


@pytest.mark.parametrize(
    ("old", "new", "names"),
    [
        (None, make_dependent("a"), "a"),
        (make_dependent("a"), None, "a"),
        (make_dependent("a"), make_dependent("b"), "ab"),
        (make_dependent("a", "ReplicaSet"), make_dependent("b", controller=False), ""),
    ],
)
def test_a_change_concerns_the_former_and_the_present_controller(old, new, names):
    assert [*owner_keys("Job")(None, Change(PODS, old, new))] == [("shop", name) for name in names]


def test_only_a_controller_controls():
    assert [controller_of(make_dependent("a", controller=flag)) for flag in (True, False)] == ["a-uid", ""]


@pytest.mark.parametrize(("code", "result"), [(200, {}), (404, None)])
def test_a_deleted_object_need_not_be_a_failure(code, result):
    work = sent_unless_gone(get("/"))
    next(work)
    with pytest.raises(StopIteration) as end:
        work.send(Response(code, {}))
    assert end.value.value == result


@pytest.mark.parametrize(("send", "code"), [(sent, 404), (sent_unless_gone, 400)])
def test_an_error_fails_the_step(send, code):
    work = send(get("/"))
    next(work)
    with pytest.raises(Failed, match=f"GET /: {code} why"):
        work.send(Response(code, {"message": "why"}))
