"""A write without the Lease is excused only for a component that has held that very Lease."""

import msgspec
import pytest

from kubeproof.conformance.run.results.details.evidence import Evidence
from kubeproof.conformance.run.results.findings import Finding, apply_excuses
from kubeproof.conformance.run.run import Event
from kubeproof.conformance.systems.kubernetes.logs.facts.findings import ObjectName
from kubeproof.conformance.systems.kubernetes.simulation.fencing import STALE_RELEASE, UNFENCED


def update(sender, resource, name, code=200, verb="update", version="7"):
    args = {
        "verb": verb,
        "user": {"username": sender},
        "requestURI": f"/api/v1/{resource}/{name}",
        "objectRef": {"resource": resource, "name": name, "resourceVersion": version},
        "responseObject": {"metadata": {"resourceVersion": version}},
        "responseStatus": {"code": code},
    }
    return msgspec.json.encode(Event(action="audit", actor="apiserver", args=args))


@pytest.mark.parametrize(
    ("earlier", "excuse"),
    [
        pytest.param(update("scheduler-1", "leases", "kube-scheduler"), UNFENCED, id="former leader"),
        pytest.param(update("scheduler-1", "leases", "kube-scheduler", 409), None, id="standby"),
        pytest.param(update("scheduler-1", "leases", "other"), None, id="other Lease"),
        pytest.param(update("scheduler-3", "leases", "kube-scheduler"), None, id="other former leader"),
    ],
)
def test_only_a_former_leader_is_excused(earlier, excuse):
    lines = [b"{}", earlier, update("scheduler-2", "leases", "kube-scheduler"), update("scheduler-1", "pods", "web")]
    lease = ObjectName("leases", "kube-system/kube-scheduler")
    finding = Finding("one_active_leader", "", objects=(lease,), evidence=[Evidence(None, 4, "")])
    assert apply_excuses(finding, [UNFENCED], None, lines).excuse is excuse


RENEWAL = update("scheduler-1", "leases", "kube-scheduler")
READ = update("scheduler-1", "leases", "kube-scheduler", verb="get")


@pytest.mark.parametrize(
    ("earlier", "release", "excuse"),
    [
        pytest.param([RENEWAL, READ], (1, 34), STALE_RELEASE, id="former leader"),
        pytest.param([RENEWAL, READ], (1, 33), None, id="earlier release"),
        pytest.param([READ], (1, 34), None, id="standby"),
        pytest.param([READ, RENEWAL], (1, 34), None, id="no read"),
        pytest.param(
            [RENEWAL, READ, update("scheduler-1", "leases", "kube-scheduler", 504)], (1, 34), STALE_RELEASE, id="late renewal"
        ),
        pytest.param(
            [RENEWAL, update("scheduler-1", "leases", "kube-scheduler", verb="get", version="6")],
            (1, 34),
            None,
            id="other version",
        ),
    ],
)
def test_a_release_is_excused_only_if_a_former_leader_has_read_the_lease_before(earlier, release, excuse):
    lines = [b"{}", *earlier, update("scheduler-1", "leases", "kube-scheduler")]
    lease = ObjectName("leases", "kube-system/kube-scheduler")
    finding = Finding("release_only_own", "", objects=(lease,), evidence=[Evidence(None, len(lines), "")])
    assert apply_excuses(finding, [STALE_RELEASE], release, lines).excuse is excuse
