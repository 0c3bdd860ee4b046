"""`kubeproof help` leads from a field of the API, or from a question, to what Kubernetes promises.

The questions of questions.tsv are model-labelled. tests/test_promises.py tests the answers.
"""

import json
import subprocess
import sys
from pathlib import Path

import pytest
from click.testing import CliRunner

from kubeproof.conformance.cli.main import cli
from kubeproof.conformance.cli.promises import find_by_field, look_up, read_promises
from kubeproof.conformance.run.results.result import InvalidInput

QUESTIONS = [line.split("\t") for line in Path(__file__).with_name("questions.tsv").read_text().splitlines()[1:]]


def run(*words):
    return CliRunner().invoke(cli, ["help", *words], standalone_mode=False, catch_exceptions=False).stdout


@pytest.mark.parametrize(("question", "expected"), QUESTIONS)
def test_a_question_leads_to_its_promise_or_to_none(question, expected):
    found = [each.says for each in look_up(question).promises]
    assert any(expected in says for says in found) if expected else found == []


@pytest.mark.parametrize(
    ("field", "parts"),
    [
        ("maxUnavailable", ["Deployment", "PodDisruptionBudget"]),
        ("MAXUNAVAILABLE", ["Deployment", "PodDisruptionBudget"]),
        ("max-surge", ["Deployment"]),
        ("spec.strategy.rollingUpdate.maxUnavailable", ["Deployment"]),
        ("pdb.spec.maxunavailable", ["PodDisruptionBudget"]),
        ("concurrencyPolicy: Forbid", ["CronJob"]),
        ("recreate", ["Deployment"]),
        (".spec.template.spec.initContainers[0].image", ["Kubelet"]),
        ("daemonset.spec.updateStrategy.rollingUpdate.maxUnavailable", []),
        ("spec.dnsPolicy", []),
        ("bound_once", []),
    ],
)
def test_a_field_is_found_in_any_spelling(field, parts):
    assert [each.part for each in find_by_field(field)] == parts


def test_each_field_leads_to_its_promise():
    assert [field for each in read_promises() for field in each.fields if each not in find_by_field(field)] == []


def test_a_field_prints_its_row_before_the_manual():
    row, _, rest = run("spec.strategy.rollingUpdate.maxUnavailable").partition("\n\n")
    assert row.startswith("Deployment: A rolling update keeps")
    assert all(
        text in row for text in ("answer: false", "counterexample: ", "in a failover: ", "what to do: ", "command: kubeproof ")
    )
    assert run("maxsurge").index("answer: ") < run("maxsurge").index("In the manual:")
    assert "PodDisruptionBudget: " not in rest


@pytest.mark.parametrize(("word", "id_"), [("StatefulSet", "one_pod_per_ordinal"), ("pvc", "claims_in_use_stay")])
def test_a_kind_prints_brief_rows_after_the_manual(word, id_):
    text = run(word)
    assert text.index("In the manual:") < text.index(id_)
    assert "counterexample: " not in text


@pytest.mark.parametrize("promise", read_promises(), ids=lambda each: each.says[:40])
def test_the_sentence_of_a_promise_gets_that_promise_first(promise):
    plain = promise.says.replace("`", "")
    for text in (run(promise.says), run(plain.lower().removesuffix("."))):
        assert " ".join(text.replace("`", "").split()).startswith(f"{promise.part}: {plain} answer: {promise.answer}")


def test_a_question_needs_no_quotes_and_gets_its_promise_before_the_pages():
    text = run("can", "a", "watch", "miss", "events?")
    assert text.index("answer: proven") < text.index("Sections of the manual")


def test_a_question_without_a_promise_leads_to_the_table():
    with pytest.raises(InvalidInput, match=r"nothing was found .*during-a-failover\.md"):
        run("does Kubernetes guarantee that xyzzy is plugh")


def test_a_question_that_only_the_manual_has_says_that_no_promise_has_it():
    assert "No promise of Kubernetes has these words" in run("does a result have colors")


def test_plain_words_get_the_whole_row():
    assert "what to do: Force the deletion" in run("statefulset at most one")


def test_a_mere_belief_is_denied_before_a_promise_near_it():
    text = run("read after write cache").partition("nearest to your words")[2]
    assert text.split("answer: ")[1].startswith("not promised by Kubernetes\n  instead: The cache")


def test_programs_get_the_row():
    first = json.loads(run("concurrencyPolicy", "--json").splitlines()[0])
    assert (first["kind"], first["ids"], first["text"]["answer"]) == ("promise", ["concurrent_jobs"], "false in a failover")


def test_a_row_loads_no_model():
    program = "import sys; from kubeproof.conformance.cli.main import cli; cli.main(['help', 'maxSurge'], standalone_mode=False)"
    done = subprocess.run([sys.executable, "-c", f"{program}; print(*sys.modules)"], capture_output=True, text=True, check=True)
    assert "surge_is_kept" in done.stdout
    assert "kubeproof.models" not in done.stdout.split()
