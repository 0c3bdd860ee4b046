"""How a component is started, and what a plan may say about hazards."""

import json
import sys

import pytest

from kubeproof.conformance.commands.table import present
from kubeproof.conformance.conform.components import COMPONENTS, VERSION, add_flags, get_batching_s
from kubeproof.conformance.conform.configuration import adapt_configuration, find_configuration
from kubeproof.conformance.operators.harness.control_plane.replacement import Replacement
from kubeproof.conformance.operators.harness.faults.faults import NOUNS, SENTENCES
from kubeproof.conformance.operators.harness.inputs import Fault, FaultKind, Operator
from kubeproof.conformance.operators.hazards import CONDITIONS_BY_FAULT, ExpectedViolation
from kubeproof.conformance.operators.plan import read_plan
from kubeproof.conformance.report.together import format_plain_text
from kubeproof.conformance.run.results.details.campaign import ComponentDetails, FaultRow
from kubeproof.conformance.run.results.gaps import Doubt, Gap, GapKind
from kubeproof.conformance.run.results.result import InvalidInput, Result
from kubeproof.conformance.run.results.verdict import Verdict

MANAGER = COMPONENTS["controller-manager"]


def test_the_flags_that_confine_a_component_come_after_those_of_the_user():
    words = add_flags(["fork", "--secure-port=10257", "--kubeconfig", "admin.conf"], ["job-controller"])
    assert words[-2:] == ["--kubeconfig={kubeconfig}", "--secure-port=0"]
    assert "--controllers=job-controller" in words


@pytest.mark.parametrize("given", [["--kube-api-qps=5"], ["--kube_api_qps", "5"]])
def test_other_flags_of_the_user_keep_their_values(given):
    words = add_flags(["fork", *given], ["kube-scheduler"])
    assert not [each for each in words[1 + len(given) :] if each.startswith(("--kube-api-qps", "--controllers"))]


def test_a_whole_controller_manager_batches_as_its_slowest_controller():
    assert get_batching_s(["kube-controller-manager"]) >= get_batching_s(["job-controller"]) > 1
    assert get_batching_s(["replicaset-controller"]) == 0


@pytest.mark.parametrize("flag", ["--master=https://127.0.0.1:1", "--controllers=*"])
def test_flags_that_would_defeat_a_plan_are_invalid(flag):
    with pytest.raises(InvalidInput, match="expected a command without this flag"):
        MANAGER.require_command([sys.executable, flag])


def test_a_missing_component_gets_one_line_about_where_to_get_it(monkeypatch, tmp_path):
    monkeypatch.setenv("PATH", str(tmp_path))
    with pytest.raises(InvalidInput, match=r"^kube-controller-manager: not on the PATH: install kubernetes-server [^\n]*$"):
        MANAGER.require_command(["--v=2"])


@pytest.mark.parametrize(
    "line",
    [
        'I0101 controllermanager.go:191] "Starting" version="v1.34.3"',
        '{"msg":"Starting Kubernetes Scheduler","v":0,"version":"v1.34.3"}',
    ],
)
def test_the_version_is_read_from_either_format_of_the_log(line):
    assert VERSION.search(line)[1] == "v1.34.3"


def test_the_last_configuration_counts():
    assert find_configuration(["scheduler", "--config=a", "--config", "b"]) == "b"
    assert find_configuration(["scheduler", "--config-map=a"]) is None


def test_a_configuration_loses_its_cluster_and_gains_the_default_profile(tmp_path):
    file = tmp_path / "scheduler.yaml"
    file.write_text(
        "kind: KubeSchedulerConfiguration\nclientConnection: {kubeconfig: admin.conf}\nprofiles: [{schedulerName: mine}]"
    )
    adapted = json.loads(adapt_configuration(str(file)))
    assert adapted["clientConnection"]["kubeconfig"] == "{kubeconfig}"
    assert [each["schedulerName"] for each in adapted["profiles"]] == ["mine", "default-scheduler"]


def test_a_configuration_that_cannot_be_adapted_is_invalid(tmp_path):
    file = tmp_path / "other.yaml"
    file.write_text("kind: Pod")
    with pytest.raises(InvalidInput, match="expected one KubeSchedulerConfiguration"):
        adapt_configuration(str(file))


def test_each_fault_has_conditions():
    assert set(CONDITIONS_BY_FAULT) == set(FaultKind.__args__)


def test_a_hazard_is_expected_only_under_its_conditions():
    hazard = ExpectedViolation(frozenset({"former-leader"}), "")
    assert hazard.is_expected([Fault("down", 1), Fault("pause", 1)])
    assert not hazard.is_expected([Fault("down", 1), Fault("hold", 1)])
    assert not hazard.is_expected([])
    assert ExpectedViolation(frozenset({"always"}), "").is_expected([])


@pytest.mark.parametrize(
    ("hazard", "problem"),
    [
        ("{when: [sometimes], effect: e}", r"plan.yaml:3: hazards.few.when: expected some of former-leader"),
        ("{when: [], effect: e}", r"hazards.few.when: expected some of"),
        ("{when: restart}", r"hazards.few.effect: expected a sentence"),
        ("{when: restart, efect: e}", r"did you mean effect"),
        ("yes", r"expected `when` and `effect`"),
    ],
)
def test_a_wrong_hazard_is_invalid_at_its_line(tmp_path, hazard, problem):
    file = tmp_path / "plan.yaml"
    file.write_text(f"steps: [{{lose-pod: {{name: a}}}}]\nhazards:\n  few: {hazard}\n")
    with pytest.raises(InvalidInput, match=problem):
        read_plan(str(file))


def test_the_rules_know_the_profiles_of_a_configuration():
    configuration = json.dumps({"profiles": [{"schedulerName": "packer"}, {}]})
    operator = Operator(("scheduler",), (), (), replaces=("kube-scheduler",))
    assert Replacement(operator).scheduler_names == ("default-scheduler",)
    assert Replacement(operator._replace(configuration=configuration)).scheduler_names == ("packer", "default-scheduler")


def test_a_hazard_may_need_both_a_stale_cache_and_an_error():
    hazard = ExpectedViolation(frozenset({"stale-error"}), "")
    assert hazard.is_expected([Fault("lag", 1), Fault("lose-response", 1)])
    assert not hazard.is_expected([Fault("lag", 1), Fault("hold", 1)])
    assert not hazard.is_expected([Fault("reject", 1)])
    assert not hazard.is_expected([Fault("lose-response", 1), Fault("reject", 1)])
    assert hazard.is_expected([Fault("lose-response", 1), Fault("lose-response", 1)])


def test_an_unserved_webhook_gets_no_option_that_only_operator_has():
    gap = Gap(GapKind.FAILED_WORK, "add it to the plan's `accept`", doubts=(Doubt("nothing serves it", accept="never_called-1"),))
    details = ComponentDetails(component="scheduler", version="v1.34.3", tests=1)
    text = format_plain_text(
        [present(Result("binding", "conform", Verdict.UNKNOWN, message=gap.reason, details=details, gaps=[gap]))]
    )
    assert ("the plan's `accept`" in text, "--accept " in text) == (True, False)


def test_the_table_of_faults_has_words_for_each_kind():
    assert NOUNS.keys() == SENTENCES.keys()
    table = [FaultRow("no fault", 1, 1), FaultRow("kill-after + reject", 3, 1, 1, 1, 3, 2)]
    details = ComponentDetails(component="scheduler", version="v1.34.3", tests=4, table=table)
    text = format_plain_text([present(Result("binding", "conform", Verdict.HOLDS, details=details))])
    *_, heads, plain, pair, _, last = text.splitlines()
    assert "(scheduler v1.34.3" in last
    assert heads.endswith("known hazard  failed  same verdict as kubeproof's reference")
    assert plain.endswith("not compared")
    assert "a crash after a write followed by a failed write (kill-after + reject)" in pair
    assert pair.endswith("2 of 3")
