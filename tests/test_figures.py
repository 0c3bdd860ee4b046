"""The page of figures starts with a summary."""

from pathlib import Path

FIGURES = Path(__file__).parents[1] / "benchmarks/README.md"


def test_it_starts_with_ten_figures_and_their_peers() -> None:
    rows = FIGURES.read_text("utf-8").split("\n\n")[1].splitlines()[2:]
    assert [len(row.strip("| ").split(" | ")) for row in rows] == [3] * 10
