"""A property that needs a hypothesis which a release can break is marked as no guarantee, wherever it is shown."""

import json
import re

import pytest

from kubeproof.conformance.proofs.chain import list_hypotheses, list_unmet
from kubeproof.conformance.proofs.describe import describe_specification, state_specification
from kubeproof.conformance.proofs.prove import select_targets
from kubeproof.models import catalogue
from tests.commands import run
from tools.manual import specifications

WARNING = "proven only under the assumption"
PROPOSAL = f"{WARNING} versioned_bindings, which real clusters can break"
EXPLAINED = rf"{PROPOSAL}:\n.* capacity_is_kept  .*\n\nwhat these assumptions say:\n +versioned_bindings  \w+ \w+ \w+"
SUMMARY = "an assumption that real clusters can break"


@pytest.mark.parametrize("name", catalogue.NAMES)
def test_what_a_release_lacks_has_an_unmet_hypothesis(name: str) -> None:
    spec = catalogue.load(name)
    unmet = [
        hypothesis for target in select_targets(spec, None) for hypothesis in list_hypotheses(spec, target) if hypothesis.unmet
    ]
    assert bool(unmet) == bool(spec.release.differs or spec.release.unmet)


@pytest.mark.parametrize("name", catalogue.NAMES)
def test_the_manual_marks_exactly_these_properties(name: str) -> None:
    spec = catalogue.load(name)
    page = "\n\n".join(specifications.page(spec))
    for target in select_targets(spec, None):
        shown = re.search(rf"^\| `{target.name}` .*|^### {target.name}\n\n.*", page, re.MULTILINE)
        assert (WARNING in shown[0]) == bool(list_unmet(spec, target)), target.name


@pytest.mark.parametrize("flags", [[], ["--explain"], ["-v"]], ids=["default", "explain", "verbose"])
def test_prove_warns_in_the_terminal_and_in_its_files(tmp_path, flags: list[str]) -> None:
    page = tmp_path / "proof.html"
    junit = tmp_path / "proof.xml"
    done = run(["prove", "conditional_binding", "--jobs", "1", "--report", str(page), "--junit", str(junit), *flags])
    assert done.returncode == 0
    assert len(re.findall(EXPLAINED, done.stdout)) == done.stdout.count("  versioned_bindings  ") == 1
    assert done.stdout.startswith("CONDITIONAL  ")
    assert done.stdout.splitlines()[-1].startswith("passed (1 conditional proof, ")
    assert catalogue.load("conditional_binding").properties["capacity_is_kept"].sentence.removesuffix(".") in done.stdout
    assert ("every_action_can_happen" in done.stdout) == ("sanity check of the model: " in done.stdout) == bool(flags)
    assert re.search(
        r"assume that:\n.*\n +fixed_resources +no pod is resized(.*\n)+scope: +proven for systems of any size", done.stdout
    )
    assert re.search(EXPLAINED, junit.read_text())
    assert "capacity_is_kept" in page.read_text().partition(f"<h3>{PROPOSAL}</h3>")[2].partition("</table>")[0]
    assert '<span class="verdict unknown">passed (1 conditional proof' in page.read_text()


def test_verify_warns(tmp_path, monkeypatch: pytest.MonkeyPatch) -> None:
    (tmp_path / "kubeproof.toml").write_text('[[prove]]\nspecs = ["conditional_binding"]\n')
    monkeypatch.chdir(tmp_path)
    done = run(["verify", "--jobs", "1", "-v"])
    assert done.returncode == 0, done.stderr
    assert re.match(r"CONDITIONAL  .*\n +the proof of conditional_binding capacity_is_kept needs assumptions that", done.stdout)
    assert re.search(EXPLAINED, done.stdout)
    assert re.search(r"conditional_binding one_of_two .*Two schedulers request the same resources", done.stdout)


@pytest.mark.parametrize(
    ("command", "is_marked"),
    [
        ("spec conditional_binding", True),
        ("prove --list conditional_binding", True),
        ("help conditional_binding", True),
        ("help orphans_survive", True),
        ("help garbage_is_collected", True),
        ("help keepalive_is_honest", True),
        ("help bookmarkable", False),
        ("prove --list watch", False),
        ("prove --list watch --release 3.5.2", True),
        ("help pod_is_bound_at_most_once", False),
        ("spec end_to_end", False),
    ],
)
def test_other_commands_warn(command: str, is_marked: bool) -> None:
    done = run(command.split())
    assert done.returncode == 0
    text = " ".join(done.stdout.split())
    assert (WARNING in text or SUMMARY in text) == is_marked


@pytest.mark.parametrize(
    ("name", "remark"), [("conditional_binding", "This is no guarantee:"), ("job", "Only a part of this is guaranteed:")]
)
def test_a_specification_says_whether_any_of_its_claims_is_guaranteed(name: str, remark: str) -> None:
    assert remark in state_specification(catalogue.load(name))


def test_a_list_explains_each_assumption_that_it_names_once() -> None:
    done = run(["prove", "--list", "lease"])
    assert done.stdout.count("the assumption confirmed_keepalives") > 1
    assert done.stderr.count("  confirmed_keepalives: for each keepalive") == 1


def test_a_specification_opens_with_its_claims_and_their_warnings() -> None:
    spec = catalogue.load("conditional_binding")
    claim = f"  capacity_is_kept: {spec.properties['capacity_is_kept'].sentence}"
    lines = [*describe_specification(spec)]
    assert lines[0].endswith("its claim needs an assumption that real clusters can break.")
    assert lines[4:9] == ["What it claims", claim, f"    {PROPOSAL}", "", "How the model compares with the real Kubernetes"]


@pytest.mark.essential
def test_the_outline_names_the_unmet_hypotheses() -> None:
    outline = json.loads(run(["spec", "conditional_binding", "--json"]).stdout)
    assert outline["properties"]["capacity_is_kept"]["unmet"] == ["versioned_bindings"]
