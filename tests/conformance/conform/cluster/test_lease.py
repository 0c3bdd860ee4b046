"""What a run could not remove is removed by a later one."""

import subprocess
import sys
import time
from contextlib import closing
from functools import partial
from types import SimpleNamespace

import pytest

from kubeproof.conformance.conform.cluster import inventory, lease
from kubeproof.conformance.conform.cluster.isolation import RUN
from kubeproof.conformance.conform.cluster.lease import NAMESPACE, RunLease
from kubeproof.conformance.record.kubernetes.cleanup import EVENTS
from kubeproof.conformance.record.kubernetes.client import Client
from kubeproof.impl.apiserver.messages import Response
from kubeproof.impl.client.requests import LEASES, create, get, merge
from tests.conformance.conform.cluster.served import conform, list_leftovers, serving
from tests.timing import TIMEOUT_S, wait_until


def list_runs(api):
    return [each["metadata"]["name"] for each in api.send(get(LEASES.path(NAMESPACE))).body["items"]]


def expire(api, prefix):
    assert api.send(merge(LEASES.path(NAMESPACE, prefix), {"spec": {"leaseDurationSeconds": 1}})).code == 200


def wait_for_expiry(api, prefix):
    expire(api, prefix)
    with closing(RunLease(api, "kubeproof-000000")) as own:
        wait_until(lambda: prefix in own.list_expired())
    inventory.remove_all(api, "kubeproof-000000", [], 0)


def kill_a_run(api):
    """Leave the objects of a survey, some of which have finalizers, and return their prefix."""
    with subprocess.Popen([sys.executable, "-m", "kubeproof", "conform", "cluster", "binding", "--kubeconfig", "config"]) as run:
        try:
            wait_until(lambda: api.list_objects("PersistentVolumeClaim")[1])
        finally:
            run.kill()
    [prefix] = list_runs(api)
    for kind in ("Namespace", "Node", "PersistentVolume"):
        own = [value["metadata"] for value in api.list_objects(kind)[1] if value["metadata"]["name"].startswith(prefix)]
        assert {metadata["labels"][RUN] for metadata in own} == {prefix}
    return prefix


@pytest.mark.long
@pytest.mark.usefixtures("no_survey")
def test_a_later_run_removes_what_a_killed_one_has_left_and_spares_a_live_one():
    with serving() as api:
        killed = kill_a_run(api)
        wait_for_expiry(api, killed)
        with closing(RunLease(api, "kubeproof-abcdef")):
            assert conform("binding")
        [live] = list_leftovers(api)
    assert "kubeproof-abcdef" in live


@pytest.mark.long
def test_only_the_objects_of_a_run_that_stays_silent_are_removed(monkeypatch):
    def renew(prefix):
        assert api.send(merge(LEASES.path(NAMESPACE, prefix), {"spec": {"renewTime": "2020-01-01T00:00:00.000000Z"}})).code == 200

    def list_classes():
        return {value["metadata"]["name"] for value in api.list_objects("StorageClass")[1]} & {*names}

    ended, late, later, own = (f"kubeproof-{digit * 6}" for digit in "1234")
    names = {f"{ended}-1-a": ended, f"{late}-1-a": late, f"{later}-1-a": later, "theirs": ended}
    with serving() as api, closing(RunLease(api, own)) as watcher:
        for prefix in (ended, late, later):
            RunLease(api, prefix).close()
        for name, prefix in names.items():
            value = {"metadata": {"name": name, "labels": {RUN: prefix}}, "provisioner": "example.com/none"}
            assert api.send(create("/apis/storage.k8s.io/v1/storageclasses", value)).code == 201
        # The clock jumps ahead, so that all Leases seem to have expired.
        monkeypatch.setattr(lease, "time", SimpleNamespace(time=lambda: time.time() + 3600, sleep=lambda _: renew(late)))
        assert [*filter(watcher.has_ended, watcher.list_expired())] == [ended, later]
        renew(later)
        for prefix in (ended, later):
            assert not inventory.remove_all(api, prefix, ["StorageClass"], TIMEOUT_S, partial(watcher.has_ended, prefix))
        assert list_classes() == names.keys() - {f"{ended}-1-a"}
        assert list_runs(api) == [late, later, own]


@pytest.mark.long
def test_a_run_keeps_no_lease_that_it_cannot_renew():
    def refuse_renewals(request):
        return request._replace(path="/none") if request.method == "PATCH" and "/default/leases/" in request.path else request

    with serving(refuse_renewals) as api, closing(RunLease(api, "kubeproof-abcdef")) as own:
        assert own.failure.startswith("status 404")
        assert not list_runs(api)


def test_a_lease_that_the_server_has_refused_is_no_leftover(monkeypatch):
    with serving() as api:
        send = api.send_once
        monkeypatch.setattr(api, "send_once", lambda each: Response(403, {}) if "/default/leases" in each.path else send(each))
        with closing(RunLease(api, "kubeproof-abcdef")) as own:
            assert inventory.remove_all(api, "kubeproof-abcdef", [], 0, has_lease=own.may_exist) == []


@pytest.mark.slow
def test_a_later_run_removes_what_one_without_a_connection_has_left(monkeypatch):
    def cut_off(request):
        if b'"unrelated"' in request.body and "/kubeproof-" in request.path:
            monkeypatch.setattr(Client, "_send_to", refuse)
        return request

    def refuse(*_):
        raise ConnectionRefusedError

    send_to = Client._send_to
    with serving(cut_off) as api:
        tested = conform("scaling.yaml", patience_s=8)
        monkeypatch.setattr(Client, "_send_to", send_to)
        [prefix] = list_runs(api)
        assert (tested.verdict, tested.leftovers) == ("unknown", [f"{prefix}-*", EVENTS, LEASES.path(NAMESPACE, prefix)])
        wait_for_expiry(api, prefix)
        assert conform("binding")
        assert not list_leftovers(api)
