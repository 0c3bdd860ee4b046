"""`python -m tools.seeds` pins counts and seeds anew, unless anything is violated."""

import json
import re
import shutil

import pytest

from kubeproof.conformance.commands.verify.parts import PARTS, select_parts
from kubeproof.conformance.run.results.result import Result
from kubeproof.conformance.run.results.verdict import Verdict
from kubeproof.conformance.scenarios.scenario import GROUPS, find_shipped, list_shipped, load
from tools import counts, seeds
from tools.counts import LINE, RELEASES, Refusal, recount

CHANGED = Result("register", "exploration", Verdict.VIOLATED, "as_expected", "no property is violated, but it has changed")
VIOLATED = Result("register", "exploration", Verdict.VIOLATED, "as_expected", "unexpected violation of safety")


def copy_with_wrong_counts(name, folder):
    path = folder / f"{name}.yaml"
    path.write_text(re.sub(r"states: (\d+)", r"states: 1\1", find_shipped(name).read_text()))
    return path


@pytest.mark.parametrize("name", ["register-two-servers", "cluster-stale-list", "api-bound-twice"])
def test_the_shipped_counts_are_found_again(tmp_path, name):
    assert recount(copy_with_wrong_counts(name, tmp_path)) == find_shipped(name).read_text()


def test_each_shipped_count_has_the_form_that_is_rewritten():
    for path in (path for group in GROUPS for path in list_shipped(group)):
        text = path.read_text()
        assert len(LINE.findall(text)) == len(re.findall(r"\bstates: \d", text)), path


@pytest.mark.parametrize(
    ("before", "found", "after"),
    [
        (["5, since: 1.34"], [5, 5, 6, 6], ["5, since: 1.34", "6, since: 1.36"]),
        (["5, release: 1.34", "6, since: 1.36"], [6, 6, 6, 6], ["6, since: 1.34"]),
        (["5, release: 1.34", "6, since: 1.36"], [5, 9, 6, 6], ["5, release: 1.34", "6, since: 1.36"]),
        (["5, since: 1.34", "6, since: 1.36, expected: holds"], [7] * 4, ["7, since: 1.34", "7, since: 1.36, expected: holds"]),
        (["5, release: 1.36"], [1, 2, 3, 4], ["3, release: 1.36"]),
        (["5, since: 1.36"], [1, 2, 3, 3], ["3, since: 1.36"]),
    ],
)
def test_releases_share_a_line_while_they_agree(tmp_path, monkeypatch, before, found, after):
    def format_file(lines):
        return "distinct:\n" + "".join(f"  - {{size: {{}}, states: {line}}}\n" for line in lines) + "refines: []\n"

    states = dict.fromkeys(RELEASES, found[-1]) | dict(zip(RELEASES, found, strict=False))
    monkeypatch.setattr(counts, "_count_states", lambda _path, _count, release: states[release])
    (tmp_path / "own.yaml").write_text(format_file(before))
    assert recount(tmp_path / "own.yaml") == format_file(after)


def test_the_parts_together_pin_each_scenario_of_the_reference():
    shipped = [path for group in GROUPS for path in list_shipped(group)]
    assert seeds.list_scenarios(PARTS, ()) == [path for path in shipped if not load(path.stem).node]


@pytest.fixture
def files(tmp_path, monkeypatch):
    """Let the command pin the copies of two scenarios and of one seed, all of which are wrong."""
    paths = [copy_with_wrong_counts(name, tmp_path) for name in ("register", "register-two-servers")]
    digests = tmp_path / "seeds.json"
    shutil.copy(seeds.DIGESTS, digests)
    digests.write_text(json.dumps(json.loads(digests.read_text()) | {"simulate/raft/1": "wrong"}))
    monkeypatch.setattr(seeds, "DIGESTS", digests)
    monkeypatch.setattr(seeds, "list_scenarios", lambda *_: paths)
    monkeypatch.setattr(seeds, "list_full_checks", lambda _: {"simulate/raft/1"})
    return [*paths, digests]


def pin_after(monkeypatch, result):
    def run_groups(plan, _limits, *, jobs):
        assert (jobs, plan) == (1, select_parts("raft"))
        yield "explorations", [result]

    monkeypatch.setattr(seeds, "make_plan", lambda parts: parts)
    monkeypatch.setattr(seeds, "run_groups", run_groups)
    return seeds.pin(select_parts("raft"), 1)


def test_counts_and_seeds_are_pinned_if_they_have_only_changed(files, monkeypatch):
    assert pin_after(monkeypatch, CHANGED) == files
    assert files[0].read_text() == find_shipped("register").read_text()
    assert "wrong" not in files[-1].read_text()
    assert pin_after(monkeypatch, CHANGED) == []


@pytest.mark.parametrize("failure", [VIOLATED, Result("job safe", "proof", Verdict.UNKNOWN)])
def test_nothing_is_pinned_if_the_full_job_fails(files, monkeypatch, failure):
    before = [path.read_text() for path in files]
    with pytest.raises(Refusal, match="the full job fails"):
        pin_after(monkeypatch, failure)
    assert [path.read_text() for path in files] == before


def test_nothing_is_pinned_if_a_counted_search_has_another_outcome(files, monkeypatch):
    files[1].write_text(re.sub(r"(?m)^(expected|property): .*\n", "", files[1].read_text()))
    before = [path.read_text() for path in files]
    with pytest.raises(Refusal, match=r"kubeproof explore register-two-servers.* does not have its expected outcome"):
        pin_after(monkeypatch, CHANGED)
    assert [path.read_text() for path in files] == before
