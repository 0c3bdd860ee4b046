"""The pages of the systems have the same headings, and their tables are those of the scenarios and models."""

from __future__ import annotations

import re

import pytest

from kubeproof.conformance.scenarios.tables import DOCS, with_tables

SYSTEMS = "raft", "election", "lease", "watch", "store", "etcd", "backup"
HEADINGS = ["What is explored", "Events", "Properties", "Scenarios", "Bugs", "What is left out"]


@pytest.mark.parametrize("system", SYSTEMS)
def test_pages(system: str) -> None:
    page = (DOCS / f"exploring-{system}.md").read_text()
    assert re.findall(r"^## (.*)$", page, re.MULTILINE) == HEADINGS
    assert page.count(f" of {system} -->") == 3
    assert page == with_tables(page), "python -m kubeproof.conformance.scenarios.tables updates it"


def test_the_page_of_scripts() -> None:
    page = (DOCS / "exploring-scripts.md").read_text()
    assert page == with_tables(page), "python -m kubeproof.conformance.scenarios.tables updates it"
