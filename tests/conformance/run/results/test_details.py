"""The types of results: their schema is current and complete, and real results of every kind obey it."""

import json
import pickle
import re
import sys
from pathlib import Path

import msgspec
import numpy as np
import pytest
from click.testing import CliRunner
from jsonschema import Draft202012Validator

from kubeproof.conformance.commands.bugs import cli as bugs
from kubeproof.conformance.commands.check import cli as check
from kubeproof.conformance.commands.compare import cli as compare
from kubeproof.conformance.commands.explore import cli as explore
from kubeproof.conformance.commands.failover import cli as failover
from kubeproof.conformance.commands.interaction import cli as interaction
from kubeproof.conformance.commands.manifests import cli as manifests
from kubeproof.conformance.commands.prove import cli as prove
from kubeproof.conformance.commands.prove.presenter import ProofPresenter
from kubeproof.conformance.commands.replay import cli as replay
from kubeproof.conformance.commands.schedule import cli as schedule
from kubeproof.conformance.commands.simulate import cli as simulate
from kubeproof.conformance.conform.campaign import ComponentUnderTest
from kubeproof.conformance.conform.components import COMPONENTS
from kubeproof.conformance.conform.reference import make_reference_command
from kubeproof.conformance.conform.result import check_component
from kubeproof.conformance.operators.options import Options
from kubeproof.conformance.operators.result import check_operator
from kubeproof.conformance.run.disk.unfinished import UnfinishedResults
from kubeproof.conformance.run.limits import Limits
from kubeproof.conformance.run.results.details.base import Details
from kubeproof.conformance.run.results.details.check import CheckDetails
from kubeproof.conformance.run.results.details.evidence import Evidence
from kubeproof.conformance.run.results.details.exploration import ExplorationDetails, RefinementCounts
from kubeproof.conformance.run.results.details.kinds import KINDS, read_details
from kubeproof.conformance.run.results.details.manifests import BaseDetails
from kubeproof.conformance.run.results.details.proof import ProofDetails
from kubeproof.conformance.run.results.result import Result
from kubeproof.conformance.run.results.verdict import Verdict
from tools import result_types, schemas

ROOT = Path(__file__).parents[4]
VALIDATOR = Draft202012Validator(json.loads(schemas.STORED_RESULT.read_text()))
CHART = "conformance/cli/examples/chart.yaml --nodes 3 --event rollout"
INTERACTION = min(ROOT.glob("conformance/systems/raft/interaction/testdata/*.txt")).relative_to(ROOT)
COMMANDS = {
    "check": (check.check, "conformance/cli/examples/failover traces/bad-vote-not-stored.ndjson missing.log"),
    "exploration": (explore.explore, "failover --set workload=replicaset fault=pause deletions=0"),
    "manifests": (manifests.manifests, f"{CHART} --jobs 1"),
    "proof": (prove.prove, "control_plane --property bound_once --jobs 1"),
    "mutant": (prove.prove, "backup missing.py --mutants --jobs 1"),
    "simulation": (simulate.simulate, "raft --events 2000 --faults crash,partition --bug vote_not_stored"),
    "replay": (replay.replay, "traces/good-plain.ndjson"),
    "bug": (bugs.bugs, "scheduler-shared-port"),
    "comparison": (compare.compare, "raft-vote-granted-twice --node reference --observable --set members=2"),
    "interaction": (interaction.interaction, str(INTERACTION)),
    "placement": (schedule.schedule, "--cluster findings/kube-scheduler-budget-empty-selector.yaml --pod urgent"),
    "failover": (failover.failover, "conformance/cli/examples/cluster.yaml --seeds 1"),
    "timing": (failover.failover, "--lease 15s"),
    "requirement": (check.check, "one.log other.log --require misspelt"),
}


@pytest.fixture(autouse=True)
def in_the_repository(monkeypatch, tmp_path):
    monkeypatch.chdir(ROOT)
    monkeypatch.setattr("tempfile.tempdir", str(tmp_path))


def run(command, arguments, *paths):
    output = CliRunner().invoke(command, [*arguments.split(), *map(str, paths), "--json"], catch_exceptions=False).stdout
    return [json.loads(line) for line in output.splitlines()]


def validate(printed):
    """Check a result against the schema, and return its details, which must survive JSON and pickling."""
    VALIDATOR.validate(printed)
    fields = {name: value for name, value in printed.items() if name not in Result.__dataclass_fields__.keys() - {"gaps"}}
    fields.pop("diagnosis", None)  # The presenter adds it.
    details = pickle.loads(pickle.dumps(read_details(printed["kind"], fields)))
    assert dict(details) == fields
    return details


def test_the_stored_schema_is_current():
    Draft202012Validator.check_schema(VALIDATOR.schema)
    assert schemas.STORED_RESULT.read_bytes() == schemas.formatted(schemas.result_schema), "run make docs"


def test_every_type_and_field_is_described():
    fields = result_types.list_common_fields()
    for type_ in [*result_types.DETAILS, *result_types.list_parts()]:
        assert type_.__doc__, type_
        fields += result_types.list_fields(type_)
    assert [field.name for field in fields if not field.meaning] == []


@pytest.mark.parametrize("kind", sorted(KINDS.keys() - {"operator", "conform"}))
def test_the_output_of_a_command_obeys_the_schema(kind):
    results = run(*COMMANDS[kind])
    if kind == "exploration":
        results += run(explore.explore, "--node reference --walks 1 --jobs 1")
    types = {type(validate(printed)) for printed in results if printed["kind"] == kind}
    assert types == set(KINDS[kind] or [Details]) - {BaseDetails}  # That needs a repository: see cli/test_blocking.py.


def test_a_replayed_violation_of_manifests_obeys_the_schema(tmp_path):
    [explored] = run(manifests.manifests, f"{CHART} --jobs 1 --no-suggestions --out", tmp_path)
    [replayed] = run(replay.replay, "", explored["counterexample"])
    [checked] = run(check.check, "", explored["counterexample"])
    VALIDATOR.validate(checked)
    assert validate(replayed).violations[0].places == validate(explored).violations[0].places
    assert checked["violations"] == replayed["violations"]


def test_the_result_of_a_component_obeys_the_schema():
    subject = ComponentUnderTest(COMPONENTS["scheduler"], make_reference_command(("kube-scheduler",)))
    result = check_component("binding", subject, Options(replay="no fault", jobs=1), Limits())
    assert validate(result.as_json()).table


@pytest.mark.slow
def test_the_result_of_an_operator_obeys_the_schema():
    pytest.importorskip("kopf")
    folder = "conformance/cli/examples/accounts"
    command = sys.executable, "-m", "kopf", "run", "--standalone", "-A", f"{folder}/handlers.py"
    options = Options(patience_s=1, replay="kill-before 1 create secrets default/orders-client #1")
    assert validate(check_operator(f"{folder}/plan.yaml", command, options, Limits()).as_json()).violations


@pytest.mark.essential
def test_the_result_of_a_store_obeys_the_schema():
    from kubeproof.conformance.commands.conform.store.cli import store
    from tests.conformance.conform.test_store import serving

    with serving() as url:
        [printed] = run(store, f"--endpoint {url} --only pages")
    assert validate(printed).needs


@pytest.mark.parametrize(
    "change", [{"kind": "other"}, {"verdict": "fine"}, {"outage_survived": None}, {"failures": {"crash": {"first": 1}}}]
)
def test_the_schema_rejects_a_wrong_field(change):
    [printed] = run(*COMMANDS["timing"])
    assert not VALIDATOR.is_valid(printed | change)


def test_a_result_without_details_obeys_the_schema():
    assert all(VALIDATOR.is_valid(Result("input", kind, Verdict.INVALID).as_json()) for kind in KINDS)


def test_details_are_built_from_and_read_as_json_values():
    fields = {"line": None, "evidence": [{"file": "log", "line": 2, "what": "a vote"}], "properties": {"a": "holds"}}
    details = Result("log", "check", Verdict.HOLDS, details=fields).get_details(CheckDetails)
    assert details.evidence == [Evidence("log", 2, "a vote")]
    assert details == fields
    assert type(details["properties"]["a"]) is str
    assert "events" not in details


@pytest.mark.parametrize("fields", [{"evnts": 1}, {"events": "many"}])
def test_fields_that_do_not_fit_the_kind_are_rejected(fields):
    with pytest.raises(msgspec.ValidationError):
        Result("log", "check", Verdict.HOLDS, details=fields)


def test_merging_replaces_only_the_fields_that_are_set():
    first = CheckDetails(events=3, line=7)
    assert first | CheckDetails(line=None) == {"events": 3, "line": None}
    assert first.line == 7


def test_a_number_of_numpy_becomes_a_plain_one():
    assert type(ExplorationDetails(collision_probability=np.float64(0.5))["collision_probability"]) is float


def test_a_resumed_result_has_its_type_again(tmp_path, monkeypatch):
    monkeypatch.setattr("kubeproof.conformance.run.disk.unfinished.locate_cache_folder", lambda _: tmp_path)
    result = Result("raft", "exploration", Verdict.HOLDS, details=ExplorationDetails(refines={"raft": RefinementCounts(5)}))
    UnfinishedResults("verify").recall_or_check("raft", lambda: result)
    assert UnfinishedResults("verify").recall_or_check("raft", pytest.fail).details.refines["raft"].local_steps == 5


def test_the_source_reads_details_by_attribute():
    """mypy cannot check a key, but has to allow it, since details are a mapping for scripts and tests."""
    files = [file for folder in ("conformance", "tools", "benchmarks") for file in (ROOT / folder).rglob("*.py")]
    files += ROOT.glob("conformance/report/*.html")
    by_key = re.compile(r"""\bdetails\[|\.details\.get\(|" (not )?in (\w+\.)?details\b[^.]""")
    assert [file for file in files if by_key.search(file.read_text())] == []


def test_a_refuted_custom_property_is_explained_without_a_strength():
    details = ProofDetails(spec="lock", sentence="One holder.", source="a paper", steps=2)
    [outline] = (
        ProofPresenter(Result("lock.py alone", "proof", Verdict.VIOLATED, details=details), explain=True).diagnose().tables
    )
    assert outline.rows == (("lock.py alone", "the claim comes from: a paper"),)
