"""The manual is current and connected. test_documentation.py runs its examples."""

import re
from pathlib import Path

import pytest

from kubeproof.conformance.cli.manual import GLOSSARY
from kubeproof.conformance.cli.pages import find_page, split_sections
from tools.manual.explanations import read_tables
from tools.manual.glossary import write_glossary
from tools.manual.pages import DOCS, FOLDER, PLACEHOLDER, TABLES, read_template, write_page
from tools.manual.rows import KIND_OF_HEADING

ROOT = DOCS.parent
SOURCES = [
    *ROOT.glob("*.*"),
    *(
        file
        for folder in ("benchmarks", "conformance", "docs", "findings", "impl", "models", "tests", "tools", "traces")
        for file in (ROOT / folder).rglob("*.*")
    ),
]
PAGES = sorted(file for file in SOURCES if file.suffix == ".md")
LINK = re.compile(r"\]\((?!https?:)([^)#]*)(?:#([^)]+))?\)")
CODE = re.compile(r"^```.*?^```$", re.MULTILINE | re.DOTALL)


def links(page: Path) -> list[tuple[Path, str]]:
    """Return the file and the anchor of each link within the repository."""
    found = LINK.findall(CODE.sub("", page.read_text()))
    return [((page.parent / target if target else page).resolve(), anchor) for target, anchor in found]


def anchors(page: Path) -> set[str]:
    """Return the names by which links reach the headings of a page, as code hosts make them."""
    return {section.anchor for section in split_sections(page.read_text())}


@pytest.mark.parametrize("name", TABLES)
def test_a_lookup_is_current(name: str) -> None:
    assert {*PLACEHOLDER.findall(read_template(name))} == TABLES[name].keys()
    assert (FOLDER / f"{name}.md").read_text().splitlines() == write_page(name).splitlines(), "run python -m tools.manual"


def test_the_folder_of_lookups_has_nothing_else() -> None:
    assert {path.stem for path in FOLDER.iterdir()} == TABLES.keys()


def test_each_table_of_a_package_reaches_a_lookup_and_the_glossary() -> None:
    assert {table.page for table in read_tables()} <= TABLES.keys()
    assert {table.lists for table in read_tables()} <= KIND_OF_HEADING.keys()


def test_the_glossary_is_current() -> None:
    assert GLOSSARY.read_text("utf-8").splitlines() == write_glossary().splitlines(), "run python -m tools.manual"


@pytest.mark.parametrize("page", PAGES, ids=lambda page: str(page.relative_to(ROOT)))
def test_links_lead_somewhere(page: Path) -> None:
    broken = [
        f"{file}#{anchor}"
        for file, anchor in links(page)
        if not file.exists() or (anchor and file.suffix == ".md" and anchor not in anchors(file))
    ]
    assert not broken


def test_pages_that_code_mentions_exist() -> None:
    texts = {file: file.read_text() for file in SOURCES if file.suffix in (".py", ".go", ".rs", ".md", ".toml", ".yaml", ".yml")}
    mentions = [(file, name) for file, text in texts.items() for name in re.findall(r"(?<![\w/])docs/([\w/-]+\.md)", text)]
    assert mentions
    assert [(file, name) for file, name in mentions if not (DOCS / name).exists()] == []
    offered = {name for text in texts.values() for name in re.findall(r'(?:kubeproof help |manual=")([\w/-]+\.md)', text)}
    assert [name for name in offered if find_page(name) != name] == []


@pytest.mark.parametrize("folder", ["docs", "docs/generated", "findings"])
def test_an_index_links_every_page(folder: str) -> None:
    index = ROOT / folder / "README.md"
    linked = {file for file, _ in links(index)} | {index.resolve()}
    assert [page.name for page in index.parent.glob("*.md") if page.resolve() not in linked] == []


def test_findings_say_whether_upstream_knows_them() -> None:
    index = ROOT / "findings/README.md"
    answers = re.findall(r"\]\([\w-]+\.md.*\| (.*) \|$", index.read_text(), re.MULTILINE)
    for page in {*index.parent.glob("*.md")} - {index}:
        text = page.read_text()
        assert "known upstream" in text.lower() or page.name == "recipes.md", page
        answers += re.findall(r"^\| known upstream\? \| (.*)", text, re.MULTILINE)
    assert answers
    assert [answer for answer in answers if not answer.startswith(("yes", "partly", "no report found", "not checked"))] == []
