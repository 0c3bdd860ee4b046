"""The pages about findings show the schedules that exploration finds today."""

import doctest
import re
from pathlib import Path

import pytest

from kubeproof.conformance.commands.table import present
from kubeproof.conformance.report.together import format_plain_text
from kubeproof.conformance.run.limits import Limits
from kubeproof.conformance.scenarios.explore import explore

PAGES = Path(__file__).parents[5] / "findings"
BLOCK = re.compile(r"^```text\n\$ kubeproof explore (\S+)\n(.*?)^```$", re.MULTILINE | re.DOTALL)
SHOWN = {name: text for page in sorted(PAGES.glob("kube-*.md")) for name, text in BLOCK.findall(page.read_text())}


@pytest.mark.parametrize("name", SHOWN)
def test_a_page_shows_the_shortest_schedule(name: str, tmp_path: Path, monkeypatch: pytest.MonkeyPatch) -> None:
    monkeypatch.setattr("tempfile.tempdir", str(tmp_path))
    seen = format_plain_text([present(explore(name, (), Limits()))])
    assert doctest.OutputChecker().check_output(SHOWN[name], seen, doctest.ELLIPSIS | doctest.NORMALIZE_WHITESPACE), seen


def test_every_page_about_the_scheduler_has_one() -> None:
    pages = sorted(PAGES.glob("kube-scheduler-*.md"))
    assert pages
    assert [page.name for page in pages if not BLOCK.search(page.read_text())] == []
