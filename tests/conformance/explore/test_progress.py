"""The line that tells how far a search is: only on a terminal, with an outlook that is none while levels grow."""

import pytest

from kubeproof.conformance.explore import progress
from kubeproof.conformance.explore.explorer import Exploration, Statistics
from kubeproof.conformance.explore.progress import format_progress, progress_line
from kubeproof.conformance.run.limits import Limits
from kubeproof.conformance.run.text.progress import open_progress
from kubeproof.conformance.systems.examples import two_phase_commit

pytestmark = pytest.mark.fast


def test_where_nobody_looks_nothing_is_shown() -> None:
    with progress_line() as show:
        assert show is None


def test_on_a_terminal_each_level_is_shown(monkeypatch: pytest.MonkeyPatch) -> None:
    lines: list[str] = []
    monkeypatch.setattr(progress, "show_progress", lines.append)
    with open_progress("exploring states", lambda _: None), progress_line() as show:
        exploration = Exploration(two_phase_commit.model(3), Limits(), progress=show)
        exploration.run()
    assert len(lines) == len(exploration.statistics.levels)
    assert "288 states" in lines[-1]
    assert "depth 10" in lines[-1]


def test_the_outlook_is_that_of_a_shrinking_series() -> None:
    growing = format_progress(Statistics(distinct=7_000, depth=2, levels=[1_000, 2_000, 4_000]), 2.0)
    assert growing.startswith("7,000 states, 3,500/s, depth 2, ")
    assert growing.endswith("levels still grow")
    shrinking = format_progress(Statistics(distinct=7_000, depth=2, levels=[4_000, 2_000, 1_000]), 2.0)
    assert shrinking.endswith("about 1,000 to come (0 s)")
