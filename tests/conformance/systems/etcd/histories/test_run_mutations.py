"""Every edit of a Run of etcd is detected, or is legal for a reason in the table. The reference store makes the Run."""

import io
import json
from collections.abc import Iterable
from itertools import count
from pathlib import Path
from typing import Any

import msgspec
import pytest

from kubeproof.conformance.check import check_file
from kubeproof.conformance.run.limits import Limits
from kubeproof.conformance.systems.etcd.recording import Recording
from kubeproof.conformance.systems.store.recorded_responses import recorded
from kubeproof.conformance.systems.store.recorded_responses.convert import convert_request, convert_watch_request
from kubeproof.impl.store import Server
from tests.conformance.histories.mutation import Edit, Legal, Lines, edits, outcomes, sample

ALL = {"key": "\0", "range_end": "\0"}
READ_ALL = "Range", ALL
SCRIPT: list[tuple[str, dict[str, Any]]] = [
    ("Watch", ALL | {"start_revision": 1, "prev_kv": True}),
    ("LeaseGrant", {"TTL": 100, "ID": 7}),
    ("Put", {"key": "a", "value": "1", "lease": 7}),
    ("Watch", {"key": "a"}),
    ("Put", {"key": "b", "value": "2"}),
    ("Put", {"key": "a", "value": "3", "lease": 7, "prev_kv": True}),
    ("Watch", ALL | {"start_revision": 2, "filters": ["NOPUT"]}),
    ("Range", ALL | {"limit": 1}),
    ("Range", {"key": "a", "serializable": True}),
    ("Range", ALL | {"revision": 3}),
    ("Range", {"key": "a", "revision": 9}),
    ("LeaseKeepAlive", {"ID": 7}),
    ("LeaseTimeToLive", {"ID": 7, "keys": True}),
    ("LeaseLeases", {}),
    (
        "Txn",
        {
            "compare": [{"key": "b", "target": "MOD", "mod_revision": 3}],
            "success": [
                {"request_put": {"key": "c", "value": "4"}},
                {"request_delete_range": {"key": "b", "prev_kv": True}},
                {"request_range": {"key": "a", "revision": 2}},
            ],
        },
    ),
    ("Txn", {"compare": [{"key": "c", "version": 5}], "failure": [{"request_range": {"key": "c", "serializable": True}}]}),
    ("Progress", {}),
    ("Compact", {"revision": 3}),
    ("Compact", {"revision": 3}),
    ("Range", {"key": "a", "revision": 2}),
    ("Watch", {"key": "a", "start_revision": 2}),
    ("Lost", {"key": "c", "value": "5"}),
    ("LeaseRevoke", {"ID": 7}),
    READ_ALL,
    ("DeleteRange", ALL | {"prev_kv": True}),
    ("Progress", {}),
    READ_ALL,
    ("Lost", {"key": "a", "value": "6"}),
    ("Progress", {}),
]
"""`Lost` is a put whose response does not arrive."""


def run_of(script: Iterable[tuple[str, dict[str, Any]]]) -> Lines:
    """The events of a Run, in which the reference store serves one request after the other."""
    file, server, clock = io.BytesIO(), Server.alone(), count()
    recording = Recording(file, "test", {}, lambda: next(clock))
    stream = recording.open_stream("m1")
    server.watches.open_stream(0)
    for op, req in script:
        if op in ("Watch", "Progress"):
            step = recorded.Progress() if op == "Progress" else msgspec.convert({"do": "create", "req": req}, recorded.Create)
            watch_request = convert_watch_request(step)
            assert watch_request is not None
            stream.write_request(watch_request)
            server.watches.request(0, watch_request)
        else:
            request = convert_request(msgspec.convert({"op": "Put" if op == "Lost" else op, "req": req}, recorded.Exchange))
            client = recording.invoke("m1", request)
            response = server.answer(request, 0)
            recording.write_return(request, client, None if op == "Lost" else response)
        for each in server.watches.settle()[0]:
            stream.write_response(each)
    return [json.loads(line) for line in file.getvalue().splitlines()[1:]]


RUN = run_of(SCRIPT)


def kind_of(at: int) -> str:
    action, args = RUN[at]["action"], RUN[at]["args"]
    if action == "invoke":
        return f"invoke {args['op']}"
    if action == "return":
        return f"{next(iter(args))} {RUN[at - 1]['args']['op']}"
    if action == "watch_request":
        return next(iter(args["req"]))
    return next((each for each in ("events", "canceled", "created") if args["resp"].get(each)), "progress")


def is_reproduced(edit: Edit) -> bool:
    """Whether the reference store gives the same responses to the edited requests."""
    script = []
    for line, following in zip(edit.lines, edit.lines[1:], strict=False):
        req = line["args"].get("req", {})
        if line["action"] == "invoke":
            script.append(("Lost" if "unknown" in following["args"] else line["args"]["op"], req))
        elif "create_request" in req:
            script.append(("Watch", req["create_request"]))
        elif "progress_request" in req and line["actor"] == "watcher-0":
            script.append(("Progress", {}))
    return responses(run_of(script)) == responses(RUN)


def responses(lines: Lines) -> Lines:
    return [each["args"] for each in lines if each["action"] in ("return", "watch_response")]


def is_of_two_actors(edit: Edit) -> bool:
    return bool(RUN[edit.at]["actor"] != RUN[edit.at + 1]["actor"])


def is_last_of_actor(edit: Edit) -> bool:
    return all(each["actor"] != RUN[edit.at]["actor"] for each in RUN[edit.at + 1 :])


LINE = "(dropped|duplicated|swapped)"
LEGAL = (
    Legal(r"(invoke \w+|create_request) \.args\.req.*", "the reference gives the same responses", is_reproduced),
    Legal(r"invoke \w+ .*\.key removed", "the empty key is taken as the first one; validation is no guarantee"),
    Legal(r"(invoke \w+|create_request) .*\.(prev_kv|keys) (removed|negated)", "the response has more than requested, all right"),
    Legal(r"invoke LeaseGrant .*(ID removed|TTL (removed|-1))", "the server may choose an id, and raise a TTL"),
    Legal(r"(resp \w+|err \w+|unknown Put|events) swapped", "responses to two clients arrive in any order", is_of_two_actors),
    Legal(r"events \.args\.resp\.events\[\] swapped", "the changes of one revision have no order"),
    Legal(rf"(create_request|created|canceled|progress) {LINE}|progress_request .*", "the line delivers no change"),
    Legal(r"(created|canceled) .*\.(created|canceled|compact_revision) (removed|negated)", "it becomes another such line"),
    Legal(
        r"(created|progress|resp (Compact|Lease(KeepAlive|TimeToLive|Leases))) \.args\.resp\.header(\.revision)? (removed|-1)",
        "a member that is behind may have responded",
    ),
    Legal(r"resp Txn .*responses\[\].*header(\.revision)? (removed|-1)", "inner headers may be empty, or from before the write"),
    Legal(r"resp Lease\w+ .*\.(TTL (removed|.1)|(keys|leases)( removed|\[\] dropped))", "the state of a lease may be stale"),
    Legal(r"(err \w+ \.args\.err\.(code .1|msg altered)|unknown Put \.args\.unknown altered)", "the error means the same"),
    Legal("unknown Put dropped", "a request that never returns has an unknown outcome, too", is_last_of_actor),
)


@pytest.mark.parametrize("each", [1, pytest.param(1_000, marks=pytest.mark.slow)])
def test_edits(tmp_path: Path, each: int) -> None:
    def verdict_of(lines: Lines) -> str:
        header = {"kubeproof": "run", "version": 1, "system": "etcd"}
        (tmp_path / "run").write_bytes(msgspec.json.Encoder().encode_lines([header, *lines]))
        return check_file(str(tmp_path / "run"), None, Limits()).verdict

    assert verdict_of(RUN) == "holds"
    counts = outcomes(sample(edits(RUN, kind_of, ("action", "member", "time_ms", "watch_id")), each), verdict_of, LEGAL)
    assert counts.keys() > {row.reason for row in LEGAL}
