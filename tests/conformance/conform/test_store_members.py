"""`conform store` and `record etcd` on two members, which are proxies before one reference store, and under faults.

The command of a fault only creates files. From them the second member learns when to be down, and when to show its planted bug.
"""

import json
import re
import signal
import time
from contextlib import contextmanager
from functools import partial
from types import SimpleNamespace

import pytest
from click.testing import CliRunner

from kubeproof.conformance.check import check_file
from kubeproof.conformance.cli.record import record_etcd
from kubeproof.conformance.commands.table import present
from kubeproof.conformance.conform.store import compaction, concurrency, progress, result
from kubeproof.conformance.conform.store.needs import SPANS
from kubeproof.conformance.conform.store.probe import COMPACTED, FUTURE
from kubeproof.conformance.record.etcd import custom_faults, endpoint, load, members, shared, workload
from kubeproof.conformance.record.etcd.client import UNAVAILABLE, Client, Failed, HashRequest
from kubeproof.conformance.record.etcd.custom_faults import Fault
from kubeproof.conformance.report.together import format_plain_text
from kubeproof.conformance.run.limits import Limits
from kubeproof.conformance.run.process.fault_commands import run_fault_command
from kubeproof.conformance.run.process.interruption import Interrupted, interrupt_on_signals
from kubeproof.conformance.run.results.result import InvalidInput
from kubeproof.conformance.run.settings.acceptance import accept_keys
from kubeproof.conformance.systems.etcd.histories import run
from kubeproof.impl.etcd.requests import DefragmentRequest, StatusRequest
from kubeproof.impl.store import requests as etcd
from kubeproof.impl.store.records import Event, EventType, KeyValue
from tests.conformance.conform import store_faults
from tests.conformance.conform.store_faults import Proxy, ProxyStream, is_put, with_put
from tests.conformance.conform.test_store import EVERYTHING, serving
from tests.sampling import sample, sample_first

OUT_OF_RANGE = 11
IDS = {"http://first": (7, 1), "http://second": (7, 2)}
"""Those of the cluster and of the member."""
URLS = "http://first,http://second"
OUTAGE = "touch down; until [ -e noticed ]; do sleep 0.05; done; sleep 0.3; touch back; rm down noticed"
UNTIL_SHOWN = f"{OUTAGE}; until [ -e shown ]; do sleep 0.05; done"
DOWN_UNTIL_SHOWN = "touch down; until [ -e shown ]; do sleep 0.05; done; rm down"


class Member(Proxy):
    """Fails while the file `down` exists. All connections to it share `state`."""

    def __init__(self, folder, state, *arguments):
        super().__init__(*arguments)
        self.folder = folder
        self.state = state

    def call(self, request):
        self.require_up()
        if found := re.match(rb"/kubeproof/\w+/(\d+)/fault/", getattr(request, "key", b"")):
            self.state.fault_number = int(found[1])
        return super().call(request)

    def idle(self, _stream):
        self.require_up()

    def require_up(self):
        if (self.folder / "down").exists():
            (self.folder / "noticed").touch()
            raise Failed(UNAVAILABLE, "connection refused")

    @property
    def is_back(self):
        return (self.folder / "back").exists()

    def show(self, times=1):
        """Note that the bug has occurred. After some times, the command `UNTIL_SHOWN` ends."""
        self.state.shown += 1
        if self.state.shown >= times:
            (self.folder / "shown").touch()

    def is_old(self, key):
        """Whether the fault is over, and the key belongs to a check that has started before it."""
        number = re.match(rb"/kubeproof/\w+/(\d+)/", key)
        return self.is_back and number and int(number[1]) < self.state.fault_number

    def is_in_history(self, key):
        return self.is_back and re.search(rb"/(hot|cold)/", key)


@pytest.fixture(scope="module")
def address():
    with serving() as url:
        yield url.removeprefix("http://")


@pytest.fixture
def connect(address, tmp_path, monkeypatch):
    """Makes the second member one of a class."""
    monkeypatch.chdir(tmp_path)
    monkeypatch.setattr(custom_faults, "CALM_S", 0.2)
    monkeypatch.setattr(members, "STALL_S", 1000)
    monkeypatch.setattr(progress, "WRITES", 5)
    monkeypatch.setattr(concurrency, "REQUESTS", 30)
    monkeypatch.setattr(concurrency, "RACES", 3)
    monkeypatch.setattr(compaction, "RETAINED", 4)
    monkeypatch.setattr(compaction, "CYCLES", 2)

    def connect(second, first=Proxy, ids=IDS):
        state = SimpleNamespace(fault_number=0, first_revision=0, shown=0)
        classes = {"http://first": first, "http://second": second}

        def make(url, *_):
            arguments = (tmp_path, state) if issubclass(classes[url], Member) else ()
            client = classes[url](*arguments, address, 30)
            client.fetch_ids = lambda _key: ids[url]
            return client

        monkeypatch.setattr(endpoint, "connect", make)

    return connect


@pytest.fixture
def check(connect, monkeypatch):
    """The watchers at the edges of the history cost much, and no planted bug here needs them."""

    def check(second, only, command=None, first=Proxy, rounds=1, *, has_edges=False, **more):
        if not has_edges:
            monkeypatch.setattr(load.Load, "start_watchers_at_edges", lambda *_, **__: None)
        connect(second, first)
        faults = [Fault("outage", command)] * rounds if command else []
        options = result.Options(compact=True, only=re.compile(f"^({only})$"), timeout_s=second.timeout_s, faults=faults)
        return result.check_store(URLS, options._replace(**more), Limits())

    return check


@pytest.fixture
def record(connect, tmp_path):
    def record(second, *faults):
        connect(second)
        words = ["--endpoint", "http://first", "--endpoint", "http://second", "--out", "run.ndjson", "--operations", "40"]
        words += [word for fault in faults for word in ("--custom-fault", fault)]
        done = CliRunner().invoke(record_etcd, words, standalone_mode=False, catch_exceptions=False)
        return done.return_value, done.output, check_file(str(tmp_path / "run.ndjson"), None, Limits())

    return record


def show(checked):
    return " ".join(format_plain_text([present(checked)]).split())


# ---- without faults

OF_ONE_MEMBER = [
    store_faults.CountOfPage,
    store_faults.UnconditionalDeletion,
    store_faults.CreationOverwrites,
    store_faults.PagesAtLatest,
    store_faults.UpdateAsCreation,
    store_faults.ProgressAhead,
    store_faults.CompactedAtLatest,
    store_faults.FirstLeaseKept,
    store_faults.StaleReplica,
]


@pytest.mark.parametrize("bug", sample(OF_ONE_MEMBER, OF_ONE_MEMBER[:2]), ids=lambda bug: bug.__name__)
def test_a_bug_of_the_second_member_alone_is_found(check, bug):
    checked = check(bug, bug.row)
    assert (checked.verdict, checked.property) == ("violated", bug.row), checked.message


class CachesRevision(Proxy):
    """Right when it is alone, as kine: a read without a result has the last revision that this server has seen."""

    seen = 0

    def call(self, request):
        response = super().call(request)
        if isinstance(request, etcd.RangeRequest) and not response.kvs and self.seen:
            return response._replace(header=etcd.ResponseHeader(self.seen))
        if isinstance(request, etcd.RangeRequest | etcd.TxnRequest):
            self.seen = max(self.seen, response.header.revision)
        return response


def test_a_member_that_is_right_alone_is_behind_another_one(check):
    with accept_keys(["revisions"]) as acceptance:
        checked = check(CachesRevision, "revisions")
    assert "at http://second: read of pods/absent: expected at least revision" in checked.message
    assert [*acceptance.found] == ["revisions: behind_another_member"]
    options = result.Options(only=re.compile("^revisions$"))
    assert result.check_store("http://second", options, Limits()).verdict == "holds"


@pytest.fixture(scope="module")
def other_address():
    with serving() as url:
        yield url.removeprefix("http://")


@pytest.mark.parametrize("ids", [[(0, 0), (0, 0)], [(7, 1), (7, 1)], [*IDS.values()]], ids=["no ids", "equal ids", "split brain"])
def test_members_that_share_no_data_are_violated_and_both_cleaned(address, other_address, monkeypatch, ids):
    ids_at = dict(zip((address, other_address), ids, strict=True))
    monkeypatch.setattr(Client, "fetch_ids", lambda client, _key: ids_at[client.address])
    checked = result.check_store(",".join(ids_at), result.Options(only=re.compile("^(create|list)$")), Limits())
    assert checked.details["properties"] == {"create": "violated", "list": "violated"}
    for each in ids_at:
        with Client(each) as client:
            assert not [pair for pair in client.call(EVERYTHING).kvs if pair.key.startswith(checked.details.prefix.encode())]


def test_members_of_different_clusters_are_invalid(connect):
    connect(Proxy, ids={"http://first": (10, 1), "http://second": (11, 2)})
    expected = "expected the members of one cluster, got http://first of cluster a and http://second of cluster b"
    checked = result.check_store(URLS, result.Options(), Limits())
    assert (checked.verdict, checked.message) == ("invalid", f"--endpoint: {expected}")
    done = CliRunner().invoke(record_etcd, ["--endpoint", URLS, "--out", "run.ndjson"])
    assert expected in done.output


@pytest.mark.parametrize(("second", "verdict"), [(Proxy, "holds"), (store_faults.CountOfPage, "violated")])
def test_a_member_under_two_names_counts_once_and_both_are_tested(connect, second, verdict):
    connect(second, ids=dict.fromkeys(IDS, (7, 1)))
    checked = result.check_store(URLS, result.Options(only=re.compile("^counts$")), Limits())
    assert (checked.verdict, checked.details.endpoints) == (verdict, ["http://first"])
    assert "one endpoint was tested" in show(checked)
    assert "http://second identifies itself as the same member as http://first" in show(checked)


def test_without_ids_only_equal_addresses_are_one_member():
    def make(name, address):
        client = SimpleClient(None)
        client.address = address
        client.fetch_ids = lambda _key: (0, 0)
        return endpoint.Endpoint(name, address, client)

    endpoints = [make("m1", "a"), make("m2", "b"), make("m3", "a")]
    assert endpoint.find_aliases(endpoints, "key") == {endpoints[2]: endpoints[0]}


# ---- the effect of a fault


@pytest.mark.parametrize("only", sample_first(["revisions|pages|watch_resumed|compacted_reads", "|".join(SPANS)]))
def test_a_correct_store_survives(check, only):
    checked = check(Member, only, OUTAGE, has_edges=True)
    assert checked.verdict == "holds", checked.message
    effects = ["requests failed at http://second"]
    [fault] = checked.details.faults
    assert (fault.name, fault.effects, fault.survived, fault.unchecked) == ("outage", effects, True, [])
    assert "no check has failed during or after these faults: outage" in show(checked)
    assert "the store does not tell whether the fault outage has caused a snapshot" in show(checked)
    assert "2 endpoints were tested" in show(checked)


def test_a_fault_that_changes_nothing_is_not_survived(check):
    checked = check(Member, "create", "true")
    assert (checked.verdict, checked.details["properties"]) == ("unknown", {"create": "holds"})
    assert "the fault outage changed nothing" in show(checked)
    assert "after these faults" not in show(checked)


def test_the_needs_that_are_not_checked_after_a_fault_are_named(check):
    checked = check(store_faults.CountOfPage, "counts|create|large_values", "true")
    assert "these needs were not checked again after each fault: counts" in show(checked)


def test_a_timeout_that_has_begun_before_the_command_is_no_effect(check, monkeypatch):
    take_symptoms = members.Members.take_symptoms
    calm = []

    def begin_calm(known):
        symptoms = take_symptoms(known)
        if not calm:
            calm.append(known)
            while not TimesOut.is_hanging:
                time.sleep(0.01)
        return symptoms

    class TimesOut(Proxy):
        is_hanging = False

        def txn(self, request):
            if calm and not TimesOut.is_hanging:
                TimesOut.is_hanging = True
                end_s = calm[0].waited_s + 1.5 * custom_faults.CALM_S
                while calm[0].waited_s < end_s:
                    time.sleep(0.01)
                raise Failed(UNAVAILABLE, "Deadline Exceeded")
            return self.forward(request)

    monkeypatch.setattr(members.Members, "take_symptoms", begin_calm)
    assert check(TimesOut, "create", "true").details.faults[0].effects == []


@pytest.mark.parametrize(
    ("clock_s", "waited_s", "symptoms"),
    [(0, 0, [members.UNANSWERED]), (2, 2, [members.UNANSWERED, members.STALLED]), (2, 0.1, [])],
    ids=["refused", "paused", "this machine has stalled"],
)
def test_a_timeout_is_a_symptom_only_if_the_main_thread_has_waited(monkeypatch, clock_s, waited_s, symptoms):
    def ask(*_):
        known.waited_s += waited_s
        return {"err": {"code": UNAVAILABLE, "msg": "no response"}}

    monkeypatch.setattr(members, "time", SimpleNamespace(monotonic=iter([0, clock_s]).__next__))
    member = endpoint.Endpoint("", "", SimpleClient(ask))
    known = members.Members([member])
    known.ask(member, "Range", {})
    assert ([symptom.kind for symptom in known.take_symptoms()], known.down) == (symptoms, {member})


class Electing(Member):
    def require_up(self):
        (self.folder / "noticed").touch()

    def other(self, request):
        response = self.forward(request)
        return response._replace(raft_term=1 + self.is_back) if isinstance(request, StatusRequest) else response


def test_an_election_is_an_effect(check):
    assert check(Electing, "create", OUTAGE, Electing).details.faults[0].effects == ["the members held an election"]


def test_a_stall_is_a_symptom_only_by_the_time_that_the_main_thread_has_waited():
    def ask(seconds, *_):
        known.waited_s += seconds
        return {"resp": {}}

    slow, fast = (endpoint.Endpoint("", "", SimpleClient(partial(ask, seconds))) for seconds in (1, 0.1))
    known = members.Members([slow, fast])
    for member in known.all:
        known.ask(member, "Range", {})
    assert known.take_symptoms() == [(slow, members.STALLED)]


class SimpleClient:
    def __init__(self, ask):
        self.ask = ask


def test_a_member_that_stays_down_is_unknown_and_no_fault_follows(connect, tmp_path, monkeypatch):
    monkeypatch.setattr("kubeproof.conformance.conform.store.campaign.RECOVERY_FACTOR", 0.05)
    connect(Member)
    faults = [Fault("kill", "touch down"), Fault("next", "touch ran")]
    checked = result.check_store(URLS, result.Options(only=re.compile("^list$"), timeout_s=30, faults=faults), Limits())
    assert (checked.verdict, checked.details.faults[0].survived) == ("unknown", False)
    assert "after the fault kill, http://second does not respond; these faults were not injected: next" in checked.message
    assert "keys may be left" not in checked.message
    assert not (tmp_path / "ran").exists()


def test_a_command_that_fails_is_bad_input(check):
    with pytest.raises(InvalidInput, match="outage: expected exit code 0, got 3: no such member"):
        check(Member, "create", "echo no such member; exit 3")


def test_after_a_signal_the_command_ends_its_fault_and_no_key_remains(check, address, tmp_path):
    def list_keys():
        with Client(address) as client:
            return [pair.key for pair in client.call(EVERYTHING).kvs]

    before = list_keys()
    with pytest.raises(KeyboardInterrupt), interrupt_on_signals():
        check(Member, "list", "touch down; kill -TERM $PPID; sleep 0.5; rm down; touch back")
    assert ((tmp_path / "back").exists(), list_keys()) == (True, before)


def test_an_interrupted_test_keeps_its_findings_and_passes_nothing_unfinished(check):
    with pytest.raises(Interrupted) as raised, interrupt_on_signals():
        check(store_faults.CountOfPage, "counts|large_values", "kill -TERM $PPID")
    checked = raised.value.result
    assert checked.details["properties"] == {"counts": "violated", "large_values": "unknown"}
    assert "the test was interrupted before the end of these faults: outage" in show(checked)


def test_an_interruption_before_the_first_line_of_a_history_is_no_violation(check, monkeypatch):
    def interrupt(*_):
        raise KeyboardInterrupt

    monkeypatch.setattr("kubeproof.conformance.conform.store.campaign.connect_all", interrupt)
    with pytest.raises(Interrupted) as raised:
        check(Member, "create", "true")
    assert raised.value.result.verdict == "unknown", raised.value.result.message


def test_a_costly_check_comes_after_the_faults_and_counts_against_them(check):
    class Shrunk(Member, store_faults.SmallColumn):
        def txn(self, request):
            return super().txn(request) if self.is_back else self.forward(request)

    checked = check(Shrunk, "create|large_values", OUTAGE)
    assert (checked.property, checked.details.faults[0].survived) == ("large_values", False)
    assert checked.message.startswith("after the fault outage, at ")


def test_a_later_history_names_the_fault_before_it(check):
    class Late(Member):
        def txn(self, request):
            is_late = self.is_back and b"/linearizable/" in request.compare[0].key
            return self.forward(with_put(request, value=b"older") if is_late else request)

    checked = check(Late, "linearizable", OUTAGE)
    assert "the last fault before it was the fault outage" in checked.message


@pytest.mark.parametrize("number", [signal.SIGINT, signal.SIGHUP])
def test_the_signals_of_a_terminal_do_not_stop_a_command(number):
    with run_fault_command("pause", f"kill -{number:d} $$", 60) as shell:
        assert shell.wait() == 0


@pytest.mark.parametrize("text", ["etcdctl --user root:secret defrag", "etcdctl --user root:secret --debug=true defrag"])
def test_a_command_without_a_name_is_not_quoted(text):
    with pytest.raises(InvalidInput, match="expected NAME=COMMAND") as raised:
        CliRunner().invoke(
            record_etcd, ["--endpoint", "", "--out", "-", "--custom-fault", text], standalone_mode=False, catch_exceptions=False
        )
    assert "secret" not in str(raised.value)


# ---- moments


def test_without_consent_nothing_is_done_to_the_whole_store(check):
    sent = set()

    class Noting(Member):
        def call(self, request):
            sent.add(type(request))
            return super().call(request)

    checked = check(Noting, "create", OUTAGE, Noting, rounds=2, compact=False)
    assert checked.verdict == "holds", checked.message
    assert sent.isdisjoint({etcd.CompactionRequest, DefragmentRequest, HashRequest})
    assert "not tried without --compact: a fault within a compaction" in show(checked)
    assert "not tried without --stress: a fault after a defragmentation" in show(checked)


@pytest.mark.parametrize("rounds", sample_first([1, 3]))
def test_a_store_without_maintenance_calls_misses_their_moments_and_holds(check, rounds):
    class Plain(Member):
        def call(self, request):
            if isinstance(request, DefragmentRequest | HashRequest):
                raise Failed(store_faults.UNKNOWN, "not supported")
            return super().call(request)

    checked = check(Plain, "create", OUTAGE, rounds=rounds, stress=True)
    assert checked.verdict == "holds", checked.message
    assert "0 of 1 after a defragmentation" in show(checked)
    assert ("0 of 1 among forced commits" in show(checked)) == (rounds == 3)


@pytest.mark.parametrize(("delay", "hits"), sample_first([("true", 1), ("until [ -e missed ]; do sleep 0.05; done", 0)]))
def test_a_fault_hits_its_moment_only_if_it_acts_immediately(check, monkeypatch, tmp_path, delay, hits):
    await_end = custom_faults._Injection._await_end

    def let_act(*arguments):
        (tmp_path / "missed").touch()
        await_end(*arguments)
        (tmp_path / "missed").unlink()

    monkeypatch.setattr(custom_faults._Injection, "_await_end", let_act)
    monkeypatch.setattr(custom_faults, "AIM_S", 60 if hits else 0)
    monkeypatch.setattr(custom_faults, "STALL_S", 60)
    checked = check(Member, "revisions|past_reads", f"{delay}; {OUTAGE}", rounds=2)
    assert checked.verdict == "holds", checked.message
    assert f"faults that hit their moment: {hits} of 1 within a compaction" in show(checked)


# ---- bugs that only a fault shows


class ColdKeyLost(Member):
    row = "list"

    def range(self, request):
        response = self.forward(request)
        return response._replace(kvs=response.kvs[1:]) if self.is_old(request.key) else response


class RevisionOfOldKeys(Member):
    row = "revisions"

    def range(self, request):
        response = self.forward(request)
        return response._replace(header=etcd.ResponseHeader(1)) if self.is_old(request.key) else response


class HistoryLost(Member):
    row = "past_reads"

    def range(self, request):
        return self.forward(request._replace(revision=0) if self.is_old(request.key) else request)


class PagesLost(HistoryLost):
    row = "pages"


class OldEventLost(Member):
    row = "watch_resumed"

    def event(self, event):
        return None if self.is_old(event.kv.key) and event.kv.key.endswith(b"a-1") else event


class PreviousValuesLost(Member):
    row = "watch_previous_values"

    def event(self, event):
        return event._replace(prev_kv=None) if self.is_old(event.kv.key) else event


class LeasesRevoked(Member):
    row = "lease_expiry"

    def range(self, request):
        if self.is_old(request.key):
            for pair in self.forward(request).kvs:
                self.forward(etcd.LeaseRevokeRequest(pair.lease))
        return self.forward(request)


class ExpiryUnnoticed(Member):
    row, timeout_s = "lease_expiry", 3

    def event(self, event):
        return None if self.is_old(event.kv.key) and not event.kv.value else event


class FormerLeaseAttached(Member):
    row = "lease_replaced"

    def range(self, request):
        response = self.forward(request)
        return response._replace(kvs=()) if self.is_old(request.key) and request.key.endswith(b"renewed") else response


class CompactionForgotten(Member):
    row = "compacted_reads"

    def range(self, request):
        try:
            return self.forward(request)
        except Failed as failure:
            if str(failure) != COMPACTED or not self.is_old(request.key):
                raise
            return self.forward(request._replace(revision=0))


class WatchForgetsCompaction(Member):
    row, timeout_s = "compacted_watch", 2

    def watch_request(self, request):
        if self.is_old(getattr(request, "key", b"")):
            return [request._replace(start_revision=self.forward(EVERYTHING._replace(limit=1)).header.revision)]
        return [request]


ACROSS = [
    ColdKeyLost,
    CompactionForgotten,
    RevisionOfOldKeys,
    HistoryLost,
    PagesLost,
    OldEventLost,
    PreviousValuesLost,
    LeasesRevoked,
    ExpiryUnnoticed,
    FormerLeaseAttached,
    WatchForgetsCompaction,
]


def test_each_check_that_spans_a_fault_has_a_planted_bug():
    assert {bug.row for bug in ACROSS} == SPANS.keys()


@pytest.mark.parametrize("bug", sample(ACROSS, ACROSS[:2]), ids=lambda bug: bug.__name__)
def test_damage_to_what_was_written_before_a_fault_is_found(check, bug):
    with accept_keys([bug.row]) as acceptance:
        checked = check(bug, bug.row, OUTAGE)
    assert acceptance.found
    assert all(re.fullmatch(f"{bug.row}: .+ across a fault", key) for key in acceptance.found)
    assert checked.message.startswith("after the fault outage, at http://second: ")
    assert not checked.details.faults[0].survived


class InterruptedCompaction(Member):
    """Applies each compaction under the fault, but its response is lost."""

    excess = 0

    def call(self, request):
        if isinstance(request, etcd.CompactionRequest) and not request.physical:
            self.forward(etcd.PutRequest(b"/other"))  # The next revision must exist.
            self.forward(request._replace(revision=request.revision + self.excess))
            self.show(times=2)
            raise Failed(UNAVAILABLE, "connection reset")
        return Proxy.call(self, request)


class InterruptedCompactionGoesTooFar(InterruptedCompaction):
    excess = 1


@pytest.mark.parametrize(("member", "verdict"), [(InterruptedCompaction, "holds"), (InterruptedCompactionGoesTooFar, "violated")])
def test_compactions_go_on_under_a_fault(check, monkeypatch, member, verdict):
    monkeypatch.setattr(load, "CHORE_S", 0.01)
    checked = check(member, "compacted_reads", "until [ -e shown ]; do sleep 0.05; done", member)
    assert checked.details["properties"] == {"compacted_reads": verdict}, checked.message


class CatchingUp(Member):
    """While it is down, its old watches are silent, and it is behind the start of new ones."""

    @contextmanager
    def watch(self):
        with Client.watch(self) as stream:
            yield (
                BehindStream(self, stream) if (self.folder / "noticed").exists() and self.is_down else PausedStream(self, stream)
            )

    @property
    def is_down(self):
        return (self.folder / "down").exists()

    def idle(self, _stream):
        pass

    def catch_up(self, _prefix, start):
        """Return the first response to a watch from a revision."""
        return etcd.WatchResponse(etcd.ResponseHeader(start - 1))


class ProgressBeforeStart(CatchingUp):
    def catch_up(self, prefix, start):
        return super().catch_up(prefix, start - 1)


class EventBeforeStart(CatchingUp):
    def catch_up(self, prefix, start):
        event = Event(EventType.DELETE, KeyValue(f"{prefix}hot/0".encode(), mod_revision=start - 1))
        return super().catch_up(prefix, start)._replace(events=(event,))


class PausedStream(ProxyStream):
    def receive_message(self, limit_s):
        return time.sleep(0.01) if self.proxy.is_down else super().receive_message(limit_s)


class BehindStream(ProxyStream):
    is_catching_up = False

    def send(self, req):
        self.create = req.get("create_request") or self.create
        super().send(req)

    def receive_message(self, limit_s):
        if self.is_catching_up:
            self.is_catching_up = False
            self.proxy.show()
            return self.proxy.catch_up(self.create["key"], self.create["start_revision"])
        response = super().receive_message(limit_s)
        self.is_catching_up = bool(response and response.created)
        return response


@pytest.mark.parametrize(
    ("member", "need"), [(CatchingUp, None), (ProgressBeforeStart, "progress_in_order"), (EventBeforeStart, "watch_events")]
)
def test_a_member_that_is_behind_gets_a_watch_from_a_later_revision(check, monkeypatch, member, need):
    monkeypatch.setattr(workload, "STAY_S", 0.05)
    checked = check(member, "create", DOWN_UNTIL_SHOWN)
    assert checked.details["properties"][need or "create"] == ("violated" if need else "holds"), checked.message
    assert checked.details.faults[0].survived == (need is None)


class CountsAfterRestart(Member):
    def range(self, request):
        response = self.forward(request)
        return response._replace(count=0) if self.is_back and b"/counts/" in request.key else response


def test_needs_are_checked_again_after_a_fault(check):
    assert check(CountsAfterRestart, "counts", OUTAGE).message.startswith("after the fault outage, at http://second: count")


class WrongHeaders(Member):
    """A known difference, beside which the other bugs must be found."""

    def range(self, request):
        response = self.read(request)
        is_get = re.search(rb"/(hot|cold)/.", request.key)
        return response._replace(header=etcd.ResponseHeader(1)) if is_get and not response.kvs else response

    def read(self, request):
        return self.forward(request)


class FirstReadIsStale(WrongHeaders):
    """Responds once from before the outage, which only the very first request after it can see."""

    row = "linearizable"

    def read(self, request):
        if self.is_back and request.range_end and not self.state.shown:
            self.show()
            old = self.state.first_revision
            return self.forward(request._replace(revision=old))._replace(header=etcd.ResponseHeader(old))
        return self.forward(request)

    def txn(self, request):
        response = self.forward(request)
        self.state.first_revision = self.state.first_revision or response.header.revision
        return response


class WriteLost(WrongHeaders):
    row = "linearizable"

    def txn(self, request):
        if self.is_in_history(request.compare[0].key) and is_put(request):
            response = self.forward(with_put(request, value=b"older"))
            if response.succeeded:
                self.show(times=15)  # The next write may cover it before a client has read it.
            return response
        return self.forward(request)


class EventLost(WrongHeaders):
    row = "watch_events"

    def event(self, event):
        if self.is_in_history(event.kv.key) and event.kv.mod_revision % 3 == 0:
            return self.show(times=5)
        return event


class BehindItsOwnResponses(WrongHeaders):
    row = "past_reads"

    def read(self, request):
        if request.revision and self.is_in_history(request.key):
            self.show()
            raise Failed(OUT_OF_RANGE, FUTURE)
        return self.forward(request)


KNOWN = [f"linearizable: header_revision {kind} get of an absent key" for kind in ("behind", "behind_another_member")]
UNDER = [FirstReadIsStale, EventLost, WriteLost, BehindItsOwnResponses]


@pytest.mark.parametrize("bug", sample(UNDER, UNDER[:2]), ids=lambda bug: bug.__name__)
def test_an_accepted_difference_hides_no_bug_under_a_fault(check, monkeypatch, bug):
    monkeypatch.setattr(load, "PACE_S", 0.005)
    with accept_keys([*KNOWN, "linearizable"]):
        checked = check(bug, "create", UNTIL_SHOWN)
    assert checked.details["properties"][bug.row] == "violated", checked.message
    assert checked.message.startswith("in the test of the fault outage: ")
    assert "http://second" in checked.message or bug in (WriteLost, BehindItsOwnResponses)


def test_a_violation_under_one_fault_hides_none_under_the_next(connect, monkeypatch):
    monkeypatch.setattr(load, "PACE_S", 0.005)
    connect(BehindItsOwnResponses)
    faults = [Fault("first", UNTIL_SHOWN), Fault("second", f"rm shown; {UNTIL_SHOWN}")]
    checked = result.check_store(URLS, result.Options(only=re.compile("^create$"), timeout_s=30, faults=faults), Limits())
    for name in ("first", "second"):
        assert f"in the test of the fault {name}: a read at a revision" in show(checked)


def test_each_conflict_of_one_history_is_shown_or_counted(check):
    checked = check(WrongValues, "linearizable")
    [need] = [need for need in checked.details.needs if need.id == "linearizable"]
    assert len(need.further) > 1
    need.further += [f"conflict {number}" for number in range(5)]
    assert f"--json lists all {1 + len(need.further)} violations of this need" in show(checked)


def test_a_failed_write_names_the_member_that_got_it(check):
    checked = check(store_faults.SmallColumn, "large_values")
    assert checked.message == "at http://first: a request to http://second failed: data too long"


def test_a_known_difference_alone_can_be_accepted(check):
    with accept_keys(()) as acceptance:
        assert check(WrongHeaders, "linearizable").verdict == "violated"
    assert acceptance.found.keys() <= {*KNOWN}
    with accept_keys(KNOWN):
        assert check(WrongHeaders, "linearizable", OUTAGE).verdict == "holds"


class WrongValues(Proxy):
    def txn(self, request):
        return self.forward(with_put(request, value=b"older"))


class NoPreviousValues(Proxy):
    def event(self, event):
        return event._replace(prev_kv=event.prev_kv and event.prev_kv._replace(value=b"wrong"))


@pytest.mark.parametrize(
    ("bug", "key"), [(WrongHeaders, "linearizable"), (WrongValues, "linearizable"), (NoPreviousValues, "watch_previous_values")]
)
def test_a_stored_file_that_accepts_a_whole_need_accepts_nothing(connect, bug, key):
    connect(bug)
    with accept_keys([key]) as acceptance:
        checked = result.check_store("http://second", result.Options(only=re.compile("^linearizable$")), Limits())
    assert (checked.verdict, [*acceptance.too_wide]) == ("violated", [key])


def test_an_update_never_accepts_linearizable_as_a_whole(connect):
    connect(WrongValues)
    with accept_keys(()) as acceptance:
        checked = result.check_store("http://second", result.Options(only=re.compile("^linearizable$")), Limits())
    assert (checked.property, "linearizable" in acceptance.found) == ("linearizable", False)


# ---- recordings


def test_a_recording_uses_all_members_and_avoids_one_that_is_down(record, tmp_path):
    code, output, checked = record(Member, f"outage={OUTAGE}")
    assert (code, checked.verdict) == (0, "holds"), checked.message
    assert "the fault outage took effect: requests failed at http://second\n" in output
    events = [json.loads(line) for line in (tmp_path / "run.ndjson").read_text().splitlines()[1:]]
    users = {(event["actor"], event["args"]["member"]) for event in events if "member" in event.get("args", ())}
    assert users >= {("client-0", "m1"), ("client-0", "m2"), ("watcher-0", "m1"), ("watcher-1", "m2"), ("watcher-2", "m1")}
    assert sum("unknown" in event.get("args", ()) for event in events) <= 1


def test_a_recording_says_that_a_fault_has_changed_nothing(record):
    code, output, checked = record(Member, "typo=true")
    assert (code, checked.verdict) == (2, "holds")
    assert "the fault typo changed nothing" in output


class Silent(Member):
    def watch_response(self, response):
        if self.is_back and response.events:
            self.show()
        return None if self.is_back and not response.created else response


def test_a_watch_that_falls_silent_is_recorded_as_such(record, monkeypatch, tmp_path):
    monkeypatch.setattr(load, "CATCH_UP_S", 2)
    monkeypatch.setattr(run, "DELIVERY_DEADLINE_MS", 1000)
    code, output, checked = record(Silent, f"outage={UNTIL_SHOWN}", "next=touch ran")
    assert (code, checked.property) == (2, "watch_alive")
    assert "a watch at http://second has fallen silent" in output
    assert not (tmp_path / "ran").exists()


def test_an_interruption_blames_no_watch_that_is_still_behind(check, monkeypatch):
    monkeypatch.setattr(run, "DELIVERY_DEADLINE_MS", 100)
    with pytest.raises(Interrupted) as raised, interrupt_on_signals():
        check(Silent, "create", "touch back; until [ -e shown ]; do sleep 0.05; done; sleep 1; kill -TERM $PPID")
    assert raised.value.result.verdict == "unknown", raised.value.result.message


def test_the_watch_of_a_member_that_stays_down_is_not_blamed(record, monkeypatch):
    monkeypatch.setattr(shared, "RECOVERY_S", 2)
    monkeypatch.setattr(run, "DELIVERY_DEADLINE_MS", 1000)
    code, output, checked = record(Member, "kill=touch down")
    assert (code, checked.verdict) == (2, "holds"), checked.message
    assert "at the end, http://second does not respond" in output
