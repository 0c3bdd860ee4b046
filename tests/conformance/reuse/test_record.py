"""What a record keeps of a log, and what an edit drops from it. tests/tools/selection has logs of real processes."""

import os
import time
from math import inf

import pytest

from kubeproof.conformance.reuse.record import RECORDS_MAX, Record, add_logs, apply_edits, read_record, write_record
from kubeproof.conformance.reuse.watching import describe_entries

SOURCE = "LIMIT = 1\ndef early(): return 2\ndef late(): return 3\ndef unused(): return 4\n"


def make_log(*entries):
    return os.fsencode("".join(f"{entry}\0" for entry in entries))


@pytest.fixture
def record(tmp_path):
    (tmp_path / "a.py").write_text(SOURCE)
    (tmp_path / "data").mkdir()
    (tmp_path / "data/b").write_text("5")
    first = make_log("imports a.py::", "executes a.py::early", "passes one\n1", "executes a.py::late", "passes two\n2")
    second = make_log("opens data/b::", "passes three\n3", f"lists data::{describe_entries(tmp_path / 'data')}", "passes four\n4")
    third = make_log(f"lists absent::{describe_entries(tmp_path / 'absent')}", "passes five\n5")
    return add_logs(Record(), [first, second, third], tmp_path, started=inf)


@pytest.mark.parametrize(
    ("path", "text", "dropped"),
    [
        ("a.py", f"# A comment.\n{SOURCE}", ""),
        ("a.py", SOURCE.replace("4", "0"), ""),
        ("a.py", SOURCE.replace("3", "0"), "two"),
        ("a.py", SOURCE.replace("2", "0"), "one two"),
        ("a.py", SOURCE.replace("1", "0"), "one two"),
        ("a.py", None, "one two"),
        ("data/b", "6", "three four"),
        ("data/b", None, "three four"),
        ("data/c", "", "four"),
        ("data/.b.swp", "", ""),
        ("absent", "", "five"),
    ],
)
def test_an_edit_drops_the_first_pass_that_it_reaches_and_the_rest_of_that_batch(record, tmp_path, path, text, dropped):
    if text is None:
        (tmp_path / path).unlink()
    else:
        (tmp_path / path).write_text(text)
    assert record.collect_values().keys() - apply_edits(record, tmp_path).collect_values().keys() == {*dropped.split()}


def test_a_later_edit_is_compared_with_the_file_after_the_earlier_one(record, tmp_path):
    (tmp_path / "a.py").write_text(SOURCE.replace("3", "0"))
    log = make_log("executes a.py::late", "passes two\n0")
    edited = add_logs(apply_edits(record, tmp_path), [log], tmp_path, started=inf)
    assert edited.collect_values()["two"] == "0"
    (tmp_path / "a.py").write_text(SOURCE)
    assert "two" not in apply_edits(edited, tmp_path).collect_values()


@pytest.mark.parametrize("dependency", ["runs git::subprocess.Popen", "opens new::", "opens deleted::"])
def test_a_pass_is_not_kept_after_a_program_or_a_file_that_has_changed_during_the_run(tmp_path, dependency):
    (tmp_path / "new").touch()
    os.utime(tmp_path / "new", (0, 0))
    log = make_log("passes before\n", dependency, "passes reached\n", "passes after\n")
    assert [*add_logs(Record(), [log], tmp_path, started=time.time() - 3600).collect_values()] == ["before"]


def test_a_pass_that_was_half_written_is_not_kept(tmp_path):
    assert add_logs(Record(), [make_log("passes one\n12")[:-1]], tmp_path, started=inf).collect_values() == {}


def test_a_record_is_read_as_it_was_written_unless_it_is_damaged(record, tmp_path):
    record = add_logs(record, [make_log("lists \udcff::FileNotFoundError", "passes \udcff\n")], tmp_path, started=inf)
    file = tmp_path / "cache/record"
    assert read_record(file) == Record()
    write_record(file, record)
    assert read_record(file) == record
    content = file.read_bytes()
    for damaged in (content[:-1], content[:40] + bytes([content[40] ^ 1]) + content[41:]):
        file.write_bytes(damaged)
        assert read_record(file) == Record()


def test_a_folder_keeps_the_latest_records(record, tmp_path):
    for number in range(RECORDS_MAX + 1):
        write_record(tmp_path / f"cache/{number}", record)
        os.utime(tmp_path / f"cache/{number}", (number, number))
    assert {path.name for path in (tmp_path / "cache").iterdir()} == {*map(str, range(1, RECORDS_MAX + 1))}


def test_a_cache_that_cannot_be_written_is_no_error(record, tmp_path):
    write_record(tmp_path / "a.py/record", record)
    assert read_record(tmp_path / "a.py/record") == Record()
