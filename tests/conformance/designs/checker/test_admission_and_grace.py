"""What the reference's API server adds to a request is neither an alarm, nor outside the proof."""

import json
from random import Random

import pytest

from kubeproof.conformance.designs.checker.exchanges import OPERATOR_SENDER, Served, read_run
from kubeproof.conformance.designs.checker.run import Sender
from kubeproof.conformance.operators.design import DesignOracle
from kubeproof.conformance.run.results.result import InvalidInput
from kubeproof.conformance.systems.kubernetes.in_process.server import ReportingServer
from kubeproof.impl.apiserver.messages import Request

USER = Sender("user", is_operator=False)
PODS = "/api/v1/namespaces/default/pods"
CLAIMS = "/api/v1/namespaces/default/persistentvolumeclaims"
DESIGN = """from kubeproof.spec import Design, Name
design = Design("pods")
Pod = design.kind("Pod", users=["create", "delete"], resource="pods")
Claim = design.kind("Claim", users=["create"], resource="persistentvolumeclaims")
Claim.finalizer("protected", "kubernetes.io/pvc-protection", users=["create"])

@design.controller
def remove(do):
    do.delete(do.get(Pod), force=True)

@design.controller
def provide(do):
    do.create(Claim, name=do.any(Name), protected=True)
"""
FORCE = {"gracePeriodSeconds": 0}


def make_pod(**spec):
    return {"metadata": {"name": "p"}, "spec": {"containers": [{"name": "c", "image": "i"}], **spec}}


@pytest.fixture
def check(tmp_path):
    def check(*requests, source=DESIGN):
        (tmp_path / "design.py").write_text(source)
        checker = DesignOracle(str(tmp_path / "design.py")).checker
        writes = []
        server = ReportingServer(lambda: "2026-01-01T00:00:00Z", Random(0), writes.append)
        account = USER, "POST", "/api/v1/namespaces/default/serviceaccounts", {"metadata": {"name": "default"}}
        run = []
        for sender, method, path, body in (account, *requests):
            writes.clear()
            request = Request(method, path, {}, {"content-type": "application/json"}, json.dumps(body).encode())
            response = server.handle(request)
            run.append(Served(sender, request, response, [(write.kind, write.old, write.new) for write in writes]))
        return checker.check(*read_run(run, checker.mapping)), [served.response.code for served in run[1:]]

    return check


@pytest.mark.parametrize("spec", [{}, {"nodeName": "n"}], ids=["unbound", "bound"])
@pytest.mark.parametrize("options", [[{}], [FORCE], [{}, FORCE], [{}, {"gracePeriodSeconds": 5}, FORCE]], ids=str)
def test_no_deletion_of_a_pod_is_outside_the_proof(check, spec, options):
    tally, codes = check((USER, "POST", PODS, make_pod(**spec)), *[(USER, "DELETE", f"{PODS}/p", each) for each in options])
    assert codes[:2] == [201, 200]
    assert (tally.uncovered, tally.violations) == (None, [])


@pytest.mark.parametrize(
    ("earlier", "options", "is_forced", "is_right"),
    [([], FORCE, True, True), ([{}], FORCE, True, True), ([], {}, True, False), ([], {}, False, True), ([], FORCE, False, True)],
)
def test_force_explains_only_a_deletion_without_a_grace_period(check, earlier, options, is_forced, is_right):
    tally, _ = check(
        (USER, "POST", PODS, make_pod(nodeName="n")),
        *[(USER, "DELETE", f"{PODS}/p", each) for each in earlier],
        (OPERATOR_SENDER, "DELETE", f"{PODS}/p", options),
        source=DESIGN if is_forced else DESIGN.replace(", force=True", ""),
    )
    assert (tally.accepted, tally.rejected, tally.stutters) == (is_right, not is_right, 0)


@pytest.mark.parametrize("first", [USER, OPERATOR_SENDER], ids=lambda sender: sender.name)
def test_a_refused_creation_would_have_got_the_finalizer_of_admission(check, first):
    claim = {"metadata": {"name": "c"}, "spec": {"accessModes": ["ReadWriteOnce"], "resources": {"requests": {"storage": "1"}}}}
    tally, codes = check((first, "POST", CLAIMS, claim), (OPERATOR_SENDER, "POST", CLAIMS, claim))
    assert (codes, tally.violations, tally.stutters) == ([201, 409], [], 1)


PHASES = """from kubeproof.spec import Design, Name
design = Design("phases")
Pod = design.kind("Pod", resource="pods")
Pod.field("phase", design.value("Phase", "Pending", "Running"), "status.phase")

@design.controller
def start(do):
    do.create(Pod, name=do.any(Name), phase="Pending")
"""


def test_a_creation_may_state_only_the_phase_that_the_server_gives_it(check):
    creation = OPERATOR_SENDER, "POST", PODS, make_pod()
    tally, _ = check(creation, source=PHASES)
    assert (tally.accepted, tally.rejected) == (1, 0)
    for wrong in PHASES.replace('phase="Pending"', 'phase="Running"'), PHASES.replace('"pods"', '"pods.shop.example"'):
        with pytest.raises(InvalidInput, match="needs a request of its own"):
            check(creation, source=wrong)
