"""The controller of an object, and the requests that must succeed."""

import pytest

from kubeproof.impl.apiserver.messages import Response
from kubeproof.impl.client.controller import Failed, sent, sent_unless_gone
from kubeproof.impl.client.owners import controller_of, owner_reference
from kubeproof.impl.client.requests import get

pytestmark = pytest.mark.fast


def make_dependent(name, **reference):
    return {"metadata": {"namespace": "shop", "ownerReferences": [owner_reference("v1", "Job", name, f"{name}-uid") | reference]}}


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
