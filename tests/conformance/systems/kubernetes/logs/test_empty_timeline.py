"""A report gives no all-clear for logs of which it has understood nothing."""

from kubeproof.conformance.run.results.details.check import Incident
from kubeproof.conformance.systems.kubernetes.logs.incident.summary import summarize_incident


def test_an_empty_timeline_rules_out_nothing():
    first, second, _ = summarize_incident(Incident([], [], files=["etcd.log"]), "")
    assert first == "The timeline is empty: it uses no line of etcd.log."
    assert "does not rule out a failure" in second
