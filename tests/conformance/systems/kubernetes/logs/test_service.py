"""Each witness that fails where its log ends prevents a pass, until something shows service. Nothing unrelated does."""

import tomllib
from datetime import timedelta

import pytest

import kubeproof
from kubeproof.conformance.run.results.verdict import Verdict
from kubeproof.conformance.systems.kubernetes.objects.cutting import cut_at_value
from tests.conformance.check.screens import diagnose
from tests.conformance.systems.kubernetes.logs.cluster_logs import Logs, pod_spec
from tests.conformance.systems.kubernetes.logs.test_components import BEGIN, klog, saved
from tests.conformance.systems.kubernetes.logs.test_state import ALONE, NO_STORE, SERVES, STOPS, campaigns, repeat, three

URL = 'Get "https://192.0.2.1:8443/api/v1/pods?limit=500"'
REFUSED = f"failed to list *v1.Pod: {URL}: dial tcp 192.0.2.1:8443: connect: connection refused"
CLOSED = f"failed to list *v1.Pod: {URL}: EOF"
FORBIDDEN = 'failed to list *v1.Node: nodes is forbidden: User "nobody" cannot list resource "nodes"'
PROBE = 'Probe failed: Get "http://192.0.2.9:80/api/v1/health": dial tcp 192.0.2.9:80: connect: connection refused'
UNREADABLE = "cacher (secrets): unexpected ListAndWatch error: failed to list *core.Secret: {}; reinitializing..."
NO_HEARTBEAT = f"Failed to ensure lease exists, will retry: {URL}: EOF"
BEGINS = "Starting Kubernetes Scheduler"
ATTEMPTS = "attempting to acquire leader lease kube-system/kube-scheduler..."
ACQUIRES = "successfully acquired lease kube-system/kube-scheduler"
LOSES = "failed to renew lease kube-system/kube-scheduler: context deadline exceeded"
TERMINATES = "Requested to terminate"
REGISTERS = "Successfully registered node"
SYNCED = "Caches are synced for autoregister"
LEADER = [(40, ATTEMPTS), (41, ACQUIRES)]
FAILING = repeat(REFUSED, 60, 120, 5)
SHUT_DOWN = three([(55, STOPS)], [(56, STOPS)], [(57, STOPS)])

# Each case has logs that must not pass, and the logs that replace some of these to show service.
CASES = {
    "a wrong address": (
        {"kube-scheduler": [(59, BEGINS), *FAILING]},
        {"kube-scheduler": [(59, BEGINS), *FAILING, (125, ATTEMPTS)]},
    ),
    "no permission": (
        {"kube-scheduler-cp-b": repeat(FORBIDDEN, 60, 120, 5)},
        {"kube-scheduler-cp-a": LEADER},
    ),
    "a balancer without servers": (
        {"kubelet": repeat(CLOSED, 60, 120, 5)},
        {"kubelet": [*repeat(CLOSED, 60, 120, 5), (150, "SyncLoop ADD")]},
    ),
    "a dead server": ({"kubelet": FAILING}, {"kube-apiserver": [(120, SERVES), (121, SYNCED)]}),
    "a lost Lease": (
        {"kube-scheduler-cp-a": [*LEADER, (100, LOSES)], "kube-scheduler-cp-b": [(45, ATTEMPTS)]},
        {"kube-scheduler-cp-b": [(45, ATTEMPTS), (108, ACQUIRES)]},
    ),
    "a crash of a kubelet": ({"kubelet": [(60, "panic: no")]}, {"kubelet": [(60, "panic: no"), (70, REGISTERS)]}),
    "a short excerpt": ({"kubelet": repeat(REFUSED, 60, 63, 1)}, {"kubelet": [*repeat(REFUSED, 60, 63, 1), (64, REGISTERS)]}),
    "a start after a shutdown": (SHUT_DOWN | {"kubelet": repeat(REFUSED, 900, 960, 5)}, {"kubelet": repeat(REFUSED, 55, 66, 1)}),
    "a replica without a successor": (
        {"kube-scheduler-cp-a": [*LEADER, (50, TERMINATES)], "kube-apiserver": [(35, SYNCED), (120, "Adding GroupVersion")]},
        {"kube-scheduler-cp-b": [(45, ATTEMPTS), (53, ACQUIRES)]},
    ),
    "a server without etcd": ({"kube-apiserver": repeat(NO_STORE, 60, 120, 5)}, {"kube-scheduler": [(125, ACQUIRES)]}),
    "a server that cannot read one resource": (
        {"kube-apiserver": [(35, SYNCED), *repeat(UNREADABLE.format("no matching prefix found"), 60, 120)]},
        {"kube-apiserver": [(35, SYNCED), *repeat(UNREADABLE.format("too old resource version"), 60, 120)]},
    ),
    "a server whose provider of keys is down": (
        {"kube-apiserver": [(35, SYNCED), *repeat(UNREADABLE.format("failed to decrypt: context deadline exceeded"), 60, 120)]},
        {"kube-apiserver": [(35, SYNCED)]},
    ),
    "errors that are not about the API": ({"kubelet": FAILING}, {"kubelet": repeat(PROBE, 60, 120, 5)}),
}


def list_unrelated(second):
    """Yield logs that pass by themselves, and start at a time."""
    yield {"metrics": [(second, "Error in audit plugin 'webhook' affecting 1 audit events: timeout")]}
    for lease in "shop/operator", "kube-system/operator":
        yield {"operator": [(second, f"successfully acquired lease {lease}"), (second + 900, "Reconciling")]}
    yield {"other-etcd": [(second, "d became candidate at term 7"), (second + 1, "d became leader at term 7")]}


def check(folder, logs):
    folder.mkdir()
    return saved(folder, three() | logs, klog)


@pytest.mark.parametrize(("failure", "service"), CASES.values(), ids=CASES)
def test_a_failure_lasts_until_something_shows_service(tmp_path, failure, service):
    result = check(tmp_path / "failure", failure)
    assert result.verdict is Verdict.UNKNOWN
    assert diagnose(result).problems[0].ids == ("control_plane_recovers",)
    assert check(tmp_path / "service", failure | service).verdict is Verdict.HOLDS


@pytest.mark.parametrize("case", [case for case in CASES if "successor" not in case])  # Any later log may be the successor's.
def test_unrelated_logs_end_no_failure(tmp_path, case):
    failure, _ = CASES[case]
    other_cluster = {"other-kube-scheduler": [(5000, ACQUIRES)], "other-kube-apiserver": [(5000, SERVES), (5001, SYNCED)]}
    for number, logs in enumerate([*list_unrelated(121), *list_unrelated(5000), other_cluster]):
        assert check(tmp_path / str(number), failure | logs).verdict is Verdict.UNKNOWN, logs


def test_each_witness_is_counted_and_other_programs_are_named(tmp_path):
    result = check(tmp_path / "logs", {"kube-scheduler-cp-a": LEADER, "kube-scheduler-cp-b": FAILING, "coredns": FAILING})
    assert result.verdict is Verdict.HOLDS
    assert result.details.subjects["process"].describe("process") == "4 of 5 processes checked, 1 excused"
    assert any("coredns" in remark for remark in result.details.remarks)


@pytest.mark.parametrize("level", ["fatal", "error"])
def test_the_report_of_a_supervisor_has_the_last_error_of_its_process(tmp_path, level):
    lines = [
        f'k3s[812]: time="2026-03-12T09:10:11.8Z" level={level} msg="the token is too short"',
        "systemd[1]: k3s.service: Main process exited, code=exited, status=1/FAILURE",
    ]
    (tmp_path / "journal.log").write_text("".join(f"Mar 12 09:10:11 cp-1 {line}\n" for line in lines))
    [outage] = saved(tmp_path, {}, klog).details.incident.outages
    assert (outage.name, outage.error) == ("cp-1/k3s", "the token is too short")


@pytest.mark.parametrize(("failure", "service"), [CASES["a lost Lease"], CASES["a start after a shutdown"]])
def test_named_logs_get_the_verdict_of_their_folder(tmp_path, failure, service):
    for name, logs in ("failure", failure), ("service", failure | service):
        together = check(tmp_path / name, logs)
        assert kubeproof.check(*sorted((tmp_path / name).iterdir()), merge=False, jobs=1).verdict == together.verdict


def test_an_accepted_outage_hides_no_other(tmp_path):
    file = tmp_path / "accepted.toml"

    def accept(name, logs, **options):
        check(tmp_path / name, logs)
        return kubeproof.check(tmp_path / name, accepted=file, jobs=1, **options).verdict

    accept("first", {"kubelet": FAILING}, update_accepted=True)
    assert accept("same", {"kubelet": FAILING}) == "holds"
    assert accept("later", {"kubelet": [*FAILING, (125, REGISTERS), *repeat(REFUSED, 300, 360, 5)]}) == "holds"
    assert accept("another cause", {"kubelet": repeat(FORBIDDEN, 60, 120, 5)}) == "unknown"
    assert accept("another process", {"kubelet": FAILING, "kube-scheduler": FAILING}) == "unknown"
    assert accept("another service", three(a=ALONE) | {"kubelet": FAILING}) == "unknown"
    accept("other logs", {}, update_accepted=True)
    assert [*tomllib.loads(file.read_text())] == ["control_plane_recovers: witness kubelet cannot connect"]


TIMEOUTS = repeat(f"failed to list *v1.Pod: {URL}: context deadline exceeded", 65, 120, 5)
WITHOUT_ETCD = [(35, SERVES), *repeat(NO_STORE, 62, 120)]
BESIDE_A_LOST_QUORUM = {
    "its effects": ({"kube-apiserver": WITHOUT_ETCD, "kube-scheduler": [*LEADER, (72, LOSES)], "kubelet": TIMEOUTS}, "holds"),
    "an earlier failure": ({"kubelet": [(second - 30, text) for second, text in TIMEOUTS]}, "unknown"),
    "a wrong address": ({"kube-apiserver": WITHOUT_ETCD, "kubelet": FAILING}, "unknown"),
    "no permission": ({"kubelet": repeat(FORBIDDEN, 65, 120, 5)}, "unknown"),
    "a panic of a kubelet": ({"kubelet": [*TIMEOUTS, (121, "panic: no")]}, "unknown"),
    "a panic about a timeout": ({"kubelet": [*TIMEOUTS, (121, "panic: the plugin has timed out")]}, "unknown"),
    "a timeout that ends a scheduler": (
        {"kube-scheduler": [*LEADER, (72, LOSES), (75, ATTEMPTS), (121, "panic: timed out")]},
        "unknown",
    ),
    "a panic of a member": ({"cp-b": three(b=[(50, "panic: no")])["cp-b"]}, "unknown"),
    "a panic of a server": ({"kube-apiserver": [*WITHOUT_ETCD, (121, "panic: no")]}, "unknown"),
    "a panic of a scheduler": ({"kube-scheduler": [*LEADER, (72, LOSES), (75, ATTEMPTS), (121, "panic: no")]}, "unknown"),
}


@pytest.mark.parametrize(("logs", "verdict"), BESIDE_A_LOST_QUORUM.values(), ids=BESIDE_A_LOST_QUORUM)
def test_an_accepted_loss_of_the_quorum_covers_only_what_it_explains(tmp_path, logs, verdict):
    file = tmp_path / "accepted.toml"
    file.write_text('"control_plane_recovers: quorum" = "the test ends so"')
    check(tmp_path / "logs", three(a=[*ALONE, *campaigns("a", 92, 120)]) | logs)
    assert kubeproof.check(tmp_path / "logs", accepted=file, jobs=1).verdict == verdict


def test_an_accepted_violation_hides_none_of_another_object(tmp_path):
    def move_pods(*names, **options):
        logs = Logs()
        for name in names:
            logs.write("admin", "pods", name, spec=pod_spec(nodeName="node-1"))
            logs.write("admin", "pods", name, spec=pod_spec(nodeName="node-2"))
        path = logs.save(tmp_path, ["audit.log"]) / "audit.log"
        return kubeproof.check(path, accepted=tmp_path / "accepted.toml", jobs=1, **options).verdict

    move_pods("shop/web-5d79d4fb88-nlwnh", update_accepted=True)
    assert move_pods("shop/web-bd8bf5b95-t5jnd") == "holds"
    assert move_pods("shop/web-bd8bf5b95-t5jnd", "shop/db-0") == "violated"


@pytest.mark.parametrize(("package", "is_outage"), [("raft", False), ("etcdserver", True)])
def test_only_a_package_of_etcd_makes_a_panic_an_outage(tmp_path, package, is_outage):
    (tmp_path / "store.log").write_text(f"2026-03-02 08:15:10.100400 C | {package}: invalid index 44\n")
    assert bool(saved(tmp_path, {}, klog).details.incident.outages) == is_outage


def test_a_field_of_a_message_names_no_process(tmp_path):
    message = 'storage.raft: failed to heartbeat to: peer=vault-2:8201 backoff time=10ms error="dial tcp: i/o timeout"'
    (tmp_path / "vault-1.log").write_text(f"2026-03-02T08:15:10.100Z [ERROR] {message}\n")
    assert [lane.name for lane in saved(tmp_path, {}, klog).details.incident.lanes] == ["vault-1"]


def test_a_type_of_go_is_no_credential():
    assert cut_at_value("failed to list *core.Secret: no key; token: abc") == "failed to list *core.Secret: no key; token: ..."


def test_a_start_of_minikube_needs_a_log_of_its_control_plane(tmp_path):
    acquires = "successfully acquired lease shop/operator"
    handover = {
        "operator-a": [(1, acquires), (9, "failed to renew lease shop/operator: timeout")],
        "operator-b": [(30, acquires)],
    }
    assert saved(tmp_path, handover, klog).verdict is Verdict.HOLDS
    failure = "W0330 20:11:15.626279    5773 out.go:241] X Exiting due to K8S_APISERVER_MISSING: apiserver process never appeared"
    (tmp_path / "logs.txt").write_text(f"==> Audit <==\n\n==> Last Start <==\n{failure}\n")
    outcome = kubeproof.check(tmp_path)
    assert outcome.verdict is Verdict.UNKNOWN
    assert "minikube start" in outcome.message
    assert saved(tmp_path, three(), klog).verdict is Verdict.UNKNOWN
    assert saved(tmp_path, {"kube-apiserver": [(40, SERVES), (41, SYNCED)]}, klog).verdict is Verdict.HOLDS


@pytest.mark.parametrize(
    ("lines", "start"),
    [
        ([(60, REFUSED), *repeat(REFUSED, 110, 130, 5)], 60),
        ([(60, REFUSED), (105, BEGINS), *repeat(REFUSED, 110, 130, 5)], 110),
        ([(60, REFUSED), *repeat(NO_HEARTBEAT, 110, 130, 5)], 110),
    ],
    ids=["an informer backs off", "a restart", "other requests"],
)
def test_only_the_pause_of_an_informer_belongs_to_a_failure(tmp_path, lines, start):
    def restart(time, text):
        is_next = (105, BEGINS) in lines and time >= BEGIN + timedelta(seconds=105)
        return klog(time, text).replace("  1 ", "  2 ") if is_next else klog(time, text)

    [outage] = saved(tmp_path, {"kubelet": lines}, restart).details.incident.outages
    assert outage.end - outage.start == 130 - start


def test_a_replica_that_has_handed_over_is_not_blamed_for_its_successor(tmp_path):
    successor = [(45, ATTEMPTS), (53, ACQUIRES), (90, LOSES)]
    result = check(tmp_path / "logs", {"kube-scheduler-cp-a": [*LEADER, (50, TERMINATES)], "kube-scheduler-cp-b": successor})
    assert [gap.reason.split()[0] for gap in result.gaps if gap.properties] == ["kube-scheduler-cp-b"]
