"""`kubeproof help WORD` explains every word that a result prints. The words are taken from the code that prints them."""

import ast
import json
import re
from pathlib import Path

import pytest
from click.testing import CliRunner

from kubeproof.conformance.cli import pages
from kubeproof.conformance.cli.main import cli
from kubeproof.conformance.cli.words import find_words, list_words
from kubeproof.conformance.report import screen
from kubeproof.conformance.report.diagnosis import Fix
from kubeproof.conformance.report.headings import COLOURED, Heading
from kubeproof.conformance.run.results.verdict import Verdict
from kubeproof.conformance.run.settings.failures import FAILURES

ROOT = Path(__file__).parents[3]


def list_first_words():
    return [*[verdict.value for verdict in Verdict], *[word for heading in Heading for word in (heading.word, heading.noun)]]


def list_labels():
    source = Path(screen.__file__).read_text()
    yield from (label for label in COLOURED if isinstance(label, str))
    yield from re.findall(r'" *(\w+:)(?:"| \{)', source)
    yield from re.findall(r'yield "([\w ]+)"', source)
    yield screen.state_fix(Fix("", is_tested=True)).strip()


def list_titles_of_notes():
    for path in (ROOT / "conformance").rglob("*.py"):
        source = path.read_text()
        yield from re.findall(r'offer_tables\("([^"]+)"', source)
        if "Note(" in source and "report.diagnosis import" in source:
            for call in ast.walk(ast.parse(source)):
                if isinstance(call, ast.Call) and getattr(call.func, "id", "") == "Note" and call.args:
                    yield from [call.args[0].value] if isinstance(call.args[0], ast.Constant) else []


def list_failures():
    return [spelling for kind in FAILURES for spelling in (kind.name, *kind.ids.values(), *kind.other_aliases)]


@pytest.mark.parametrize("list_printed", [list_first_words, list_labels, list_titles_of_notes, list_failures])
def test_every_printed_word_is_explained(list_printed):
    printed = {*list_printed()}
    assert len(printed) > 10
    assert not [word for word in sorted(printed) if not find_words(word)], "add them to conformance/cli/words.py"


def run(*words):
    return CliRunner().invoke(cli, ["help", *words], standalone_mode=False, catch_exceptions=False).stdout


@pytest.mark.parametrize(
    ("words", "expected"),
    [
        (["HAZARD"], "works as designed"),
        (["hazards"], "works as designed"),
        (["scope:"], "assumed or not checked"),
        (["(tested)"], "repeated the check"),
        (["not", "checked"], "--require"),
        (["over limit"], "`require`"),
        (["unconfirmed"], "does not prove it"),
        (["undecided"], "could not tell"),
        (["replay"], "repeats the steps"),
        (["zone_loss"], "kubeproof manifests FILE --event zone_loss"),
        (["node_failure"], "node_loss: failure"),
        (["failures"], "node_loss, zone_loss"),
        (["words"], "\nscope: "),
    ],
)
def test_a_word_is_found_as_it_was_printed(words, expected):
    assert expected in run(*words)


def test_the_present_meaning_of_a_word_comes_before_a_failure_that_had_its_name():
    assert run("upgrade").startswith("upgrade: event")


def test_programs_get_the_same_words():
    assert json.loads(run("holds", "--json"))["ids"][0] == "holds"


def test_each_word_leads_to_a_page():
    assert {entry.page for entry in list_words()} <= {*pages.list_pages()}
