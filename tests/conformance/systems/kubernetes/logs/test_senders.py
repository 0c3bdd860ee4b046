"""Controllers are identified by their user. The user agent only says their release."""

import pytest

from kubeproof.conformance.check import check_file
from kubeproof.conformance.run.limits import Limits
from kubeproof.conformance.run.results.verdict import Verdict
from kubeproof.conformance.systems.kubernetes.logs.facts.processes import identify_product
from kubeproof.conformance.systems.kubernetes.objects.writes import CONTROLLER_ACCOUNTS
from tests.conformance.systems.kubernetes.logs.audited import write_log
from tests.conformance.systems.kubernetes.logs.test_explanations import plant_image, record

K3S = "k3s/v1.34.3+k3s1 (linux/amd64) kubernetes/df11db1"


@pytest.mark.parametrize(
    ("user", "agent", "product"),
    [
        ("system:kube-scheduler", K3S, "kube-scheduler"),
        ("system:kube-controller-manager", K3S, "kube-controller-manager"),
        ("system:node:a", K3S, "k3s"),
        ("admin", "kube-scheduler/v1.34.3", "kube-scheduler"),
        (f"{CONTROLLER_ACCOUNTS}coredns", "coredns/v0.0.0", "coredns"),
        (f"{CONTROLLER_ACCOUNTS}node-controller", "aws-cloud-controller-manager/v0.0.0", "aws-cloud-controller-manager"),
        ("system:serviceaccount:team:job-controller", "manager/v0.0.0", "manager"),
    ],
)
def test_a_user_belongs_to_its_component(user, agent, product):
    assert identify_product(user, agent) == product


@pytest.mark.parametrize(
    ("agent", "verdict"),
    [(K3S, Verdict.VIOLATED), ("hyperkube/v1.33.4-eks-2d5f260", Verdict.VIOLATED), ("", Verdict.UNKNOWN)],
)
def test_a_wrong_write_is_found_with_any_user_agent(tmp_path, agent, verdict):
    events = record()
    for event in events:
        if event["userAgent"].startswith("kube-controller-manager/"):
            event["user"] = {"username": CONTROLLER_ACCOUNTS + event["userAgent"].rpartition("/")[2]}
            event["userAgent"] = agent
    assert check_file(write_log(tmp_path / "right.log", events), None, Limits()).verdict is Verdict.HOLDS
    plant_image(events)
    assert check_file(write_log(tmp_path / "wrong.log", events), None, Limits()).verdict is verdict
