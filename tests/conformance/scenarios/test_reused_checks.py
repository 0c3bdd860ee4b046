"""Which checks `kubeproof verify --shipped` reuses. benchmarks/stale_passes.py plants many more mistakes."""

import json
import os
import shutil
import subprocess
import sys
from contextlib import closing
from dataclasses import replace
from functools import partial
from math import inf

import pytest

from kubeproof.conformance.commands.verify import checks, shipped
from kubeproof.conformance.commands.verify.claims import SUBJECT
from kubeproof.conformance.commands.verify.groups import Group
from kubeproof.conformance.commands.verify.running import Check, Runner
from kubeproof.conformance.report.fields import get_kept_time
from kubeproof.conformance.reuse import batches, watching
from kubeproof.conformance.run.disk import kept
from kubeproof.conformance.run.limits import Limits
from kubeproof.conformance.run.results.details.check import CheckDetails
from kubeproof.conformance.run.results.result import Result
from kubeproof.conformance.run.results.verdict import Verdict
from tests.blocks import ROOT
from tests.conformance.scenarios.shipped_checks import fetch_all, run_selected
from tests.timing import TIMEOUT_S

pytestmark = pytest.mark.long


@pytest.fixture
def cache(tmp_path, monkeypatch):
    """Turn on an empty cache. This process is like a user's program that calls the library."""
    monkeypatch.delenv(kept.SWITCH)
    monkeypatch.setenv("XDG_CACHE_HOME", str(tmp_path))
    monkeypatch.setattr("kubeproof.IMPORTED_AT", inf)
    monkeypatch.setattr(watching, "watcher", None)
    # Each run would list all installed packages, and store all of kubeproof. The test of the command has real dependencies.
    monkeypatch.setattr(batches, "hash_surroundings", lambda: "unchanged")
    monkeypatch.setattr(batches, "PARTS", ["impl/store"])


def make_check(verdict=Verdict.HOLDS, before=lambda: None):
    return Check("check", lambda _: before() or [Result("it", "check", verdict, details=CheckDetails())])


def list_reused(results):
    return [bool(get_kept_time(result)) for result in results]


@pytest.mark.usefixtures("cache")
def test_a_reused_result_of_each_kind_differs_only_in_its_times():
    names = min(checks.list_interactions()), min(checks.list_replays()), "explore/register/register", "simulate/raft/1"
    fresh = run_selected(*names, job="job")
    assert list_reused(fresh) == [False] * 4
    for first, again in zip(fresh, run_selected(*names, job="job"), strict=True):
        assert dict(again.details) == dict(first.details) | {"kept": again.details.kept}
        assert replace(again, seconds=first.seconds, details=first.details) == first
    assert list_reused(run_selected(names[0], job="another job")) == [False]


@pytest.mark.usefixtures("cache")
def test_only_a_pass_that_has_started_no_program_is_reused():
    offered = {str(verdict): make_check(verdict) for verdict in Verdict}
    offered["program"] = make_check(before=lambda: subprocess.call(["true"]))
    fetch_all(offered, job="job")
    reused = [name for name, result in zip(offered, fetch_all(offered, job="job"), strict=True) if get_kept_time(result)]
    assert reused == ["holds"]


@pytest.mark.usefixtures("cache")
def test_a_lost_batch_is_unknown_and_hides_no_other():
    offered = {"lost": make_check(before=lambda: os._exit(1)), "right": make_check()}
    for _ in range(2):
        lost, right = fetch_all(offered, job="job")
        assert (lost.verdict, right.verdict) == (Verdict.UNKNOWN, Verdict.HOLDS)
        assert "exited with code 1" in lost.message


@pytest.mark.usefixtures("cache")
def test_a_pass_with_a_time_limit_is_not_reused_without_one(monkeypatch):
    """A time limit extends the budgets of searches."""
    monkeypatch.setattr(shipped, "_list_groups", lambda *_: [Group("all", {"it": make_check()})])

    def run(limits):
        return list_reused(result for _, group in shipped.run_groups(shipped.Plan([], True, [], []), limits) for result in group)

    limited = partial(Limits, TIMEOUT_S)
    assert (run(limited), run(Limits), run(limited)) == ([False], [False], [True])


@pytest.mark.usefixtures("cache")
def test_an_interrupted_run_keeps_the_batches_that_it_has_finished():
    offered = {"first": make_check(), "second": make_check()}
    with closing(Runner(offered, [["first"], ["second"]], Limits, 1, job="job")) as runner:
        runner.fetch("first")
    assert list_reused(fetch_all(offered, job="job")) == [True, False]


@pytest.mark.usefixtures("cache")
def test_nothing_is_reused_if_the_cache_is_off(monkeypatch):
    fetch_all({"it": make_check()}, job="job")
    monkeypatch.setenv(kept.SWITCH, "1")
    assert list_reused(fetch_all({"it": make_check()}, job="job")) == [False]


# The command as users start it, with a few checks. The second script gets the memos of the first.
COMMAND = """
import sys
sys.argv = ["kubeproof", "verify", "--shipped", "--quick", "--part", "raft", "--json", "--junit", "results.xml"]
from kubeproof.conformance.cli import main
from kubeproof.conformance.commands.verify import proofs, shipped
proofs.NAMES = ["backup"]
scripts = ["explore/faultless/scripted-replica-set", "explore/faultless/scripted-rolling-update"]
others = ["check/etcd/a04-txn.ndjson.gz", "simulate/raft/1"]
shipped.read_selection = lambda parts: frozenset(scripts + others)
shipped.divide = lambda _: [scripts, *([name] for name in others)]
main()
"""
SCRIPTS = {"scripted-replica-set", "scripted-rolling-update"}


def test_the_command_repeats_only_the_checks_that_an_edit_reaches(tmp_path):
    package = tmp_path / "kubeproof"
    shutil.copytree(ROOT / "impl", package / "impl")
    for name in ("__init__.py", "models", "conformance", "traces"):
        (package / name).symlink_to(ROOT / name)
    variables = {name: value for name, value in os.environ.items() if not name.startswith("KUBEPROOF_")}
    variables |= {"XDG_CACHE_HOME": str(tmp_path / "cache"), "PYTHONPATH": str(tmp_path)}

    def edit(file, old, new):
        text = (package / "impl" / file).read_text()
        assert old in text
        (package / "impl" / file).write_text(text.replace(old, new, 1))

    def verify():
        """Return the subjects of the checks that have run, and of those that have failed."""
        done = subprocess.run(
            [sys.executable, "-c", COMMAND], cwd=tmp_path, env=variables, capture_output=True, timeout=TIMEOUT_S
        )
        results = [json.loads(line) for line in done.stdout.splitlines()]
        assert len(results) > 4, done.stderr
        results = [result for result in results if result["subject"] != SUBJECT]  # It only counts the others.
        fresh = {result["subject"] for result in results if "kept" not in result}
        return fresh, {result["subject"] for result in results if result["verdict"] != "holds"}

    everything, failed = verify()
    assert (everything > SCRIPTS, failed) == (True, set())
    edit("raft/raft.py", "    def step(", "    # The simulation executes this.\n    def step(")
    edit("apiserver/schema/types.json", "{", "{ ")  # The data of the API server is read once, into a memo.
    assert verify() == (SCRIPTS, set())
    edit("controllers/replica_set.py", "min(-surplus,", "min(1 - surplus,")
    assert verify() == (SCRIPTS, SCRIPTS)
