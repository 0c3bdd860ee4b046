"""The short way of heartbeats and of repeated gets changes no result, whatever is wrong with them."""

import json
from random import Random

import pytest

from kubeproof.conformance.run.limits import Limits
from kubeproof.conformance.run.reading.format import Recording
from kubeproof.conformance.systems.kubernetes.logs import judge
from kubeproof.conformance.systems.kubernetes.logs.check import check_recordings
from kubeproof.conformance.systems.kubernetes.logs.readers import audit
from kubeproof.conformance.systems.kubernetes.logs.rules.heartbeats import Heartbeats
from tests.conformance.systems.kubernetes.logs.cluster_logs import LEASE, Logs, time
from tests.conformance.systems.kubernetes.logs.test_against_naive import taint

NAME = "kube-node-lease/node-1"


def beat(logs, user="kubelet", **metadata):
    logs.lease(user, NAME, "node-1", 40)
    line = logs.audit[-1]
    line["objectRef"]["apiGroup"] = "coordination.k8s.io"
    line["responseObject"]["metadata"] |= {"generation": 0, **metadata}
    sent = line["requestObject"]["metadata"]
    sent |= line["responseObject"]["metadata"] | {"resourceVersion": sent.get("resourceVersion", "")}
    for body in (line["requestObject"], line["responseObject"]):
        body |= {"kind": "Lease", "apiVersion": "coordination.k8s.io/v1"}
    return line


def after_two_beats(logs, line):
    """Log a request again, as if it had been made later."""
    beat(logs)
    beat(logs)
    logs.audit.append(line | {"requestReceivedTimestamp": time(logs.now + 60), "stageTimestamp": time(logs.now + 61)})


def get_old_version(logs):
    logs.read("admin", "leases", NAME)
    logs.audit[-1]["responseObject"] = logs.audit[-2]["responseObject"]
    after_two_beats(logs, logs.audit.pop())


def list_old_version(logs):
    old = logs.audit[-1]["responseObject"]
    beat(logs)
    beat(logs)
    logs.read("admin", "leases", query="?resourceVersion=0", items=[NAME])
    logs.audit[-1]["responseObject"]["items"] = [old]


def send_old_version(logs):
    line = beat(logs)
    line["objectRef"]["resourceVersion"] = line["requestObject"]["metadata"]["resourceVersion"] = str(logs.revision - 2)


def delete_in_vain(logs, **options):
    kept = logs.objects["leases", NAME]
    created = dict(logs._created)
    logs.delete("admin", "leases", NAME, **options)
    logs.objects["leases", NAME] = kept
    logs._created = created


def accept_deletion(logs):
    logs.reject("user", "delete", "leases", NAME, 404, "NotFound", {"gracePeriodSeconds": 1})
    logs.audit[-1] |= {"responseStatus": {"code": 200}, "responseObject": None}


def get_other_content(logs):
    logs.read("admin", "leases", NAME)
    logs.audit[-1]["responseObject"] = json.loads(json.dumps(logs.audit[-2]["responseObject"]))
    logs.audit[-1]["responseObject"]["spec"]["holderIdentity"] = "other"


def share_version(logs):
    line = beat(logs)
    logs.revision -= 1
    logs.write("admin", "services", "team/web", spec={})
    logs.audit[-1] |= {name: line[name] for name in ("requestReceivedTimestamp", "stageTimestamp")}


def write_elsewhere(logs):
    """Let the history pass the responses before, with a gap that may have any change."""
    logs.revision += 1
    logs.write("admin", "configmaps", f"team/{logs.revision}", data={})


def hand_over(logs):
    for holder in ("node-1", "other"):
        line = beat(logs)
        for body in (line["requestObject"], line["responseObject"]):
            body["spec"] |= {"holderIdentity": holder, "leaseTransitions": 0}


def go_back_in_time(logs):
    logs.write("system:apiserver", "services", "team/own", spec={})
    beat(logs)
    line = beat(logs)
    line |= {"requestReceivedTimestamp": time(logs.now - 12), "stageTimestamp": time(logs.now - 11)}
    logs.audit[-2:] = logs.audit[:-3:-1]


FAULTS = {
    "old precondition": (send_old_version, "cas_no_lost_update"),
    "other uid": (lambda logs: beat(logs, uid="other"), "metadata_never_goes_back"),
    "other uid sent": (lambda logs: beat(logs)["requestObject"]["metadata"].update(uid="other"), "delete_hits_uid"),
    "other creation": (lambda logs: beat(logs, creationTimestamp=time(-1)), "metadata_never_goes_back"),
    "generation": (lambda logs: beat(logs, generation=2), "metadata_never_goes_back"),
    "marked": (lambda logs: beat(logs, deletionTimestamp=time(0), finalizers=["a"]), "metadata_never_goes_back"),
    "lost field": (lambda logs: beat(logs)["requestObject"]["spec"].update(holderIdentity="other"), "write_takes_effect"),
    "lost label": (lambda logs: beat(logs)["requestObject"]["metadata"].update(labels={"a": "b"}), "write_takes_effect"),
    "old reference": (lambda logs: beat(logs)["objectRef"].update(resourceVersion="102"), "cas_no_lost_update"),
    "other name": (lambda logs: beat(logs)["objectRef"].update(name="node-2"), "revision_unique"),
    "dry run": (lambda logs: beat(logs, resourceVersion="102").update(requestURI="/?dryRun=All"), None),
    "same version": (share_version, "revision_unique"),
    "old get": (get_old_version, "acknowledged_write_is_kept"),
    "old list": (list_old_version, "list_consistent"),
    "other content": (get_other_content, "revision_unique"),
    "deleted": (delete_in_vain, "no_change_after_delete"),
    "removed": (lambda logs: delete_in_vain(logs, with_status=True), "acknowledged_write_is_kept"),
    "being deleted": (accept_deletion, "acknowledged_write_is_kept"),
    "not found": (lambda logs: logs.reject("admin", "get", "leases", NAME, 404, "NotFound"), "acknowledged_write_is_kept"),
    "election": (hand_over, "lease_transitions_counted"),
    "taint": (lambda logs: taint(logs, Random(1)), "no_evict_healthy"),
    "back in time": (go_back_in_time, "revisions_follow_time"),
    "missing line": (lambda logs: logs.audit.remove(beat(logs)), None),
    "by a candidate": (lambda logs: beat(logs, "scheduler-1"), None),
    "none": (lambda logs: logs.read("admin", "leases", LEASE), None),
}


@pytest.mark.parametrize(("fault", "expected"), FAULTS.values(), ids=FAULTS)
@pytest.mark.parametrize("pause", [0, 3])
def test_all_rules_find_the_same(monkeypatch, fault, expected, pause):
    logs = Logs()
    logs.lease("scheduler-1", LEASE, "scheduler-1")
    for step in (*[beat] * 4, fault, *[write_elsewhere] * pause, *[beat] * 4):
        step(logs)
    text = "".join(f"{json.dumps(line)}\n" for line in logs.audit).encode()
    taken = []
    take = Heartbeats.take

    def check():
        return check_recordings([Recording("audit.log", iter([text]))], Limits())

    monkeypatch.setattr(Heartbeats, "take", lambda *arguments: taken.append(take(*arguments)) or taken[-1])
    short = check()
    monkeypatch.setattr(audit, "read_heartbeat", lambda *_: None)
    monkeypatch.setattr(judge, "_repeats", lambda *_: False)
    assert short == check()
    assert sum(taken) >= 2
    violated = {violation.property for violation in short.violations}
    assert expected in violated if expected else not violated
