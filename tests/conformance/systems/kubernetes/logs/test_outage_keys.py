"""An accepted failure in logs covers its repetition, and no failure with another cause."""

import gzip
import json
import tomllib

import pytest

import kubeproof
from kubeproof.conformance.systems.kubernetes.logs.readers.components.reader import ComponentLogs
from tests.conformance.systems.kubernetes.logs.test_against_specifications import AUDIT
from tests.conformance.systems.kubernetes.logs.test_causes import RETRIEVING, check_audit_log, make_request
from tests.conformance.systems.kubernetes.logs.test_components import ACQUIRES, ATTEMPTS, FAILS, klog, saved
from tests.conformance.systems.kubernetes.logs.test_explanations import NAMESPACE, plant_image, record
from tests.conformance.systems.kubernetes.logs.test_service import FAILING, FORBIDDEN, REGISTERS, URL, check
from tests.conformance.systems.kubernetes.logs.test_state import ALONE, NO_LEASE, NO_STORE, SERVES, campaigns, repeat, three

EXPIRED = "x509: certificate has expired"
GRANTS = "Lease kube-system/kcm expired, resetting it and setting holder to b"
STALLS = repeat("slow fdatasync took=15s", 60, 120, 15)


def fail_server(*errors):
    lines = [line for number, error in enumerate(errors) for line in repeat(error, 60 + 40 * number, 98 + 40 * number)]
    return {"kube-apiserver": [(40, SERVES), *lines]}


def fail_candidates(*errors):
    return {f"kcm-{number}": [(40, ATTEMPTS), *repeat(error, 60, 90)] for number, error in enumerate(errors)}


def crash(name, *errors, before=()):
    return {name: [*before, *((121 + 10 * number, f"panic: {error}") for number, error in enumerate(errors))]}


def fail_kubelet(node):
    return {"kubelet": [(40, f'"{REGISTERS}" node="{node}"'), *FAILING]}


def overlap(former, successor):
    return {
        "api": [(69, GRANTS)],
        former: [(40, ATTEMPTS), (41, ACQUIRES), (90, FAILS)],
        successor: [(45, ATTEMPTS), (70, ACQUIRES)],
    }


# The logs that are accepted, others with the same cause, and then those with another one.
CAUSES = {
    "the API": (
        fail_server(NO_STORE),
        fail_server(NO_STORE, NO_STORE),
        fail_server(f"{NO_STORE}: {EXPIRED}"),
        fail_server(NO_STORE, "etcdserver: request timed out"),
        crash("kube-apiserver", "no", before=fail_server(NO_STORE)["kube-apiserver"]),
    ),
    "an election": (
        fail_candidates(NO_LEASE),
        fail_candidates(NO_LEASE, NO_LEASE),
        fail_candidates(f"{RETRIEVING}: {EXPIRED}"),
        fail_candidates(NO_LEASE, f"{RETRIEVING}: {EXPIRED}"),
    ),
    "an unknown error": (
        {"kubelet": repeat(f"failed to list *v1.Pod: {URL}: EOF", 60, 120, 5)},
        {"kubelet": repeat(f"failed to list *v1.Node: {URL}: EOF", 60, 120, 5)},
        {"kubelet": repeat(f"failed to list *v1.Pod: {URL}: malformed HTTP response", 60, 120, 5)},
    ),
    "a crash": (
        crash("kubelet", "no device 0x3f"),
        crash("kubelet", "no device 0x7a0", before=FAILING),
        crash("kubelet", "no cgroup"),
        crash("kubelet", "no device 0x3f", "no cgroup"),
    ),
    "a crash after errors": (
        crash("kubelet", "no device: context deadline exceeded", before=repeat(FORBIDDEN, 60, 120, 5)),
        crash("kubelet", "no device: context deadline exceeded"),
        crash("kubelet", "no cgroup: context deadline exceeded", before=repeat(FORBIDDEN, 60, 120, 5)),
    ),
    "a kubelet": (fail_kubelet("worker-1"), fail_kubelet("worker-1"), fail_kubelet("worker-2")),
    "stalled disks": (three(a=STALLS, b=STALLS), three(a=STALLS, c=STALLS), three(a=[*ALONE, *campaigns("a", 92, 120)])),
    "two leaders": (overlap("a", "b"), overlap("a", "b"), overlap("b", "a"), overlap("a", "c")),
}


def accept(folder, logs, **options):
    check(folder, logs)
    return kubeproof.check(folder, accepted=folder.parent / "accepted.toml", jobs=1, **options)


@pytest.mark.parametrize("name", CAUSES)
def test_a_key_covers_only_its_cause(tmp_path, name):
    accepted, same, *others = CAUSES[name]
    accept(tmp_path / "accepted", accepted, update_accepted=True)
    assert accept(tmp_path / "same", same).verdict == "holds"
    for number, logs in enumerate(others):
        assert accept(tmp_path / str(number), logs).verdict in ("unknown", "violated"), logs


def test_a_crash_that_any_bug_may_cause_cannot_be_accepted(tmp_path):
    logs = crash("kubelet", "runtime error: invalid memory address or nil pointer dereference")
    accept(tmp_path / "first", logs, update_accepted=True)
    outcome = accept(tmp_path / "again", logs)
    assert outcome.verdict == "unknown"
    assert "cannot be accepted" in outcome.message


@pytest.mark.parametrize(
    ("name", "wide", "rest"),
    [
        ("the API", "control_plane_recovers: api", "gets no response in time"),
        ("an election", "control_plane_recovers: election kube-system/kcm", "cannot connect"),
        ("two leaders", "one_active_leader: coordinated_election kube-system/kcm", "a beside b"),
    ],
)
def test_a_key_without_a_cause_is_replaced(tmp_path, name, wide, rest):
    file = tmp_path / "accepted.toml"
    file.write_text(f'"{wide}" = "the test ends so"')
    assert accept(tmp_path / "logs", CAUSES[name][0], update_accepted=True).verdict != "holds"
    assert tomllib.loads(file.read_text()) == {f"{wide} {rest}": "the test ends so"}


def test_the_key_of_an_audit_log_has_the_error_of_its_servers(tmp_path):
    def fail(message, **options):
        status = {"responseStatus": {"code": 500, "message": message}}
        failed = [make_request(second, "create", f"web-{second}", "n1", 500) | status for second in (10, 20, 30)]
        check_audit_log(tmp_path, [make_request(1, "create", "web-1", "n1", 201), *failed])
        return kubeproof.check(tmp_path / "audit.log", accepted=tmp_path / "accepted.toml", jobs=1, **options).verdict

    fail("etcdserver: request timed out", update_accepted=True)
    assert fail("etcdserver: request timed out") == "holds"
    assert fail("etcdserver: mvcc: database space exceeded") == "unknown"


@pytest.mark.parametrize(
    "line",
    [
        f"I0312 09:10:11.5 1 kubelet_node_status.go:76] {REGISTERS} node-1",
        f'I0312 09:10:11.5 1 kubelet_node_status.go:76] "{REGISTERS}" node="node-1"',
        *(
            json.dumps({"ts": 1773306611500.5, "caller": "kubelet/kubelet_node_status.go:76", "msg": REGISTERS, "node": node})
            for node in ("node-1", {"name": "node-1"})
        ),
    ],
)
def test_the_node_for_the_key_of_a_kubelet_is_read_in_each_format(line):
    logs = ComponentLogs()
    logs.read("kubelet.log", [f"{line}\n".encode()])
    assert [entry.other for log in logs.finish(None) for entry in log.lines] == ["node-1"]


def accept_audit_log(folder, text, **options):
    (folder / "audit.log").write_text(text)
    return kubeproof.check(folder / "audit.log", accepted=folder / "accepted.toml", jobs=1, **options).verdict


def test_the_key_of_an_unexplained_write_names_its_object(tmp_path):
    events = record()
    plant_image(events)
    text = "".join(f"{json.dumps(event)}\n" for event in events)
    accept_audit_log(tmp_path, text, update_accepted=True)
    [key] = tomllib.loads((tmp_path / "accepted.toml").read_text())
    assert f" of pods {NAMESPACE}/" in key
    assert key.endswith("-*")
    assert accept_audit_log(tmp_path, text) == "holds"
    assert accept_audit_log(tmp_path, text.replace(NAMESPACE, "bank")) == "violated"


def test_the_key_of_two_leaders_in_an_audit_log_names_their_machines(tmp_path):
    file = tmp_path / "accepted.toml"
    file.write_text('"one_active_leader: leases" = "the test pauses it"')
    text = gzip.decompress((AUDIT / "two-leaders-replicas.log.gz").read_bytes()).decode()
    accept_audit_log(tmp_path, text, update_accepted=True)
    key = "one_active_leader: leases master beside master kube-system/kube-controller-manager"
    assert tomllib.loads(file.read_text()) == {key: "the test pauses it"}
    assert accept_audit_log(tmp_path, text) == "holds"
    assert accept_audit_log(tmp_path, text.replace("master_", "cp-2_")) != "holds"


@pytest.mark.parametrize(
    ("attempt", "ending", "verdict"),
    [(70, "Successfully bound pod", "unknown"), (50, "Successfully bound pod", "violated"), (70, FAILS, "violated")],
    ids=["two clusters", "a takeover", "a deleted Lease"],
)
def test_leaders_that_have_never_met_may_be_of_two_clusters(tmp_path, attempt, ending, verdict):
    logs = {"a": [(40, ATTEMPTS), (40.1, ACQUIRES), (200, ending)], "b": [(attempt, ATTEMPTS), (70.1, ACQUIRES)]}
    assert saved(tmp_path, logs, klog).verdict.value == verdict


@pytest.mark.parametrize(("how", "verdict"), [("killed, status=9/KILL", "holds"), ("exited, status=1/FAILURE", "unknown")])
def test_the_report_of_a_supervisor_has_a_cause_only_if_it_names_a_signal(tmp_path, how, verdict):
    (tmp_path / "journal.log").write_text(f"Mar 12 09:10:11 cp-1 systemd[1]: k3s.service: Main process exited, code={how}\n")
    for updates in True, False:
        outcome = kubeproof.check(tmp_path / "journal.log", accepted=tmp_path / "accepted.toml", update_accepted=updates, jobs=1)
    assert outcome.verdict == verdict
