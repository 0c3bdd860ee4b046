"""`kubeproof help WORD` searches the pages and the options, and prints commands that lead to what it has found."""

import json
import re

import pytest
from click.testing import CliRunner

from kubeproof.conformance.cli import manual, pages
from kubeproof.conformance.cli.help import RARE_SECTIONS
from kubeproof.conformance.cli.main import cli
from kubeproof.conformance.cli.places import MAIN_GUIDES
from kubeproof.conformance.cli.search import search
from kubeproof.conformance.run.results.result import InvalidInput

GUIDE = """# Guide

It mentions a drain. See [another page](hidden.md).

## Drains

A PodDisruptionBudget blocks them.

```sh
# a comment
```

### Argo CD

It waits.

## Policies

They are stuck until the rollout ends.
"""


def run(*words):
    return CliRunner().invoke(cli, ["help", *words], standalone_mode=False, catch_exceptions=False).stdout


@pytest.fixture
def small_manual(tmp_path, monkeypatch):
    files = {"guide.md": tmp_path / "guide.md", "findings/bug.md": tmp_path / "bug.md"}
    files["guide.md"].write_text(GUIDE)
    files["findings/bug.md"].write_text("# A bug\n\nA drain follows a drain.\n")
    monkeypatch.setattr(pages, "list_pages", lambda: files)


@pytest.mark.usefixtures("small_manual")
@pytest.mark.parametrize(
    ("words", "links"),
    [
        ("draining", ["guide.md#drains", "guide.md", "findings/bug.md"]),
        ("PDBs", ["guide.md#drains"]),
        ("cordon", ["guide.md#drains", "guide.md", "findings/bug.md"]),
        ("comment", ["guide.md#drains"]),
        ("argocd", ["guide.md#argo-cd"]),
        ("policy", ["guide.md#policies"]),
        ("my rollout is stuck", ["guide.md#policies"]),
        ("stuck during rollout", ["guide.md#policies"]),
        ("stuck drain", []),
        ("rain", []),
        ("hidden", []),
    ],
)
def test_the_sections_with_the_words_are_found_and_ranked(words, links):
    places, _ = search(words)
    assert [place.link for place in places] == links


@pytest.mark.usefixtures("small_manual")
def test_an_anchor_selects_a_section_with_its_subsections():
    assert run("guide.md#drains").strip() == GUIDE[GUIDE.index("## Drains") : GUIDE.index("## Policies")].strip()
    assert run("guide.md#renamed") == GUIDE


@pytest.mark.parametrize(
    ("word", "page"),
    [("pdb", "manifests.md"), ("sarif", "command-line.md"), ("jepsen", "client-histories.md"), ("github", "ci.md")],
)
def test_a_users_word_leads_to_its_guide(word, page):
    link = re.search(r"kubeproof help (\S+)", run(word))[1]
    assert link.startswith(page)
    assert word in run(link).lower()


@pytest.mark.parametrize(
    ("word", "link"),
    [
        ("timeout", "verdicts.md#it-is-slow"),
        ("anti-affinity", "manifests.md#affinity"),
        ("tolerations", "manifests.md#affinity"),
        ("probes", "manifests.md#readiness"),
        ("finalizer", "operators.md#finalizers"),
        ("lease", "failover.md"),
        ("preemption", "manifests.md"),
    ],
)
def test_an_everyday_word_leads_first_to_its_section(word, link):
    assert run(word).startswith(f"In the manual:\n  kubeproof help {link}")


def test_the_sections_of_rare_entries_exist():
    assert {*RARE_SECTIONS} <= {entry.section for entry in manual.read_entries()}


def test_a_phrase_is_not_taken_for_the_id_at_its_end():
    assert run("leader", "election").startswith("In the manual:")


def test_the_preferred_pages_exist():
    assert {*MAIN_GUIDES} <= pages.list_pages().keys()


def test_an_option_is_found_with_its_commands():
    assert run("--sarif").startswith("Options:\n  --sarif  (of verify, ")


def test_programs_get_the_places_and_the_options():
    found = [json.loads(line) for line in run("junit", "--json").splitlines()]
    assert {each["kind"] for each in found} == {"section", "option"}
    assert all(pages.find_page(each["page"]) for each in found)


@pytest.mark.parametrize("word", ["", "(*", "\\", "größe", "specifications/absent.md"])
def test_what_is_nowhere_is_invalid(word):
    with pytest.raises(InvalidInput, match="expected"):
        run(word)
