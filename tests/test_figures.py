"""The page of figures stays short enough to be read."""

from pathlib import Path

FIGURES = Path(__file__).parents[1] / "benchmarks/README.md"


def test_the_page_is_short() -> None:
    assert len(FIGURES.read_text("utf-8").split()) <= 4000


def test_it_starts_with_ten_figures_and_their_peers() -> None:
    rows = FIGURES.read_text("utf-8").split("\n\n")[1].splitlines()[2:]
    assert [len(row.strip("| ").split(" | ")) for row in rows] == [3] * 10
