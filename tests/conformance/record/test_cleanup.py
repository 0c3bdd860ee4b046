"""The cleanup removes the objects of its run, and no others. tests/conformance/test_troubles.py runs it in each command."""

from contextlib import closing

import pytest

from kubeproof.conformance.record.kubernetes import cleanup, contents
from kubeproof.conformance.record.kubernetes.cleanup import NAMESPACES, Cleanup
from kubeproof.conformance.record.kubernetes.kubeconfig import read_kubeconfig
from kubeproof.conformance.record.kubernetes.naming import Naming
from kubeproof.conformance.record.kubernetes.ownership import Ownership
from kubeproof.conformance.record.kubernetes.sender import Sender
from kubeproof.impl.apiserver.messages import Response
from kubeproof.impl.client.requests import create, delete_by_name, get, replace
from tests.conformance.record.test_shipped_scripts import OWN, make_script, post
from tests.conformance.serve.server import served


@pytest.fixture(scope="module")
def api(tmp_path_factory):
    with (
        served(tmp_path_factory.mktemp("server"), "--api-only") as server,
        closing(Sender(read_kubeconfig(str(server.kubeconfig)))) as sender,
    ):
        yield sender


@pytest.fixture(autouse=True)
def be_brief(monkeypatch):
    for name in ("CONTROLLER_S", "REFUSAL_S", "POLL_S"):
        monkeypatch.setattr(cleanup, name, 0)


def make(api, collection, name):
    response = api.send(create(collection, {"metadata": {"name": name}}))
    assert response.code == 201
    return {f"{collection}/{name}": response.body}


def remove(api, created):
    cleaning = Cleanup([api], Ownership())
    return cleaning.finish(lambda: cleaning.read(created))


def list_codes(api, paths):
    return [api.send(get(path)).code for path in paths]


def test_another_object_of_the_same_name_stays(api):
    maps = f"{NAMESPACES}/default/configmaps"
    created = make(api, maps, "replaced")
    api.send(delete_by_name(f"{maps}/replaced"))
    make(api, maps, "replaced")
    assert (remove(api, created), list_codes(api, created)) == ([], [200])


@pytest.mark.parametrize("few", [0, 8], ids=["one list", "a list of each"])
def test_only_a_namespace_without_objects_of_others_is_finalized(api, monkeypatch, few):
    monkeypatch.setattr(contents, "FEW_NAMESPACES", few)
    created = make(api, NAMESPACES, f"empty-{few}") | make(api, NAMESPACES, f"held-{few}")
    empty, held = created
    inside = make(api, f"{empty}/serviceaccounts", "default") | make(api, f"{held}/secrets", "theirs")
    [leftover] = remove(api, created)
    assert (leftover.path, leftover.reason) == (held, "it waits for objects of others: secrets/theirs")
    assert list_codes(api, created | inside) == [404, 200, 404, 200]


@pytest.mark.parametrize("unread", ["/secrets", "/apis/apps/v1", "/apis"])
def test_a_namespace_whose_content_cannot_be_read_is_not_finalized(api, monkeypatch, unread):
    created = make(api, NAMESPACES, f"unread-{len(unread)}")
    send = api.send_once
    monkeypatch.setattr(api, "send_once", lambda request: Response(503, {}) if request.path.endswith(unread) else send(request))
    [leftover] = remove(api, created)
    assert (f"{unread} cannot be read" in leftover.reason, list_codes(api, created)) == (True, [200])


def test_only_what_kubernetes_has_made_is_deleted_under_a_finalized_namespace(api):
    [path] = make(api, NAMESPACES, "finalized")
    inside = make(api, f"{path}/serviceaccounts", "default") | make(api, f"{path}/secrets", "theirs")
    api.send(replace(f"{path}/finalize", api.send(delete_by_name(path)).body | {"spec": {}}))
    cleaning = Cleanup([api], Ownership())
    assert cleaning.finish(lambda: cleaning.find_orphans(["finalized"])) == []
    assert list_codes(api, inside) == [404, 200]


def test_what_cannot_be_read_under_a_finalized_namespace_is_named(api, monkeypatch):
    secrets = f"{NAMESPACES}/absent/secrets"
    send = api.send_once
    monkeypatch.setattr(api, "send_once", lambda request: Response(403, {}) if request.path == secrets else send(request))
    cleaning = Cleanup([api], Ownership())
    assert [leftover.path for leftover in cleaning.finish(lambda: cleaning.find_orphans(["absent"]))] == [secrets]


def test_only_the_dependents_of_own_objects_belong_to_a_run():
    def claims(plural, name, owner=""):
        return ownership.claims(plural, {"metadata": {"name": name, "uid": name, "ownerReferences": [{"uid": owner}]}})

    ownership = Ownership()
    ownership.note("deployments", "", "web", "web")
    assert [claims("replicasets", "web-1", "web"), claims("pods", "web-1-a", "web-1")] == [True, True]
    assert [claims("secrets", "token", "web"), claims("pods", "agent-a", "agent")] == [False, False]


@pytest.mark.parametrize(("name", "has_prefix"), [("story-a", True), (f"story-{'a' * 57}", False)], ids=["short", "longest"])
def test_a_name_has_the_prefix_unless_its_length_may_matter(name, has_prefix):
    naming = Naming()
    chosen = naming.choose(make_script("x", post(f"{OWN}/services", name)))
    assert (chosen.startswith(naming.prefix), len(chosen) == len("story")) == (has_prefix, not has_prefix)
