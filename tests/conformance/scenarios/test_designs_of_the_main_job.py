"""The designs in models/designs, and what the main job demands of their real logs."""

import gzip
import json
import shutil

import pytest

from kubeproof.conformance.check.specification import check_against
from kubeproof.conformance.commands.verify import checks, designs
from kubeproof.conformance.commands.verify.advice import format_explore_command
from kubeproof.conformance.commands.verify.components import DESIGNS
from kubeproof.conformance.commands.verify.designs import check_logs, list_logs, load_design, locate_design
from kubeproof.conformance.commands.verify.parts import select_parts
from kubeproof.conformance.commands.verify.selection import read_selection
from kubeproof.conformance.run.disk.unfinished import PACKAGE
from kubeproof.conformance.run.limits import Limits
from kubeproof.conformance.run.results.verdict import Verdict
from kubeproof.conformance.scenarios.designs import explore_design_file
from tools.audit_logs.scenario import list_names
from tools.manual.ids import list_hazards_of_designs


@pytest.mark.parametrize("name", DESIGNS)
def test_a_design_has_its_samples_and_a_plan_for_each_log(name):
    assert load_design(name).name == name
    assert load_design(name).goals
    assert locate_design(name).with_suffix(".yaml").exists()
    assert {path.name.removesuffix(".log.gz") for path in list_logs(name)} <= {*list_names()}


def test_each_hazard_has_a_finding():
    for hazard in list_hazards_of_designs():
        assert f"`{hazard.id}`" in (PACKAGE / hazard.see).read_text()


def test_a_part_has_the_checks_of_its_own_designs():
    selected = {name for name in read_selection(parts=select_parts("jobs")) if name.rpartition("/")[2] in DESIGNS}
    assert selected == {"design/cron_jobs", "design/job_expiry", "validate/cron_jobs", "validate/job_expiry"}


@pytest.mark.parametrize(
    ("kept", "lack"),
    [
        (["autoscaler.log.gz"], "no real log confirms the hazard zero_replicas_stay"),
        (["autoscaler-late.log.gz"], "no real log takes the decision scale"),
        ([], "autoscaler has no real log"),
    ],
)
def test_a_missing_log_is_no_pass(monkeypatch, kept, lack):
    paths = [path for path in list_logs("autoscaler") if path.name in kept]
    monkeypatch.setattr(designs, "list_logs", lambda _: paths)
    result = check_logs("autoscaler", Limits())
    assert result.verdict is Verdict.UNKNOWN
    assert lack in result.message


def test_the_real_log_refutes_a_design_that_omits_the_retry(monkeypatch, tmp_path):
    text = locate_design("autoscaler").read_text()
    draft = tmp_path / "draft.py"
    draft.write_text(text.replace("do.update(do.get(Target, name=target.name, live=True), ", "do.update(target, "))
    monkeypatch.setattr(designs, "locate_design", lambda _: draft)
    assert check_logs("autoscaler", Limits()).verdict is Verdict.VIOLATED


def test_a_wrong_number_in_a_write_of_scale_is_reported(monkeypatch, tmp_path):
    events = [json.loads(line) for line in gzip.decompress(list_logs("autoscaler")[0].read_bytes()).splitlines()]
    *_, last = [event for event in events if event["verb"] == "update" and event["objectRef"]["subresource"] == "scale"]
    for body in last["requestObject"], last["responseObject"]:
        body["spec"]["replicas"] = 0
    edited = tmp_path / "audit.log"
    edited.write_text("".join(json.dumps(event) + "\n" for event in events[: events.index(last) + 1]))
    monkeypatch.setattr(designs, "list_logs", lambda _: [edited])
    assert check_logs("autoscaler", Limits()).verdict is Verdict.VIOLATED


def test_the_aggregation_of_the_default_roles_is_no_alarm(tmp_path):
    """`admin`, `edit` and `view` select by other labels than the one that the design knows."""
    log = gzip.decompress(list_logs("role_aggregation")[0].read_bytes())
    edited = tmp_path / "audit.log"
    edited.write_bytes(log.replace(b"part-of", b"rbac.authorization.k8s.io/aggregate-to-view"))
    result = check_against(str(locate_design("role_aggregation")), [str(edited)], None, Limits())
    assert result, result.message


def test_a_role_that_selects_nothing_keeps_the_rules_of_a_user(monkeypatch, tmp_path):
    """The design assumes that users avoid this flaw, which role-aggregation-kept.log.gz shows on the real programs."""
    monkeypatch.setattr("tempfile.tempdir", str(tmp_path))
    shipped = locate_design("role_aggregation")
    draft = tmp_path / "draft.py"
    draft.write_text(shipped.read_text().replace("selector=do.any(Label), rules=None)", "selector=do.any(Label))"))
    shutil.copy(shipped.with_suffix(".yaml"), draft.with_suffix(".yaml"))
    result = explore_design_file(str(draft), Limits(), ["steps=1", "waits=0", "faults=0"], refuted=())
    assert [(each.property, each.needs_fault) for each in result.details.design.violations] == [
        ("aggregated_rules_are_withdrawn", False)
    ]


def test_an_exploration_reaches_the_hazard_and_keeps_no_run_of_it(monkeypatch, tmp_path):
    monkeypatch.setattr("tempfile.tempdir", str(tmp_path))
    result = checks.list_design_explorations()["design/job_expiry"](Limits())
    assert (result.verdict, result.subject, [*result.details.not_judged]) == (
        Verdict.HOLDS,
        "job_expiry",
        ["job_without_ttl_stays"],
    )
    assert not [*tmp_path.iterdir()]
    assert format_explore_command("job_expiry").endswith("models/designs/job_expiry.py")
