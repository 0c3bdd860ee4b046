"""The gate holds writes, and releases watch events one by one."""

import json
import ssl
from concurrent.futures import ThreadPoolExecutor
from contextlib import closing
from datetime import UTC, datetime

import pytest
import urllib3

from kubeproof.conformance.conform.real_replay.client import Client
from kubeproof.conformance.conform.real_replay.gate import NO_RESPONSE, Gate, get_version
from kubeproof.conformance.conform.real_replay.waiting import Inconclusive, wait_for
from kubeproof.conformance.record.kubernetes.client import stream_lines
from kubeproof.conformance.run.limits import Limits
from kubeproof.conformance.serve.credentials import generate_certificate, write_certificate

NODES = "/api/v1/nodes"


@pytest.fixture
def gated(client, tmp_path):
    client.clear()
    certificate_file, key_file = write_certificate(generate_certificate("127.0.0.1", datetime.now(UTC)), tmp_path)
    tls = ssl.SSLContext(ssl.PROTOCOL_TLS_SERVER)
    tls.load_cert_chain(certificate_file, key_file)
    with closing(Gate(client.pool, tls)) as gate, urllib3.connection_from_url(gate.url, ca_certs=str(certificate_file)) as pool:
        yield gate, Client(pool, client.token)


def create_node(client, name):
    return client.send("POST", NODES, {"metadata": {"name": name}})


def test_a_write_waits_for_its_response_and_reaches_no_server(client, gated):
    gate, component = gated
    with ThreadPoolExecutor() as threads:
        response = threads.submit(create_node, component, "a")
        (write,) = wait_for(lambda: gate.waiting, "the write", Limits())
        write.responses.put(NO_RESPONSE)
    assert response.result().code == 504
    assert str(write.target) == "create nodes"
    assert client.find(f"{NODES}/a") is None


@pytest.mark.parametrize("streams_its_list", [False, True])
def test_events_go_singly_up_to_the_revision_of_a_frozen_collection(client, gated, streams_its_list):
    gate, component = gated
    create_node(client, "a")
    query = "sendInitialEvents=true&resourceVersionMatch=NotOlderThan&allowWatchBookmarks=true"
    if not streams_its_list:
        query = f"resourceVersion={get_version(component.require('GET', NODES))}"
    headers = {"Authorization": f"Bearer {client.token}"}
    with component.pool.urlopen("GET", f"{NODES}?watch=true&{query}", headers=headers, preload_content=False) as watch:
        events = (json.loads(line) for line in stream_lines(watch))
        if streams_its_list:
            assert [next(events)["type"], next(events)["type"]] == ["ADDED", "BOOKMARK"]
        informer = wait_for(lambda: gate.informers.get("nodes"), "the informer", Limits())
        frozen = {"nodes": get_version(create_node(client, "b").body)}
        create_node(client, "c")
        wait_for(lambda: len(informer.predict_versions()) == 3, "the events", Limits())
        assert [*informer.cached] == ["a"]

        assert gate.release_event(frozen)
        assert not gate.release_event(frozen)
        assert [*informer.cached] == ["a", "b"]
        assert gate.release_event({})
        assert [next(events)["object"]["metadata"]["name"] for _ in range(2)] == ["b", "c"]


@pytest.mark.parametrize("is_closed", [False, True])
def test_only_an_open_gate_prints_the_errors_of_its_threads(gated, monkeypatch, capsys, is_closed):
    gate, component = gated

    def fail(*_arguments, **_options):
        if is_closed:
            gate.close()
        raise AttributeError("'NoneType' object has no attribute 'qsize'")

    monkeypatch.setattr(gate.upstream, "urlopen", fail)
    with pytest.raises(Inconclusive):
        component.send("GET", NODES)
    assert ("Traceback" in capsys.readouterr().err) != is_closed
