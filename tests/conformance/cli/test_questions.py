"""`kubeproof help` leads from a question in a user's words to a section and its command. The questions are model-labelled."""

import json
from functools import cache
from pathlib import Path

import pytest

from kubeproof.conformance.cli import pages, questions
from kubeproof.conformance.run.results.result import InvalidInput
from tests.conformance.cli.test_promises import run

QUESTIONS = [line.split("\t") for line in Path(__file__).with_name("manual_questions.tsv").read_text().splitlines()[1:]]
MANUAL = {
    "README.md": "# Contents\n\n- [Guide](guide.md): for gardeners.\n- [Water flowers](guide.md#outages)\n",
    "guide.md": "# Guide\n\nWelcome to `kubeproof check`.\n\n"
    "## Outages\n\nThe control plane crashes.\n\n```sh\n$ kubeproof failover a.yaml\n```\n",
    "other.md": "# Other\n\nA node has pods.\n\nSee also `kubeproof prove`.\n\n"
    "## Charts\n\nRender them. For locks, there is `kubeproof conform elector`.\n",
}


@pytest.fixture
def small_manual(tmp_path, monkeypatch):
    for name, text in MANUAL.items():
        (tmp_path / name).write_text(text)
    monkeypatch.setattr(pages, "list_pages", lambda: {name: tmp_path / name for name in MANUAL})


@pytest.mark.usefixtures("small_manual")
@pytest.mark.parametrize(
    ("question", "link", "command"),
    [
        ("is it down if a master dies", "guide.md#outages", "kubeproof failover a.yaml"),
        ("how do I water my flowers", "guide.md#outages", "kubeproof failover a.yaml"),
        ("is a gardener welcome here", "guide.md", "kubeproof check"),
        ("how do I render with Helm", "other.md#charts", ""),
    ],
)
def test_a_section_is_found_by_related_words_and_by_the_links_to_it(question, link, command):
    found = {place.link: place.command for place in questions.find_places(question)}
    assert found[link] == command


split_sentences = cache(pages.split_sentences)
read_documents = cache(questions._read_documents)


@pytest.fixture
def _read_the_manual_once(monkeypatch):
    monkeypatch.setattr(questions, "_read_documents", read_documents)
    monkeypatch.setattr(pages, "split_sentences", split_sentences)


@pytest.mark.usefixtures("_read_the_manual_once")
def test_most_questions_lead_to_their_page():
    """The bounds are below today's 45 and 54, so that a rewritten page does not fail this."""
    fits = [[place.page in expected.split() for place in questions.find_places(question)] for question, expected in QUESTIONS]
    assert sum(any(each[:1]) for each in fits) >= 40
    assert sum(map(any, fits)) >= 50


@pytest.mark.usefixtures("_read_the_manual_once")
def test_a_finding_is_found_by_its_title():
    titles = {each.page: each.title for each in questions._read_documents() if each.page.startswith("findings/")}
    sample = [*titles.items()][::4]
    first = [page for page, title in sample for place in questions.find_places(title)[:1] if place.page == page]
    assert len(first) >= 0.85 * len(sample) > 0


@pytest.mark.parametrize(
    ("question", "page", "name"),
    [
        ("how long is the API down if a master dies", "failover.md", "failover"),
        ("check a Jepsen history", "client-histories.md", "check"),
    ],
)
@pytest.mark.usefixtures("_read_the_manual_once")
def test_a_question_needs_no_quotes_even_if_it_starts_with_a_command(question, page, name):
    text = run(question)
    assert text == run(*question.split())
    _, place, _, command = text.splitlines()[:4]
    assert place.startswith(f"  kubeproof help {page}")
    assert command.startswith(f"    command: kubeproof {name}")
    assert json.loads(run(question, "--json").splitlines()[0])["text"]["command"] == command.partition(": ")[2]


@pytest.mark.parametrize(
    "words", ["conform store", "explore raft-crash", "failover --search", "check audit.log", "manifests shop --event drain"]
)
def test_a_command_line_still_gets_the_help_of_its_command(words):
    assert run(*words.split()).startswith("Usage: ")


@pytest.mark.parametrize("question", ["how do I bake a chocolate cake", "what is the weather in Paris", "how is it", "? ? ? ?"])
def test_nonsense_finds_nothing(question):
    with pytest.raises(InvalidInput, match="nothing was found"):
        run(question)
