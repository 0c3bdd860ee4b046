"""What an add-on stores in a script's namespace is no difference, and excuses no fault of the server."""

import json
from contextlib import closing
from copy import deepcopy

import pytest

import kubeproof
from kubeproof.conformance.record.kubernetes import cleanup, runner
from kubeproof.conformance.record.kubernetes.client import Client
from kubeproof.conformance.record.kubernetes.kubeconfig import read_kubeconfig
from kubeproof.conformance.record.kubernetes.record import record_scripts
from tests.conformance.record.test_shipped_scripts import MERGE, OWN, make_script, post
from tests.conformance.serve.server import served

PRIVATE = "private-to-the-add-on"
MAPS = f"{OWN}/configmaps"
JSON = {"Content-Type": "application/json"}
TABLE = {"Accept": "application/json;as=Table;v=v1;g=meta.k8s.io"}
START = (*(post(MAPS, name) for name in "mno"), {"method": "DELETE", "path": f"{MAPS}/m"})


def get(path, **fields):
    return {"method": "GET", "path": path, **fields}


@pytest.fixture(scope="module")
def server(tmp_path_factory):
    with served(tmp_path_factory.mktemp("server"), "--api-only") as running:
        yield running


@pytest.fixture
def check(server, tmp_path, monkeypatch):
    """Record some requests beside an add-on. `fault` changes the items of each list with a query, given the stored objects."""
    monkeypatch.setattr(cleanup, "CONTROLLER_S", 0)
    monkeypatch.setattr(runner, "CATCH_UP_S", 0)
    monkeypatch.setattr(runner, "PATIENT_CATCH_UP_S", 0)
    send = Client.send

    def run(*requests, fault=None):
        stored = {}

        def furnish(client, namespace):
            for name in ("addon", "zaddon"):
                value = {"metadata": {"name": name, "labels": {"of": PRIVATE}}, "data": {"key": PRIVATE}}
                path = f"{namespace}/configmaps?fieldManager=addon"
                stored[name] = send(client, "POST", path, JSON, json.dumps(value).encode()).body
            patch = {"metadata": {"labels": {PRIVATE: "x"}, "annotations": {"key": PRIVATE}}}
            send(client, "PATCH", f"{namespace}?fieldManager=addon", MERGE, json.dumps(patch).encode())

        def send_beside_add_on(client, method, path, headers, body=None):
            response = send(client, method, path, headers, body)
            if (method, path) == ("POST", cleanup.NAMESPACES):
                furnish(client, f"{path}/{json.loads(body)['metadata']['name']}")
            elif method == "POST" and path.endswith("/configmaps"):
                stored[response.body["metadata"]["name"]] = response.body
            elif fault and method == "GET" and "/configmaps?" in path:
                response.body["items"] = fault(response.body["items"], deepcopy(stored))
            return response

        monkeypatch.setattr(Client, "send", send_beside_add_on)
        trace = tmp_path / "answers.ndjson"
        record_scripts(read_kubeconfig(str(server.kubeconfig)), [make_script("x", *START, *requests)], str(trace), {})
        assert PRIVATE not in trace.read_text()
        return kubeproof.check(trace)

    return run


def test_an_object_of_the_user_is_not_recorded_although_it_has_a_manager_of_the_script(check, server, tmp_path):
    theirs = f"{cleanup.NAMESPACES}/kube-public/secrets"
    with closing(Client(read_kubeconfig(str(server.kubeconfig)))) as client:
        value = {"metadata": {"name": "theirs", "annotations": {"key": PRIVATE}}}
        assert client.send("POST", f"{theirs}?fieldManager=kubectl", JSON, json.dumps(value).encode()).code == 201
    check(post(f"{MAPS}?fieldManager=kubectl", "p"), get(theirs), get(f"{theirs}/theirs"))
    assert '{"metadata":{"name":"theirs","namespace":"kube-public"}}' in (tmp_path / "answers.ndjson").read_text()


def test_the_objects_of_an_add_on_are_named_and_not_compared(check):
    watch = get(f"{MAPS}?watch=1&timeoutSeconds=1&resourceVersion={{{{0:metadata/resourceVersion}}}}")
    deletion = {"method": "DELETE", "path": MAPS}
    outcome = check(
        get(MAPS), get(MAPS, headers=TABLE), get(f"{MAPS}?limit=9"), deletion, get(MAPS), watch, watch | {"headers": TABLE}
    )
    assert outcome.verdict == "holds"
    assert "others have written them: configmaps/addon and configmaps/zaddon" in str(outcome)


def test_an_object_of_an_add_on_may_have_the_name_of_another_kind_of_object(check):
    assert check(post(f"{OWN}/secrets", "addon"), get(MAPS)).verdict == "holds"


def test_the_metadata_that_an_add_on_gives_a_namespace_is_not_compared(check):
    label = {"method": "PATCH", "path": OWN, "headers": MERGE, "body": {"metadata": {"labels": {"team": "a"}}}}
    outcome = check(get(OWN), label, get(f"{cleanup.NAMESPACES}?labelSelector=team=a,kubernetes.io/metadata.name=story"))
    assert outcome.verdict == "holds"
    assert "metadata of namespaces" in str(outcome)


def test_a_shifted_page_is_unknown(check):
    assert check(get(f"{MAPS}?limit=2"), get(f"{MAPS}?limit=3")).verdict == "unknown"


def move(value):
    return value | {"metadata": value["metadata"] | {"namespace": "elsewhere"}}


def drop_managers(value):
    return value | {"metadata": {"name": "invented", "namespace": value["metadata"]["namespace"]}, "data": {}}


FAULTS = {
    "deleted": ("x=1", lambda found, stored: [stored["m"], *found]),
    "deleted, in a page": ("limit=2", lambda found, stored: [stored["m"], *found[1:]]),
    "own twice, in a page": ("limit=2", lambda found, _: [found[1], found[1]]),
    "foreign twice": ("x=1", lambda found, _: [found[0], *found]),
    "of another namespace": ("x=1", lambda found, _: [move(found[0]), *found[1:]]),
    "outside the labels": ("labelSelector=of=none", lambda _, stored: [stored["addon"]]),
    "outside the fields": ("fieldSelector=metadata.name=n", lambda found, stored: [stored["addon"], *found]),
    "without a writer": ("x=1", lambda found, _: [drop_managers(found[0]), *found]),
    "own missing": ("x=1", lambda found, _: [found[0], *found[2:]]),
}


@pytest.mark.parametrize(("query", "fault"), FAULTS.values(), ids=FAULTS)
def test_an_add_on_excuses_no_wrong_item(check, query, fault):
    assert check(get(f"{MAPS}?{query}"), fault=fault).verdict == "violated"


def test_a_foreign_object_that_the_script_has_deleted_must_be_gone(check):
    deletion = {"method": "DELETE", "path": MAPS}
    assert check(deletion, get(f"{MAPS}?x=1"), fault=lambda _, stored: [stored["addon"]]).verdict == "violated"


def test_an_object_that_is_read_by_name_or_elsewhere_is_concealed(check):
    assert check(get(f"{MAPS}/addon"), get("/api/v1/configmaps")).verdict == "violated"


def test_a_script_finalizes_no_namespace_with_objects_of_others(check, tmp_path):
    finalize = {"method": "PUT", "path": f"{OWN}/finalize", "body": {"metadata": {"name": "story"}, "spec": {}}}
    assert check({"method": "DELETE", "path": OWN}, finalize).verdict == "holds"
    assert "objects of others" in json.loads((tmp_path / "answers.ndjson").read_text().splitlines()[-1])["skipped"]
