"""A flag keeps a difference from being a violation only where it may be its cause."""

import pytest

from kubeproof.conformance.conform.campaign import ComponentUnderTest
from kubeproof.conformance.conform.components import COMPONENTS
from kubeproof.conformance.conform.flags import OF_CONTROLLER, explain_by_flags, find_concerning_flags
from kubeproof.conformance.conform.result import check_component
from kubeproof.conformance.operators import campaign
from kubeproof.conformance.operators.harness.inputs import REFERENCE
from kubeproof.conformance.operators.options import Options
from kubeproof.conformance.run.limits import Limits
from kubeproof.conformance.run.results.verdict import Verdict
from kubeproof.conformance.run.settings.acceptance import accept_keys
from kubeproof.impl.control_plane.names import ALL_ACCOUNTS, SCHEDULER

MANAGER = COMPONENTS["controller-manager"]
TOLERANCE = "--horizontal-pod-autoscaler-tolerance"
KUBEADM = (
    "--allocate-node-cidrs=true --authentication-kubeconfig=a --authorization-kubeconfig=a --bind-address=127.0.0.1 "
    "--client-ca-file=a --cluster-cidr=10.244.0.0/16 --cluster-name=a --cluster-signing-cert-file=a "
    "--controllers=*,bootstrapsigner,tokencleaner --kubeconfig=a --leader-elect=true --requestheader-client-ca-file=a "
    "--root-ca-file=a --service-cluster-ip-range=10.96.0.0/12"
)


@pytest.mark.parametrize(
    ("words", "component", "expected"),
    [
        (KUBEADM, "job-controller", []),
        (KUBEADM, "root-ca-cert-publisher", ["--root-ca-file"]),
        (f"{TOLERANCE} 0.5", "horizontal-pod-autoscaler", [TOLERANCE]),
        (f"{TOLERANCE} 0.5", "kube-controller-manager", [TOLERANCE]),
        (f"{TOLERANCE} 0.5", "job-controller", []),
        ("--use-service-account-credentials", "job-controller", ["--use-service-account-credentials"]),
        ("--terminated_pod_gc_threshold=1", "pod-garbage-collector-controller", ["--terminated-pod-gc-threshold"]),
        ("-- --v 2 --config a.yaml --my-flag", SCHEDULER, ["--config", "--my-flag"]),
        ("--controllers=job,podgc", "pod-garbage-collector-controller", []),
        ("--controllers=job", "pod-garbage-collector-controller", ["--controllers"]),
        ("--controllers=*,-job-controller", "job-controller", ["--controllers"]),
    ],
)
def test_a_flag_concerns_its_controller_and_an_unlisted_one_concerns_all(words, component, expected):
    assert find_concerning_flags(["fork", *words.split()], [component]) == expected


def test_each_listed_controller_exists():
    assert OF_CONTROLLER.keys() <= {*ALL_ACCOUNTS, SCHEDULER}


def test_no_flag_explains_an_exit():
    assert not explain_by_flags(["fork", TOLERANCE], ["horizontal-pod-autoscaler"], "no_exit")


@pytest.fixture(autouse=True)
def one_run_without_faults(monkeypatch):
    """The reference does the same in each."""
    monkeypatch.setattr(campaign, "FAULT_FREE_RUNS", 1)


def check_idle_autoscaler(plan, flag):
    """The reference runs another controller than the plan needs, so it does nothing, as with a wide tolerance."""
    subject = ComponentUnderTest(MANAGER, (REFERENCE, "job-controller", flag), has_own_flags=True)
    return check_component(plan, subject, Options(replay="no fault", patience_s=0.2), Limits())


@pytest.mark.parametrize(
    ("flag", "verdict"),
    [(TOLERANCE, Verdict.UNKNOWN), ("--terminated-pod-gc-threshold", Verdict.VIOLATED), ("--my-flag", Verdict.VIOLATED)],
)
def test_a_shipped_plan_counts_on_the_defaults_of_its_own_controllers(flag, verdict):
    result = check_idle_autoscaler("autoscaler", f"{flag}=5")
    assert result.verdict is verdict
    assert (flag in result.message) == (verdict is Verdict.UNKNOWN)


def test_an_accepted_difference_stays_accepted_under_a_flag():
    with accept_keys([]) as acceptance:
        check_idle_autoscaler("autoscaler", "--v=2")
    with accept_keys(acceptance.found):
        harmless, concerning = (check_idle_autoscaler("autoscaler", flag) for flag in ("--v=2", f"{TOLERANCE}=5"))
    assert (concerning.verdict, concerning.message) == (harmless.verdict, harmless.message)


def test_the_users_own_invariant_counts_under_any_flag(tmp_path):
    file = tmp_path / "plan.yaml"
    file.write_text(MANAGER.find_plans()["autoscaler"].read_text())
    assert check_idle_autoscaler(str(file), f"{TOLERANCE}=5").verdict is Verdict.VIOLATED
