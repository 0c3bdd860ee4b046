"""The first word and the first sentence of `simulate` and `explore` tell what has happened."""

from pathlib import Path

from tests.commands import run

LOCK = Path(__file__).parents[3] / "docs/examples/lock.py"


def test_a_lost_vote_is_told_without_the_fields_of_the_trace(tmp_path: Path) -> None:
    done = run(["simulate", "raft", "--bug", "vote_not_stored", "--faults", "crash", "--out", str(tmp_path / "run.ndjson")])
    _, _, _, finding, *_, last = done.stdout.splitlines()
    assert "no leader elected yet" in last
    assert "committed" not in last
    assert finding.endswith("got term 2 with no vote")
    assert "state.term" not in finding


def test_a_search_that_finds_nothing_names_a_size_that_has_pruned_nothing() -> None:
    done = run(["explore", "--model", str(LOCK), "--jobs", "1"])
    assert "bounds (--set changes them): your model's parameter clients=2" in done.stdout


def test_the_author_of_a_model_sees_how_often_its_events_were_taken() -> None:
    assert "how often each event was taken: " in run(["explore", "--model", str(LOCK), "--jobs", "1", "-v"]).stdout
