"""`kubeproof conform store` passes the reference store, and each row finds a fault that is planted in a proxy."""

import json
import re
import socket
import subprocess
import time
from contextlib import contextmanager
from datetime import UTC, datetime
from itertools import count
from types import SimpleNamespace

import pytest
from click.testing import CliRunner

from kubeproof.conformance.commands.conform.store.cli import store
from kubeproof.conformance.commands.table import present
from kubeproof.conformance.conform.store import compaction, concurrency, events, probe, progress, result, watch
from kubeproof.conformance.conform.store.differences import ADDED, DELETED, MODIFIED, Change, Entry, list_differences
from kubeproof.conformance.conform.store.needs import COMPACTION_NEEDS, EXTRAS, NEEDS
from kubeproof.conformance.record.etcd import endpoint
from kubeproof.conformance.record.etcd.client import DEADLINE_EXCEEDED, PERMISSION_DENIED, Client, Failed
from kubeproof.conformance.record.etcd.endpoint import Security
from kubeproof.conformance.record.etcd.workload import KubernetesTraffic
from kubeproof.conformance.report.together import format_plain_text
from kubeproof.conformance.run.limits import Limits
from kubeproof.conformance.run.settings.acceptance import accept_keys
from kubeproof.conformance.serve.credentials import generate_certificate
from kubeproof.conformance.systems.etcd.recording import UNKNOWN_OUTCOMES
from kubeproof.impl.etcd.requests import StatusRequest
from kubeproof.impl.release import parse_version
from kubeproof.impl.store import requests as etcd
from kubeproof.impl.store.records import EventType
from tests.conformance.conform.store_faults import (
    FAULTS,
    UNKNOWN,
    CancellationDropped,
    CountOfPage,
    CreationOverwrites,
    DeletionWithoutPrevious,
    LeaseIgnored,
    Minimal,
    OldVersion,
    OvertakenWatchSkips,
    PagesAtLatest,
    ProgressAhead,
    Proxy,
    SlowReaderSkipped,
    UpdateAsCreation,
)
from tests.conformance.serve.server import PROGRAM
from tests.conformance.serve.test_etcd_tls import client_certificate

EVERYTHING = etcd.RangeRequest(b"\x00", b"\x00")


@contextmanager
def serving(*options):
    with subprocess.Popen([PROGRAM, "serve", "--etcd", "--port", "0", *options], stdout=subprocess.PIPE, text=True) as server:
        try:
            yield server.stdout.readline().split()[0]
        finally:
            server.terminate()


@pytest.fixture(scope="module")
def url():
    with serving() as url:
        yield url


@pytest.fixture
def client(url):
    with Client(url.removeprefix("http://")) as client:
        yield client


@pytest.fixture
def check(url, monkeypatch):
    """Check some rows through a proxy, with less load than a real store gets."""
    monkeypatch.setattr(events, "BURST", 12)
    monkeypatch.setattr(events, "WRITES_PER_WATCH", 5)
    monkeypatch.setattr(events, "BACKLOG", 30)
    monkeypatch.setattr(progress, "WRITES", 5)
    monkeypatch.setattr(concurrency, "REQUESTS", 40)
    monkeypatch.setattr(concurrency, "RACES", 3)
    monkeypatch.setattr(compaction, "RETAINED", 4)
    monkeypatch.setattr(compaction, "CONGESTING_WATCHES", 2)
    monkeypatch.setattr(compaction, "CONGESTING_WRITES", 4)
    monkeypatch.setattr(probe, "REPETITION_PAUSE_S", 0)

    def check(proxy, only=".*", compact=True, limits=None, **more):
        monkeypatch.setattr(endpoint, "connect", lambda *_: proxy(url.removeprefix("http://"), 30))
        options = result.Options(compact=compact, only=re.compile(f"^({only})$"), timeout_s=proxy.timeout_s, **more)
        return result.check_store(url, options, limits or Limits())

    return check


def test_the_reference_holds_among_other_writers_and_keeps_their_keys(check, client):
    class Shared(Proxy):
        def txn(self, request):
            self.forward(etcd.PutRequest(b"/registry/other", b"kept"))
            return self.forward(request)

    checked = check(Shared)
    assert {row["id"]: row["verdict"] for row in checked.details["needs"]} == {
        need.id: "holds" for need in (*NEEDS, *COMPACTION_NEEDS, *EXTRAS)
    }, checked.details["needs"]
    assert checked.verdict == "holds"
    assert [(kv.key, kv.value) for kv in client.call(EVERYTHING).kvs] == [(b"/registry/other", b"kept")]


def test_each_need_has_a_planted_fault():
    assert {fault.row for fault in FAULTS} == {need.id for need in (*NEEDS, *COMPACTION_NEEDS)}


@pytest.mark.parametrize("fault", FAULTS, ids=lambda fault: fault.__name__)
def test_a_planted_fault_is_found(check, fault):
    checked = check(fault, fault.row)
    assert (checked.verdict, checked.property) == ("violated", fault.row), checked.message
    assert fault.message in checked.message
    assert "keys may be left" not in checked.message


def test_progress_that_comes_too_late_for_the_cache_is_found(check, monkeypatch):
    class Slow(Proxy):
        def watch_response(self, response):
            time.sleep(0.02)
            return response

    monkeypatch.setattr(progress, "BLOCK_S", 0.01)
    assert "but Kubernetes waits only 0.01 s" in check(Slow, "progress_requested").message


@pytest.mark.essential
def test_differences_that_kubernetes_ignores_do_not_fail(check):
    checked = check(Minimal, "|".join(["linearizable", "compaction_key", *(need.id for need in EXTRAS)]))
    assert checked.verdict == "holds", checked.message
    assert checked.details["properties"] == {"linearizable": "holds", "compaction_key": "holds"}
    assert [each["id"] for each in checked.details["differences"]] == [need.id for need in EXTRAS]


def test_a_violation_or_a_timeout_hides_no_other_row(check):
    class Broken(CountOfPage):
        def txn(self, request):
            if b"/create/" in request.compare[0].key:
                raise Failed(DEADLINE_EXCEEDED, "Deadline Exceeded")
            return self.forward(request)

    checked = check(Broken, "create|counts|past_reads")
    assert checked.details["properties"] == {"create": "unknown", "counts": "violated", "past_reads": "holds"}
    assert (checked.verdict, checked.property) == ("violated", "counts")
    text = format_plain_text([present(checked)])
    assert re.findall(r"^(\w+)  .* \[(\w+)\]$", text, re.MULTILINE) == [("VIOLATED", "counts"), ("UNKNOWN", "create")]
    assert "meets these needs of Kubernetes: past_reads\n" in text
    assert "without it, lists end early" in text
    assert "Kubernetes relies on it in etcd3/store.go" in text


@pytest.mark.parametrize("code", sorted(UNKNOWN_OUTCOMES))
def test_an_error_with_an_unknown_outcome_is_no_violation(check, code):
    failures = [Failed(code, "a bad moment")]

    class Stumbling(Proxy):
        def txn(self, request):
            if b"/create/" in request.compare[0].key and failures:
                raise failures.pop()
            return self.forward(request)

    assert check(Stumbling, "create").details["properties"] == {"create": "unknown"}


@pytest.mark.parametrize(
    ("text", "fails_reads", "verdict"),
    [("unsupported", False, "violated"), ("raft proposal dropped", False, "unknown"), ("the database is down", True, "unknown")],
)
def test_a_lasting_error_is_a_violation_only_if_the_request_is_its_cause(check, text, fails_reads, verdict):
    class Failing(Proxy):
        def call(self, request):
            if isinstance(request, etcd.TxnRequest) and b"/create/" in request.compare[0].key:
                raise Failed(UNKNOWN, text)
            if fails_reads and getattr(request, "key", b"").endswith(b"/create/health"):
                raise Failed(UNKNOWN, text)
            return self.forward(request)

    assert check(Failing, "create").details["properties"] == {"create": verdict}


@pytest.mark.parametrize(("compact", "verdict"), [(None, "unknown"), (False, "holds")])
def test_nothing_is_compacted_without_a_request(check, client, compact, verdict):
    before = client.call(EVERYTHING).header.revision
    checked = check(Proxy, "create|compact.*", compact)
    assert checked.verdict == verdict
    assert ("add --compact" in checked.message) == (compact is None)
    assert [name for name, each in checked.details["properties"].items() if each == "holds"] == ["create"]
    client.call(EVERYTHING._replace(revision=before))


def test_a_store_that_never_compacts_is_unknown(check):
    class Keeping(Proxy):
        def other(self, request):
            return etcd.CompactionResponse() if isinstance(request, etcd.CompactionRequest) else self.forward(request)

    assert set(check(Keeping, "compacted_.*").details["properties"].values()) == {"unknown"}


def test_progress_is_not_needed_of_a_version_that_gets_no_requests(check):
    class Old(ProgressAhead):
        def other(self, request):
            return self.forward(request)._replace(version="3.5.12") if request == StatusRequest() else self.forward(request)

    checked = check(Old, "create|progress_in_order")
    assert (checked.verdict, checked.details["properties"]) == ("holds", {"create": "holds"})
    assert "3.5.12" in checked.details["not_judged"]["progress_in_order"]


@pytest.mark.parametrize(
    ("release", "verdict"), [("1.31", "holds"), ("1.32", "violated"), ("v1.33.2+k3s1", "holds"), ("1.34", "violated")]
)
def test_only_releases_with_streaming_lists_need_progress_requests(check, release, verdict):
    assert check(OldVersion, "create|progress_requested", release=parse_version(release)).verdict == verdict


@pytest.mark.parametrize("excuse", progress.EXCUSES, ids=lambda excuse: str(excuse.releases))
def test_an_older_release_excuses_only_a_store_that_gets_no_requests(check, monkeypatch, excuse):
    release = excuse.releases.since or (1, 31)
    [row] = check(OldVersion, "progress_requested", release=release).details.needs
    assert row.verdict == "ignored"
    assert excuse.effect in row.message
    monkeypatch.setattr(progress, "BLOCK_S", -1)
    assert check(Proxy, "progress_requested", release=release).verdict == "violated"


@pytest.mark.parametrize(("rejected", "sort"), [("request_put", "creation"), ("request_delete_range", "deletion")])
def test_a_history_without_successful_writes_does_not_hold(check, monkeypatch, rejected, sort):
    make_write = KubernetesTraffic._make_write

    def make_stale_write(*arguments, **options):
        req = make_write(*arguments, **options)
        if rejected in req["success"][0]:
            req["compare"][0]["mod_revision"] = 1
        return req

    monkeypatch.setattr(KubernetesTraffic, "_make_write", make_stale_write)
    monkeypatch.setattr(concurrency, "REQUESTS", 10)
    checked = check(Proxy, "linearizable")
    assert checked.verdict == "unknown"
    assert sort in checked.message


def test_a_backlog_may_take_longer_than_the_timeout(check, monkeypatch):
    clock = SimpleNamespace(now=0)

    class Trickling(Proxy):
        def event(self, event):
            clock.now += self.timeout_s / 4
            return event

    monkeypatch.setattr(watch, "time", SimpleNamespace(monotonic=lambda: clock.now))
    assert check(Trickling, "watch_slow_reader").verdict == "holds"


@pytest.mark.parametrize("row", ["watch_slow_reader", "compacted_slow_watch"])
def test_a_slow_reader_may_be_told_that_its_watch_has_ended(check, row):
    class Canceling(SlowReaderSkipped):
        def watch_response(self, response):
            return response._replace(events=(), canceled=True) if self.has_paused else response

    assert check(Canceling, row).verdict == "holds"


@pytest.mark.parametrize(
    ("row", "in_a_round"), [("one_winner", 6), ("linearizable", 160), ("progress_in_order", 21), ("watch_under_load", 4)]
)
def test_a_race_is_repeated_until_its_time_is_up(check, monkeypatch, row, in_a_round):
    monkeypatch.setattr(probe, "time", SimpleNamespace(monotonic=count().__next__))
    checked = check(Proxy, row, race_s=3)
    assert checked.message == "the store meets each checked need of Kubernetes"
    assert checked.details["needs"][0]["attempts"] == 3 * in_a_round
    assert f"({3 * in_a_round} attempts)" in format_plain_text([present(checked)], is_verbose=True)


def test_the_versions_of_which_kubernetes_requests_progress():
    versions = "3.4.30", "3.4.31", "3.5.0", "3.5.12", "3.5.13-rc.0", "3.5.13", "v3.6.0-alpha.0", "3.7", "dev"
    assert [*filter(progress.is_progress_requested, versions)] == ["3.4.31", "3.5.13", "v3.6.0-alpha.0"]


@pytest.mark.essential
def test_a_time_limit_is_unknown(check):
    checked = check(Proxy, limits=Limits(0))
    assert checked.verdict == "unknown"
    assert set(checked.details["properties"].values()) == {"unknown"}


def test_a_user_who_may_not_write_is_invalid(check):
    class ReadOnly(Proxy):
        def txn(self, _request):
            raise Failed(PERMISSION_DENIED, "etcdserver: permission denied")

    checked = check(ReadOnly)
    assert checked.verdict == "invalid"
    assert "may read and write the prefix /kubeproof/" in checked.message


def test_a_wrong_endpoint_is_invalid():
    with socket.socket() as closed:
        closed.bind(("127.0.0.1", 0))
        address = f"127.0.0.1:{closed.getsockname()[1]}"
        for url, message in (
            (f"http://{address}", "expected a store with etcd's gRPC API"),
            (f"ftp://{address}", "expected a URL such as"),
            (f"http://root:secret@{address}", "without a user"),
            (f"http://{address},http://root:secret,secret@{address}", "without a user"),
            (f"http://{address},", "got an empty one"),
        ):
            checked = result.check_store(url, result.Options(Security()), Limits())
            assert checked.verdict == "invalid"
            assert message in checked.message
            assert "secret" not in json.dumps(checked.as_json())


def test_the_command_with_a_client_certificate(tmp_path, monkeypatch):
    monkeypatch.chdir(tmp_path)
    for name, made in (("server", generate_certificate("127.0.0.1", datetime.now(UTC))), ("client", client_certificate())):
        (tmp_path / f"{name}.crt").write_bytes(made.certificate)
        (tmp_path / f"{name}.key").write_bytes(made.key)
    with serving("--cert-file", "server.crt", "--key-file", "server.key", "--trusted-ca-file", "client.crt") as url:
        options = f"--endpoint {url} --cacert server.crt --only ^update --json --junit junit.xml"
        accepted = CliRunner().invoke(store, f"{options} --cert client.crt --key client.key", standalone_mode=False)
        assert "update_conflict" in (tmp_path / "junit.xml").read_text()
        rejected = CliRunner().invoke(store, options, standalone_mode=False)
    assert (accepted.return_value, rejected.return_value) == (0, 3)
    printed = json.loads(accepted.stdout)
    assert (printed["kind"], printed["properties"]) == ("conform", {"update": "holds", "update_conflict": "holds"})


class CountOnlyIsZero(CountOfPage):
    """Its second mistake shows in the last comparison of the same check."""

    def range(self, request):
        return self.forward(request)._replace(count=0) if request.count_only else super().range(request)


class CountsOnlyPages(CountOfPage):
    def range(self, request):
        return self.forward(request) if request.count_only else super().range(request)


def test_a_check_goes_on_behind_an_accepted_difference(check):
    with accept_keys(["counts"]) as acceptance:
        assert check(CountsOnlyPages, "counts").verdict == "violated"
    keys = [*acceptance.found]
    assert acceptance.too_wide == {"counts": keys}
    with accept_keys(keys):
        assert check(CountsOnlyPages, "counts").details.subjects["case"].excused == 1
        assert "count_only" in check(CountOnlyIsZero, "counts").message
    for only, tested in (("counts", {*keys}), ("create", set())):
        with accept_keys([*keys, f"{keys[0]} after a fault"]) as acceptance:
            assert (check(Proxy, only).verdict, acceptance.tested) == ("holds", tested)


class NeverMore(Proxy):
    def range(self, request):
        return super().range(request)._replace(more=False)


class UpdateWithoutPrevious(Proxy):
    def event(self, event):
        event = super().event(event)
        return event if event.type == EventType.DELETE else event._replace(prev_kv=None)


class FirstEventLost(Proxy):
    def event(self, event):
        return None if event.kv.value == b"v1" else super().event(event)


class CountWithoutLimitIsZero(Proxy):
    def range(self, request):
        response = super().range(request)
        return response if request.limit or request.count_only else response._replace(count=0)


@pytest.mark.parametrize(
    ("row", "accepted", "other"),
    [
        ("pages", NeverMore, PagesAtLatest),
        ("counts", CountsOnlyPages, CountWithoutLimitIsZero),
        ("watch_events", UpdateAsCreation, FirstEventLost),
        ("watch_previous_values", UpdateAsCreation, UpdateWithoutPrevious),
        ("watch_previous_values", DeletionWithoutPrevious, UpdateWithoutPrevious),
    ],
)
def test_an_accepted_mistake_hides_no_other_one_of_its_check(check, row, accepted, other):
    with accept_keys(()) as acceptance:
        assert check(accepted, row).verdict == "violated"
    both = (accepted, other) if accepted is NeverMore else (other, accepted)  # The first one calls the second.
    with accept_keys([*acceptance.found]):
        assert check(accepted, row).verdict == "holds"
        assert check(type("Both", both, {}), row).verdict == "violated"


class FirstUpdateLost(Proxy):
    def event(self, event):
        return None if event.kv.version == 2 else event


@pytest.mark.parametrize(
    ("row", "one", "other"),
    [("compacted_slow_watch", OvertakenWatchSkips, CancellationDropped), ("watch_under_load", FirstEventLost, FirstUpdateLost)],
)
def test_a_key_does_not_depend_on_what_a_race_hits(check, row, one, other):
    with accept_keys(()) as acceptance:
        assert check(one, row).verdict == "violated"
    with accept_keys([*acceptance.found]):
        assert check(other, row).verdict == "holds"
        assert check(UpdateAsCreation, row).verdict == "violated"


def test_a_stored_key_without_a_detail_is_replaced_by_one_that_names_the_cause(check):
    comparison = "pages: pages at revision N, with writes after the first page"
    with accept_keys([f"{comparison}: missing"]) as acceptance:
        assert check(NeverMore, "pages").verdict == "violated"
    assert acceptance.too_wide == {f"{comparison}: missing": [f"{comparison} [more is not set]"]}


@pytest.mark.parametrize("size", [1, 3])
def test_pages_may_have_another_size_than_the_limit(check, size):
    class OwnSize(Proxy):
        def range(self, request):
            return self.forward(request._replace(limit=size) if request.limit else request)

    assert check(OwnSize, "pages").verdict == "holds"


class ClaimFails(Proxy):
    def txn(self, request):
        return self.forward(request._replace(compare=(request.compare[0]._replace(version=9),)))


@pytest.mark.parametrize(
    ("row", "fault"), [("compaction_key", ClaimFails), ("lease_expiry", LeaseIgnored), ("lease_replaced", LeaseIgnored)]
)
def test_what_an_accepted_difference_keeps_from_being_checked_is_unknown(check, monkeypatch, row, fault):
    wait = watch.WatchStream.wait  # Only the wait for an expiry has extra time.
    monkeypatch.setattr(watch.WatchStream, "wait", lambda stream, is_done, extra_s=0: not extra_s and wait(stream, is_done))
    with accept_keys(()) as acceptance:
        assert check(fault, row).verdict == "violated"
    with accept_keys([*acceptance.found]):
        assert check(fault, row).verdict == "unknown"


def test_a_watch_that_would_skip_a_write_is_unknown(check):
    class ListsAhead(Proxy):
        def range(self, request):
            response = self.forward(request)
            return response._replace(header=etcd.ResponseHeader(response.header.revision + 1))

    assert check(ListsAhead, "watch_events").verdict == "unknown"


def test_different_mistakes_in_a_sequence_have_different_names():
    a, b, c = Change(ADDED, "a", b"1", 1), Change(MODIFIED, "a", b"2", 2), Change(DELETED, "a", b"", 3)
    changed = [b._replace(**{field: value}) for field, value in (("type", ADDED), ("value", b"x"), ("revision", 9))]
    events = [[], [b, c], [a, c], [a, b], [a, b, b, c], [b, a, c], [a, b, c, a._replace(name="z")], *([a, x, c] for x in changed)]
    entry = Entry("a", b"1", 2)
    lists = [[], [entry, entry._replace(name="z")], [Entry("a", b"0", 1)], [Entry("a", b"2", 3)], [Entry("a", b"0", 2)]]
    for expected, wrong in (([a, b, c], events), ([entry], lists)):
        assert not [*list_differences(expected, expected, "az")]
        names = [{name for name, _ in list_differences(expected, got, "az")} for got in wrong]
        assert all(names)
        assert len(set().union(*names)) == sum(map(len, names))


def test_a_violation_that_ends_its_check_cannot_be_accepted(check):
    with accept_keys(["create"]) as acceptance:
        assert check(CreationOverwrites, "create").verdict == "violated"
    assert (acceptance.found, acceptance.too_wide) == ({}, {"create": []})
