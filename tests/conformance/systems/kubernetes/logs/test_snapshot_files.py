"""Snapshots that a converter has changed, or that are too large."""

import gzip
import json

import pytest
import yaml

from kubeproof.conformance.check import check_merged
from kubeproof.conformance.run.limits import Limits
from kubeproof.conformance.run.reading import ndjson
from kubeproof.conformance.run.reading.format import Recording
from kubeproof.conformance.run.results.result import InvalidInput
from kubeproof.conformance.systems.kubernetes.logs.snapshots.reading import read_snapshot
from tests.conformance.systems.kubernetes.logs.cluster_logs import story, time

SERVICE = {
    "apiVersion": "v1",
    "kind": "Service",
    "metadata": {"name": "web", "uid": "u", "resourceVersion": "7", "creationTimestamp": time(0), "labels": {"port": "1"}},
    "spec": {"ports": [{"port": 443, "targetPort": "https"}, {"port": 81, "targetPort": 82}], "publishNotReadyAddresses": False},
}


def make_list(count):
    return {"apiVersion": "v1", "items": [SERVICE] * count, "kind": "List"}


@pytest.mark.parametrize("dump", [json.dumps, yaml.safe_dump])
@pytest.mark.parametrize(
    ("old", "new", "problem"),
    [
        ("81", '"81"', "spec.ports[1].port: expected a number without quotes"),
        ("82", '"82"', "spec.ports[1].targetPort: expected a number without quotes"),
        ("false", '"false"', "spec.publishNotReadyAddresses: expected true or false without quotes"),
        ('"7"', "7", "metadata.resourceVersion: expected a number in quotes"),
    ],
)
def test_changed_quotes_are_refused(dump, old, new, problem):
    def read(text):
        return read_snapshot(Recording("dump", iter([dump(json.loads(text)).encode()])), Limits())

    text = json.dumps(make_list(1))
    assert [*read(text).lists[0].objects.values()] == [SERVICE]
    with pytest.raises(InvalidInput) as error:
        read(text.replace(old, new))
    assert str(error.value) == f"dump: items[0].{problem}"


@pytest.mark.parametrize("dump", [lambda value: json.dumps(value, indent=1), yaml.safe_dump], ids=["JSON", "YAML"])
@pytest.mark.parametrize("log", ["audit.log", "watches.ndjson"])
def test_a_large_snapshot_is_refused_even_if_no_write_needs_it(tmp_path, monkeypatch, dump, log):
    monkeypatch.setattr(ndjson, "MAX_TEXT_BYTES", 1000)
    (tmp_path / "dump.gz").write_bytes(gzip.compress(dump(make_list(200)).encode()))
    result = check_merged([str(story().save(tmp_path) / log), str(tmp_path / "dump.gz")], None, Limits())
    assert result.verdict == "invalid"
    assert "dump.gz: expected at most 1000 bytes" in result.message


def test_quotes_that_a_server_stores_are_read():
    spec = {"updateStrategy": {"type": "OnDelete", "rollingUpdate": {"maxUnavailable": "1"}}}
    value = SERVICE | {"apiVersion": "apps/v1", "kind": "DaemonSet", "spec": spec}
    snapshot = read_snapshot(Recording("dump", iter([json.dumps([value]).encode()])), Limits())
    assert [*snapshot.lists[0].objects.values()] == [value]
