"""Minimal reproductions of the bugs found in etcd (findings), for `kubeproof record etcd --scenario NAME`.

Each scenario sends a few fixed requests to a fresh etcd on loopback, and reports whether that binary has the bug. `SCENARIOS`,
at the end, lists them.

Most are recorded as a "case": one JSON line with the responses, whether the server panicked, and whether it serves again after
a restart on the same data. `kubeproof check` compares a case with impl/store. Scenarios with
watches or three members are recorded as a Run.
"""

import json
import time
from collections.abc import Callable
from contextlib import ExitStack
from dataclasses import dataclass
from typing import Any, BinaryIO

from kubeproof.conformance.record.etcd.client import JSON, Client, Stream
from kubeproof.conformance.record.etcd.server import START_S, Cluster, EtcdFailed, Member, run_etcd_cluster
from kubeproof.conformance.record.etcd.traffic import MethodAndRequest
from kubeproof.conformance.run.run import Event, Header, RunWriter
from kubeproof.conformance.systems.etcd.recording import UNAVAILABLE, classify_outcome
from kubeproof.impl.store.versions import Version

EVERY_KEY = {"key": "\0", "range_end": "\0"}
EXIT_TIMEOUT_S = 5.0
SYNC_WAIT_S = 0.3
"""Time enough for watches to be canceled and to catch up: the server looks at them every 100 ms."""
SERVES = "serves"
DIES_AGAIN = "dies again"


@dataclass(frozen=True, slots=True)
class Scenario:
    """The reproduction of one bug. `seen_in` has the release lines whose latest releases (3.4.23, 3.5.33, 3.6.14, 3.7.4) have
    it.
    """

    about: str
    seen_in: frozenset[Version]
    record: Callable[[str, str, BinaryIO], bool]
    """Takes the scenario's name, the binary and the output file. Returns whether the bug was reproduced. Raises EtcdFailed."""


# ---- requests and responses


def _make_case_recorder(
    steps: tuple[MethodAndRequest, ...], is_reproduced: Callable[[JSON], bool]
) -> Callable[[str, str, BinaryIO], bool]:
    def record(name: str, binary: str, file: BinaryIO) -> bool:
        case = run_case(name, binary, steps)
        file.write(json.dumps(case).encode() + b"\n")
        return is_reproduced(case)

    return record


def run_case(name: str, binary: str, steps: tuple[MethodAndRequest, ...]) -> JSON:
    """Send the requests to a new server; if it panics, start it again. Raises EtcdFailed."""
    with run_etcd_cluster(binary) as cluster:
        [member] = cluster.members
        case: JSON = {"case": name, "server": cluster.version, "steps": []}
        with member.connect() as client:
            for op, req in steps:
                line = client.ask(op, req)
                case["steps"].append(line)
                if line.get("err", {}).get("code") == UNAVAILABLE:
                    return case | _investigate_crash(member)
        return case


def _investigate_crash(member: Member) -> JSON:
    """Restart a member that has crashed, and return the fields of a case that describe its panic and recovery."""
    if not member.wait_for_exit(EXIT_TIMEOUT_S):
        raise EtcdFailed(f"{member.name} does not respond, but has not exited")
    crash: JSON = {"server_died": True, "panic": member.read_last_message()}
    member.start()
    deadline = time.monotonic() + START_S
    while member.is_running and time.monotonic() < deadline:
        with member.connect() as client:
            exchange = client.ask("Range", EVERY_KEY)
            if "resp" in exchange:
                return crash | {"after_restart_on_same_data": SERVES, "full_range_after_restart": exchange["resp"]}
        time.sleep(0.05)
    return crash | {"after_restart_on_same_data": DIES_AGAIN}


def _put(key: str, value: str) -> MethodAndRequest:
    return "Put", {"key": key, "value": value}


def _make_txn(*operations: JSON) -> MethodAndRequest:
    return "Txn", {"success": list(operations)}


def _is_accepted(case: JSON) -> bool:
    """Whether the server has accepted a transaction."""
    return any(step["op"] == "Txn" and "resp" in step for step in case["steps"])


DELETE_FROM_A: JSON = {"request_delete_range": {"key": "a", "range_end": "\0"}}

put_without_previous = (
    _put("a", "1"),
    _make_txn(DELETE_FROM_A, {"request_put": {"key": "a", "ignore_value": True}}),
)
two_changes_open_range = (
    _put("a", "1"),
    _make_txn(DELETE_FROM_A, {"request_put": {"key": "a", "value": "2"}}),
    ("Range", EVERY_KEY),
)
two_changes_nested = (
    _make_txn(
        {"request_txn": {"success": [{"request_put": {"key": "a", "value": "1"}}]}},
        {"request_txn": {"success": [{"request_delete_range": {"key": "a"}}]}},
    ),
    ("Range", EVERY_KEY),
)
live_key_compacted = (
    _put("a", "1"),
    _make_txn(DELETE_FROM_A, {"request_put": {"key": "a", "value": "2"}}),
    ("Compact", {"revision": 3, "physical": True}),
    ("Range", {"key": "a"}),
)
write_and_read_the_past = _make_txn({"request_put": {"key": "b", "value": "3"}}, {"request_range": {"key": "a", "revision": 2}})
unknown_sort_target = (
    _put("a", "1"),
    _put("b", "2"),
    ("Range", {**EVERY_KEY, "sort_target": 9}),
)


def record_diverging_members(name: str, binary: str, file: BinaryIO) -> bool:
    """Send one of three members a transaction that writes and reads a compacted revision; then read from each member locally.

    Returns whether their keys differ.
    """
    with run_etcd_cluster(binary, 3) as cluster, ExitStack() as closing:
        recorder = _Recorder(name, cluster, file)
        clients = [closing.enter_context(member.connect()) for member in cluster.members]
        for op, req in (_put("a", "1"), _put("a", "2"), ("Compact", {"revision": 3}), write_and_read_the_past):
            recorder.send(clients[0], 0, op, req)
        time.sleep(SYNC_WAIT_S)
        local_reads = [
            recorder.send(client, index, "Range", {"key": "b", "serializable": True}) for index, client in enumerate(clients)
        ]
    return len({json.dumps(line.get("resp", {}).get("kvs"), sort_keys=True) for line in local_reads}) > 1


class _Recorder:
    """Writes the Run of a scenario."""

    def __init__(self, name: str, cluster: Cluster, file: BinaryIO) -> None:
        options = {"scenario": name, "server": cluster.version}
        self._writer = RunWriter(file, Header(system="etcd", source="kubeproof record etcd", options=options))
        for member in cluster.members:
            self.write("start", member.name)

    def write(self, action: str, actor: str, **args: Any) -> None:
        self._writer.write(Event(action=action, actor=actor, args=args or None))

    def send(self, client: Client, index: int, op: str, req: JSON) -> JSON:
        """Send a request to the member with the given index, record it, and return it together with its response."""
        self.write("invoke", "client-0", member=f"m{index + 1}", op=op, req=req)
        line = client.ask(op, req)
        self.write("return", "client-0", **classify_outcome(line))
        return line


# ---- watches


def record_ignored_progress_request(name: str, binary: str, file: BinaryIO) -> bool:
    """Request progress on a stream with a synced watch and one that a compaction has canceled.

    Return whether there is no response until the client also cancels the canceled watch.
    """
    with run_etcd_cluster(binary) as cluster, cluster.members[0].connect() as client:
        recorder = _Recorder(name, cluster, file)
        for op, req in (_put("a", "1"), _put("a", "2"), ("Compact", {"revision": 3, "physical": True})):
            recorder.send(client, 0, op, req)
        with client.watch() as stream:
            watch = _Watch(stream, recorder)
            watch.send({"create_request": {"key": "a"}})
            before = watch.send({"progress_request": {}})
            canceled = watch.send({"create_request": {"key": "a", "start_revision": 1}})
            dead = next((response.get("watch_id", 0) for response in canceled if response.get("canceled")), None)
            while_dead = watch.send({"progress_request": {}})
            watch.send({"cancel_request": {"watch_id": dead}})
            after = watch.send({"progress_request": {}})
    if dead is None or not before or not after:
        raise EtcdFailed("expected a canceled watch, and progress without it")
    return not while_dead


class _Watch:
    """A watch stream whose requests and responses are recorded."""

    def __init__(self, stream: Stream, recorder: _Recorder) -> None:
        self._stream = stream
        self._recorder = recorder

    def send(self, req: JSON) -> list[JSON]:
        """Send a request, and return all responses that it causes."""
        self._recorder.write("watch_request", "watcher-m1", member="m1", req=req)
        self._stream.send(req)
        responses = []
        while (response := self._stream.receive(SYNC_WAIT_S)) is not None:
            responses.append(response)
            self._recorder.write("watch_response", "watcher-m1", resp=responses[-1])
        return responses


# ---- all scenarios

ALL = frozenset(Version)

SCENARIOS = {
    "put-without-previous": Scenario(
        "a transaction crashes every member, and again at each start",
        ALL,
        _make_case_recorder(put_without_previous, lambda case: case.get("after_restart_on_same_data") == DIES_AGAIN),
    ),
    "two-changes-open-range": Scenario(
        "etcd accepts a transaction that changes a key twice, by a put and a deletion of all keys from it on",
        ALL,
        _make_case_recorder(two_changes_open_range, _is_accepted),
    ),
    "two-changes-nested": Scenario(
        "etcd accepts a transaction that changes a key twice, by a put and a later nested deletion",
        ALL,
        _make_case_recorder(two_changes_nested, _is_accepted),
    ),
    "live-key-compacted": Scenario(
        "a compaction removes a live key that one revision has changed twice: a read crashes the member, then the key is lost",
        ALL - {Version.V3_4},
        _make_case_recorder(
            live_key_compacted,
            lambda case: "full_range_after_restart" in case and not case["full_range_after_restart"].get("kvs"),
        ),
    ),
    "members-differ": Scenario(
        "one member rejects a transaction that the others apply", ALL - {Version.V3_7}, record_diverging_members
    ),
    "silent-progress": Scenario(
        "a canceled watch leaves progress requests without a response", ALL - {Version.V3_4}, record_ignored_progress_request
    ),
    "unknown-sort-target": Scenario(
        "a range with an unknown sort target crashes the member",
        frozenset((Version.V3_4, Version.V3_5)),
        _make_case_recorder(unknown_sort_target, lambda case: bool(case.get("server_died"))),
    ),
}
