"""Kept results: a run with the cache says what one without it says, whatever has changed since the cache was filled."""

import json
import os
import re
import shutil
from math import inf
from pathlib import Path
from random import Random

import pytest

from kubeproof.conformance.failover_search import scheduling, sizing
from kubeproof.conformance.run.disk import kept, unfinished
from kubeproof.conformance.run.disk.kept import Entry
from kubeproof.conformance.run.results.result import Result
from kubeproof.conformance.run.results.verdict import Verdict
from tests.commands import run
from tests.sampling import sample

EXAMPLES = unfinished.PACKAGE / "conformance/cli/examples"
SEARCH = ["explore", "failover", "--jobs", "1"]
COMMANDS = {
    "scenario": [*SEARCH, "--set", "replicas=1", "fault=pause"],
    "table": [*SEARCH, "--all", "--set", "workload=statefulset", "replicas=1", "fault=pause"],
    "files": [*SEARCH, "chart.yaml", "--set", "replicas=1", "fault=pause"],
    "manifests": ["manifests", "chart.yaml", "--jobs", "1", "--event", "drain", "--event", "zone_loss"],
}
OF_SEARCHES = [["--release", "1.34"], ["--forbid", "two_leaders"], ["--exact"], ["--set", "delays=0"], ["--set", "masters=1"]]
OPTIONS = {
    "scenario": [*OF_SEARCHES, ["--always", 'none=objects("pods").size() == 0']],
    "table": OF_SEARCHES,
    "files": OF_SEARCHES,
    "manifests": [
        ["--release", "1.34"],
        ["--nodes", "2"],
        ["--zones", "2"],
        ["--strict"],
        ["--event", "upgrade"],
        ["--forbid", "no_pre_stop"],
        ["--always", 'tag=objects("pods").all(pod, pod.spec.containers[0].image.endsWith("1.0"))'],
    ],
}
EDITS = [
    ("shop:1.0", "shop:1.1"),
    ("shop:1.0", "shop:latest"),
    ("shop:1.0", "unready:1.0"),
    ("replicas: 3", "replicas: 2"),
    ("shop", "store"),
    ("kubernetes.io/hostname", "topology.kubernetes.io/zone"),
]


@pytest.fixture(autouse=True)
def cache(tmp_path, monkeypatch):
    monkeypatch.delenv(kept.SWITCH)
    monkeypatch.setattr("kubeproof.IMPORTED_AT", inf)
    monkeypatch.setenv("XDG_CACHE_HOME", str(tmp_path / "cache"))
    monkeypatch.chdir(tmp_path)
    shutil.copy(EXAMPLES / "chart.yaml", tmp_path)
    return tmp_path / "cache/kubeproof/searches"


def read_results(arguments, **keywords):
    done = run([*arguments, "--json"], **keywords)
    assert done.returncode in (0, 1, 2), done.stdout + done.stderr
    return [json.loads(line) for line in done.stdout.splitlines()]


def normalize(results):
    """Return the results without their times, and with the content of each Run in place of its path."""
    timeless = [{key: value for key, value in each.items() if key not in ("seconds", "kept")} for each in results]
    return re.sub(r"/[\w/.-]*/kubeproof-\w+/[\w.-]+", lambda path: Path(path[0]).read_text(), json.dumps(timeless))


def are_kept(results):
    return ["kept" in result for result in results]


def edit(old, new):
    text = Path("chart.yaml").read_text()
    assert old in text
    Path("chart.yaml").write_text(text.replace(old, new))


REPEATED = COMMANDS | {"one activity": [*COMMANDS["files"], "workload=creation", "delays=1"]}


@pytest.mark.long
@pytest.mark.parametrize("name", sample(REPEATED, ["table", "one activity", "manifests"]))
def test_a_second_run_with_a_new_tag_searches_nothing(name):
    first = read_results(REPEATED[name])
    edit("shop:1.0", "shop:1.1")
    second = read_results(REPEATED[name])
    assert (any(are_kept(first)), all(are_kept(second))) == (False, True)
    assert normalize(second) == normalize(first).replace("shop:1.0", "shop:1.1")  # The steps name the present image.
    assert name == "table" or re.search(r"cached result of [\d-]+ [\d:]+ UTC", run(REPEATED[name]).stdout)


@pytest.mark.parametrize("seed", [pytest.param(seed, marks=pytest.mark.slow if seed else pytest.mark.long) for seed in range(16)])
def test_no_change_of_an_input_or_an_option_gets_a_stale_result(seed, monkeypatch):
    random = Random(seed)
    name = [*COMMANDS][-1 - seed % len(COMMANDS)]
    arguments = COMMANDS[name]
    read_results(arguments)
    for option in random.sample(OPTIONS[name], 2):
        if random.random() < 0.5:
            arguments = [*arguments, *option]
        else:
            shutil.copy(EXAMPLES / "chart.yaml", ".")
            edit(*random.choice(EDITS))
        with monkeypatch.context() as patch:
            patch.setenv(kept.SWITCH, "1")
            fresh = read_results(arguments)
        assert not any(are_kept(fresh))
        assert [normalize(read_results(arguments)) for _ in range(2)] == [normalize(fresh)] * 2, arguments


def test_a_kept_counterexample_replays():
    arguments = [*COMMANDS["scenario"], "--forbid", "two_leaders"]
    (first,) = read_results(arguments)
    shutil.rmtree(Path(first["counterexample"]).parent)
    (second,) = read_results(arguments)
    assert (second["verdict"], "kept" in second) == ("violated", True)
    assert run(second["replay"].split()[1:]).returncode == 0


@pytest.mark.parametrize("name", ["scenario", "manifests"])
def test_an_unknown_result_is_not_kept(name, cache):
    results = read_results([*COMMANDS[name], "--time-limit", "0.001"])
    assert {result["verdict"] for result in results} == {"unknown"}
    assert not cache.exists()


def stop_early():
    scheduling.SHARED_STATES = 500
    sizing.GROWTH = 0


def test_a_size_that_is_too_large_is_not_tried_again():
    arguments = [*SEARCH, "chart.yaml", "--no-suggestions", "--set", "fault=pause", "workload=creation", "delays=1"]
    first, second = [read_results(arguments, patches=[stop_early]) for _ in range(2)]
    assert "was too large" in json.dumps(first)
    assert (are_kept(second), normalize(second)) == ([True], normalize(first))


def test_a_change_of_any_source_file_is_a_miss(tmp_path, monkeypatch):
    package = tmp_path / "package"
    paths = [path for part in kept.SEARCHING_PARTS for path in (unfinished.PACKAGE / part).rglob("*")]
    sources = sorted(path for path in paths if path.is_file() and "__pycache__" not in path.parts)
    copies = {source: package / source.relative_to(unfinished.PACKAGE) for source in Random(1).sample(sources, 10)}
    for source, copy in copies.items():
        copy.parent.mkdir(parents=True, exist_ok=True)
        shutil.copy(source, copy)
    monkeypatch.setattr(unfinished, "PACKAGE", package)
    monkeypatch.setattr(kept, "hash_program", unfinished.hash_program.__wrapped__)
    entry = Entry("search", int)
    for path in copies.values():
        entry.keep(1)
        assert entry.recall().value == 1
        path.write_bytes(path.read_bytes() + b"\n")
        assert entry.recall() is None


@pytest.mark.parametrize(
    ("file", "is_kept"),
    [("impl/raft/log.py", False), ("conformance/a.yaml", False), ("impl/__pycache__/a.pyc", True), ("docs/ci.md", True)],
)
def test_nothing_is_kept_or_resumed_after_an_edit_during_the_run(tmp_path, monkeypatch, file, is_kept):
    edited = tmp_path / file
    edited.parent.mkdir(parents=True)
    edited.touch()
    os.utime(edited, (0, 0))
    monkeypatch.setattr("kubeproof.IMPORTED_AT", 1)
    monkeypatch.setattr(unfinished, "PACKAGE", tmp_path)
    monkeypatch.setattr(unfinished, "hash_program", str)
    monkeypatch.setattr(kept, "hash_program", str)
    Entry("search", int).keep(1)
    assert bool(Entry("search", int).recall()) == is_kept
    unfinished.UnfinishedResults("verify").recall_or_check("a", lambda: Result("a", "check", Verdict.HOLDS))
    again = unfinished.UnfinishedResults("verify").recall_or_check("a", lambda: Result("a", "check", Verdict.UNKNOWN))
    assert bool(again) == is_kept


def test_another_version_of_a_dependency_is_a_miss(tmp_path, monkeypatch):
    monkeypatch.setattr(kept, "_list_dependencies", kept._list_dependencies.__wrapped__)
    monkeypatch.syspath_prepend(tmp_path)
    Entry("search", int).keep(1)
    (tmp_path / "msgspec-99.dist-info").mkdir()
    assert Entry("search", int).recall() is None


def test_a_damaged_entry_is_a_miss(cache):
    Entry("other", list[int]).keep([4])
    (other,) = cache.iterdir()
    entry = Entry("search", list[int])
    entry.keep([1, 2, 3])
    (path,) = {*cache.iterdir()} - {other}
    whole = path.read_bytes()
    assert entry.recall().value == [1, 2, 3]
    assert Entry("search", str).recall() is None
    flipped = [whole[:at] + bytes([whole[at] ^ 1]) + whole[at + 1 :] for at in range(len(whole))]
    for damaged in (b"", whole[:-1], other.read_bytes(), *flipped):
        path.write_bytes(damaged)
        assert entry.recall() is None


def test_the_entries_that_were_used_longest_ago_are_removed(cache, monkeypatch):
    entries = [Entry(number, int) for number in range(3)]
    for number, entry in enumerate(entries[:2]):
        entry.keep(0)
        os.utime(entry._locate(), (number, number))
    monkeypatch.setattr(kept, "BYTES_MAX", sum(path.stat().st_size for path in cache.iterdir()) + 20)
    entries[0].recall()
    entries[2].keep(0)
    assert [entry.recall() is not None for entry in entries] == [True, False, True]


def test_an_entry_over_the_limit_is_not_kept_and_evicts_no_other(cache, monkeypatch):
    Entry("small", int).keep(1)
    monkeypatch.setattr(kept, "BYTES_MAX", 3 * sum(path.stat().st_size for path in cache.iterdir()))
    Entry("large", list[int]).keep([*range(1000)])
    assert Entry("large", list[int]).recall() is None
    assert Entry("small", int).recall().value == 1


def test_no_other_user_can_read_the_entries(cache):
    Entry("search", int).keep(1)
    assert cache.stat().st_mode & 0o077 == 0


def test_a_cache_that_cannot_be_written_is_no_error(tmp_path):
    (tmp_path / "cache").touch()
    Entry("search", int).keep(1)
    assert Entry("search", int).recall() is None
