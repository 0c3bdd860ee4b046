"""Several processes read an audit log with the same result as one."""

import gzip
import json
import os
import signal
from dataclasses import replace
from itertools import accumulate
from pathlib import Path

import pytest
from hypothesis import given, settings
from hypothesis import strategies as st

from kubeproof.conformance.check import check_file
from kubeproof.conformance.run.limits import Limits
from kubeproof.conformance.run.reading import ndjson
from kubeproof.conformance.run.results.verdict import Verdict
from kubeproof.conformance.systems.kubernetes.logs import check
from kubeproof.conformance.systems.kubernetes.logs.facts.clocks import Clocks
from kubeproof.conformance.systems.kubernetes.logs.facts.processes import Processes as Actors
from kubeproof.conformance.systems.kubernetes.logs.readers import exports, parallel, pieces, slips
from kubeproof.conformance.systems.kubernetes.logs.readers.servers import Journal, Servers
from kubeproof.conformance.workers.processes import Processes, make_local_executor
from tests.conformance.systems.kubernetes.logs.test_exports import ENVELOPES, election, lines, without_bodies
from tests.recorded import TESTDATA
from tests.sampling import sample

EVENTS = election(*["A", "A!"] * 12, "A", "B", "A!", *["B", "B!"] * 4)
TEXT = lines(EVENTS)
LINES = TEXT.splitlines(keepends=True)
LATE = 30
"""The index of a line that workers read, even of a stream."""


@pytest.fixture
def adopted(monkeypatch):
    """Pieces have a few lines. The list gets the number of lines of each piece that the parent takes from a worker."""
    counts = []
    adopt = parallel.ParallelReader._adopt

    def count(self, summary, spill):
        counts.append(summary.lines)
        adopt(self, summary, spill)

    monkeypatch.setattr(parallel.ParallelReader, "_adopt", count)
    monkeypatch.setattr(parallel, "FEW_PIECES", 1)
    monkeypatch.setattr(check, "FEW_EVENTS", 0)
    monkeypatch.setattr(pieces, "PIECE_BYTES", 3000)
    monkeypatch.setattr(ndjson, "BLOCK_BYTES", 2000)
    monkeypatch.setattr(slips, "SCREENED_BYTES", 100)  # It must stay within the first block.
    monkeypatch.setattr(exports, "EVENTS_PER_BLOCK", 2)
    return counts


def check_both_ways(path, workers=2):
    one, several = [replace(check_file(str(path), None, Limits(), jobs=jobs), seconds=0) for jobs in (1, workers)]
    assert several == one
    return one


def save(folder, data):
    (folder / "audit").write_bytes(data if isinstance(data, bytes) else data.encode())
    return folder / "audit"


def with_line(line, index=LATE):
    return "".join([*LINES[:index], line, *LINES[index:]])


FORMS = {
    "plain": TEXT,
    "without bodies": lines(without_bodies(EVENTS, {"leases"})),
    "gzip": gzip.compress(TEXT.encode()),
    "UTF-16": TEXT.encode("utf-16"),
    "prefixed": "".join(f"2026-01-01T00:00:00Z stdout F {line}" for line in LINES),
    **{name: wrap(EVENTS) for name, wrap in ENVELOPES.items()},
    "compressed export": gzip.compress(ENVELOPES["filter-log-events"](EVENTS).encode()),
}


@pytest.mark.parametrize("data", FORMS.values(), ids=FORMS)
def test_each_form_of_a_log(tmp_path, adopted, monkeypatch, data):
    monkeypatch.setattr(check, "FEW_EVENTS", 2 * len(EVENTS))  # The process that shares the checking sees no form.
    assert check_both_ways(save(tmp_path, data)).property == "one_active_leader"
    assert sum(adopted) > len(EVENTS) / 3


def test_text_that_only_looks_like_the_start_of_a_record(tmp_path, adopted):
    records = [{"message": line, "parts": [{}, {"message": ""}] * (number % 3 == 0)} for number, line in enumerate(LINES)]
    assert check_both_ways(save(tmp_path, json.dumps(records))).details["events"] == len(LINES)
    assert adopted


WRONG_FIELD = json.dumps(EVENTS[0] | {"verb": 7}) + "\n"
WRONG_BODY = json.dumps(EVENTS[0] | {"responseObject": {"metadata": 7}}) + "\n"
DAMAGES = {
    "blank lines": (with_line("\n\n"), "one_active_leader"),
    "other text": (with_line("I0101 other\n"), "one_active_leader"),
    "line about leaders": (with_line("leaderelection.go:1] successfully acquired lease a/b\n"), "1 line could not be used"),
    "cut line": (with_line(LINES[0][:90] + "\n"), f"line {LATE + 1} of "),
    "cut end": (TEXT[:-40], "the last line is truncated"),
    "wrong field": (with_line(WRONG_FIELD), f":{LATE + 1}: verb"),
    "two errors": (with_line(WRONG_BODY + WRONG_FIELD), f":{LATE + 1}: responseObject.metadata"),
    "line above a piece": (with_line(" " * 5000 + "\n"), "one_active_leader"),
    "begins again": (TEXT * 2, "one_active_leader"),
    "in no order": (TEXT * 20, "one_active_leader"),
}


@pytest.mark.parametrize("pack", sample([bytes, gzip.compress], [bytes]))
@pytest.mark.parametrize(("text", "expected"), DAMAGES.values(), ids=DAMAGES)
def test_damaged_logs(tmp_path, adopted, pack, text, expected):
    result = check_both_ways(save(tmp_path, pack(text.encode())))
    assert expected in f"{result.property} {result.message}"
    assert adopted


@pytest.mark.parametrize(
    ("data", "expected"),
    [
        (gzip.compress(TEXT.encode())[:-4], "expected whole gzip data"),
        (gzip.compress((TEXT + WRONG_FIELD).encode())[:-4], f":{len(LINES) + 1}: verb"),
        (ENVELOPES["AKS"](EVENTS)[:-40], "the last line is truncated"),
        (ENVELOPES["AKS"](EVENTS) + "done", "expected a JSON object or array"),
        (ENVELOPES["AKS"]([*EVENTS, EVENTS[0] | {"verb": 7}]) + "done", f":{len(LINES) + 1}: verb"),
    ],
    ids=["gzip", "error before that of gzip", "export", "text after an export", "error before that text"],
)
def test_damaged_ends(tmp_path, adopted, data, expected):
    assert expected in check_both_ways(save(tmp_path, data)).message
    assert adopted


@pytest.mark.parametrize("pack", [bytes, gzip.compress])
def test_a_short_log_starts_no_worker(tmp_path, monkeypatch, pack):
    monkeypatch.delattr(os, "fork")
    assert check_both_ways(save(tmp_path, pack(TEXT.encode()))).verdict is Verdict.VIOLATED


@pytest.mark.usefixtures("adopted")
def test_a_worker_checks_by_itself(tmp_path):
    path = str(save(tmp_path, TEXT))
    [result] = make_local_executor(2).map_unordered(lambda path: check_file(path, None, Limits(), jobs=2), [path], lambda: None)
    assert result.message == check_both_ways(path).message


@given(st.lists(st.sampled_from([0.1, 0.2, 0.4, 0.9, 1.0, 2.0, -0.1, -0.3]), max_size=30), st.integers(0, 30), st.integers(0, 30))
@settings(derandomize=True, deadline=None)
def test_a_journal_shows_the_same_clock(steps, piece_begins, restarts):
    one, parent = Clocks(), Clocks()
    servers, replayed = Servers(one, Actors()), Servers(parent, Actors())
    journal = Journal(Clocks(), Actors())
    for number, time in enumerate(accumulate(steps, initial=100.0)):
        for each in (servers, journal if number >= piece_begins else replayed):
            each.pass_time(time)
            if number == restarts:
                each.add_actor((b'{"username":"system:apiserver","uid":"1"}', b"[]", ""))
    replayed.replay(journal)
    assert parent.all == one.all


def test_a_lost_worker_rules_out_holds(tmp_path, adopted, monkeypatch):
    summarise = parallel._summarise_lines

    def crash(spill, piece):
        if piece.begin == 0:
            os.kill(os.getpid(), signal.SIGKILL)
        return summarise(spill, piece)

    monkeypatch.setattr(parallel, "_summarise_lines", crash)
    result = check_file(str(save(tmp_path, TEXT)), None, Limits(), jobs=2)
    assert (result.verdict, adopted) == (Verdict.UNKNOWN, [])
    assert "worker 1 was killed" in result.message


@pytest.mark.usefixtures("adopted")
def test_the_time_limit_ends_the_workers(tmp_path, monkeypatch):
    workers = []
    limits = Limits(time_limit_s=60, clock=lambda: 61 if workers else 0)
    start = Processes.start

    def start_too_late(*arguments):
        workers.append(start(*arguments))
        return workers[-1]

    monkeypatch.setattr(parallel, "_summarise", lambda *_: signal.pause())
    monkeypatch.setattr(Processes, "start", start_too_late)
    result = check_file(str(save(tmp_path, TEXT)), None, limits, jobs=2)
    assert (result.verdict, result.message) == (Verdict.UNKNOWN, "time limit of 60 s reached")
    assert [worker._process.exitcode for worker in workers] == [-signal.SIGTERM] * 2


@pytest.mark.parametrize(
    "run", ["small", *[pytest.param(run, marks=pytest.mark.slow) for run in ("kcm_zombie", "edited_ok_audit_concatenated")]]
)
def test_real_logs(tmp_path, adopted, monkeypatch, run):
    monkeypatch.setattr(pieces, "PIECE_BYTES", 100_000)
    for number, path in enumerate(sorted(Path(TESTDATA, "kubernetes", run).glob("audit-*.gz"))):
        data = path.read_bytes()
        (tmp_path / path.name).write_bytes(data if number else gzip.decompress(data))
    assert check_both_ways(tmp_path, workers=3).details["events"] < 2 * sum(adopted)
