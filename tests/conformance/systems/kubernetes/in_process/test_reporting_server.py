"""The API server that reports its writes, and the decoder of the store's events."""

from random import Random

from kubeproof.conformance.systems.kubernetes.in_process.events import Decoder
from kubeproof.conformance.systems.kubernetes.in_process.server import ReportingServer
from kubeproof.impl.apiserver.messages import Request
from kubeproof.impl.client import requests
from kubeproof.impl.client.process import named
from kubeproof.impl.store.records import Event, EventType, KeyValue

SETTINGS = "/api/v1/namespaces/default/configmaps"


def test_each_write_is_reported_with_its_actor_and_both_versions():
    writes = []
    server = ReportingServer(lambda: "2026-01-01T00:00:00Z", Random(0), writes.append)
    assert {write.actor for write in writes} == {"kube-apiserver"}
    writes.clear()
    server.handle(named(requests.create(SETTINGS, {"metadata": {"name": "a"}}), "kubectl/v1.34.0"))
    server.handle(named(requests.merge(f"{SETTINGS}/a", {"data": {"b": "c"}}), "kubelet/node-1"))
    server.handle(named(Request("DELETE", f"{SETTINGS}/a"), "kube-controller-manager/generic-garbage-collector"))
    assert [(write.actor, write.change, write.kind) for write in writes] == [
        ("kubectl", "creates", "configmaps"),
        ("kubelet", "updates", "configmaps"),
        ("generic-garbage-collector", "deletes", "configmaps"),
    ]
    assert writes[1].old is writes[0].new
    assert writes[2].old["metadata"]["resourceVersion"] == str(writes[1].revision)


def test_a_custom_kind_differs_from_the_built_in_one_with_its_plural():
    pair = KeyValue(b"/registry/jobs.batch.volcano.sh/default/a", mod_revision=2, value=b'{"kind": "Job"}')
    assert Decoder().decode(Event(EventType.PUT, pair)).kind == "jobs.batch.volcano.sh"


def test_the_old_version_is_that_of_the_store_although_events_were_missed():
    first, second, third = (KeyValue(b"/registry/pods/default/a", mod_revision=n, value=b'{"kind": "Pod"}') for n in (2, 3, 4))
    decoder = Decoder()
    decoder.decode(Event(EventType.PUT, first))
    assert decoder.decode(Event(EventType.PUT, third, second)).old["metadata"]["resourceVersion"] == "3"


def test_what_is_no_object_is_no_write():
    assert Decoder().decode(Event(EventType.PUT, KeyValue(b"compact_rev_key", value=b"7"))) is None
    assert Decoder().decode(Event(EventType.PUT, KeyValue(b"/registry/ranges/a", value=b"{}"))) is None
