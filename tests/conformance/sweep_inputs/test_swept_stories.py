"""A sweep plays each verb of a story on the described cluster, says what clients notice, and names what it cannot imitate."""

import pytest

from kubeproof.conformance.run.results.result import InvalidInput
from kubeproof.conformance.run.results.verdict import Verdict
from kubeproof.conformance.sweep.branch import Branch
from tests import commands
from tests.conformance.sweep_inputs.sweeping import SMALL, format_text, list_hazards, make_workload
from tests.sampling import sample_first

MANAGER = "kube-controller-manager"
SERVERS = "kube-apiserver on control-plane"
STORIES = {
    "etcd's leader crashes": ([{"crash": "leader etcd", "for": "3s"}], "etcd gets a new leader", "no leader exits"),
    "etcd is away": ([{"crash": "etcd on control-plane", "for": "20s"}], f"the leader of {MANAGER} loses its Lease and exits"),
    "etcd is away for long": (
        [{"crash": "etcd on control-plane", "for": "100s"}],
        "kube-apiserver is restarted for lack of etcd",
    ),
    "all API servers restart": ([{"restart": SERVERS}], "a client's write gets a broken or refused connection"),
    "a scheduler hands over": ([{"restart": "leader kube-scheduler"}], "kube-scheduler gets a new leader"),
    "a leader is paused": ([{"pause": f"leader {MANAGER}", "for": "90s"}], "hazard two_leaders"),
    "a machine is silent": ([{"silence": "cp-1", "for": "60s"}], "a client's write gets no response within 30 s"),
    "a machine is cut off": ([{"isolate": "cp-2", "for": "20s"}], "the work is finished"),
    "a machine is stopped and started": ([{"stop": "cp-3"}, {"at": "5s", "start": "cp-3"}], "etcd gets a new leader"),
    "a machine is lost": ([{"lose": "cp-1"}], "the work is finished", "a node is marked as not ready"),
    "the quorum is lost": ([{"lose": ["cp-1", "cp-2"]}], "hazard outage"),
    "a disk stalls": ([{"stall": "leader etcd", "for": "4s"}], "the work is finished"),
    "disks are slow": ([{"slow-disk": "control-plane", "latency": "300ms", "for": "5s"}], "the work is finished"),
    "a link is slow": ([{"slow-link": "cp-1", "latency": "1500ms", "for": "5s"}], "the work is finished"),
    "a member loses its peers": ([{"cut-peers": "etcd on cp-1", "for": "10s"}], "a client's write gets 500", "list again"),
    "servers fail requests": ([{"errors": SERVERS, "for": "3s"}], "gets 500 (the story fails this request)"),
    "etcd fails requests": ([{"errors": "etcd on control-plane", "share": "50%", "for": "3s"}], "gets 500 (etcdserver"),
    "etcd hangs": ([{"hang": "etcd on control-plane", "for": "4s"}], "a client's write takes up to 4."),
    "caches lag": ([{"lag": SERVERS, "latency": "5s", "for": "8s"}], "list with resourceVersion=0 lacks its own write"),
    "the endpoint is down": ([{"crash": "endpoint", "for": "5s"}], "informers of a kubelet resume their watches"),
}


@pytest.mark.essential
@pytest.mark.parametrize("name", sample_first([*STORIES]))
def test_a_story_has_its_outcome_and_raises_no_alarm(name, sweeper):
    steps, *words = STORIES[name]
    result = sweeper.play(steps)
    text = format_text(result)
    assert result.verdict is Verdict.HOLDS, text
    assert [each for each in words if each not in text] == []


def test_the_timers_of_a_lease_decide_when_the_work_is_finished(sweeper):
    sweeper.choose = lambda found: found[:1]
    flags = {"leader-elect-lease-duration": "4s", "leader-elect-renew-deadline": "3s", "leader-elect-retry-period": "1s"}
    result = sweeper.play([{"lose": f"leader {MANAGER}"}], flags={MANAGER: flags})
    [outcome] = result.details.sweep.outcomes
    assert outcome.elections == [MANAGER]
    assert 3000 <= outcome.work_ms[0] <= 9000


@pytest.mark.parametrize(("kind", "hazards"), sample_first([("ReplicaSet", set()), ("StatefulSet", {"stranded_pod"})]))
def test_only_a_statefulset_keeps_its_pod_on_a_lost_node(kind, hazards, sweeper):
    sweeper.choose = lambda found: found[:1]
    flags = {"kube-apiserver": {"default-unreachable-toleration-seconds": 10}}
    zones = {"a": {"control-plane": 1, "workers": 3}}
    result = sweeper.play([{"lose": "worker-1"}], [make_workload(kind, replicas=3)], flags=flags, zones=zones)
    assert (result.verdict, list_hazards(result)) == (Verdict.HOLDS, hazards)
    assert ("convergence" in result.details.properties) == (not hazards)


@pytest.fixture
def impatient(monkeypatch):
    """A cluster gets ten seconds to recover, besides the time that its own timers need."""
    monkeypatch.setattr("kubeproof.conformance.sweep.branch.QUIET_WITHIN_MS", 10_000)


@pytest.mark.usefixtures("impatient")
@pytest.mark.parametrize("verb", sample_first(["isolate", "lose"]))
def test_a_cluster_without_a_scheduler_never_finishes(verb, sweeper):
    sweeper.choose = lambda found: found[:1]
    result = sweeper.play([{verb: "kube-scheduler on control-plane"}], **SMALL)
    assert (result.verdict, result.property) == (Verdict.VIOLATED, "convergence")


@pytest.mark.usefixtures("impatient")
def test_clients_stay_with_a_server_that_fails_requests_and_passes_its_checks(sweeper):
    step = {"errors": "kube-apiserver on cp-1", "checks": "pass"}
    flags = {"etcd": {"heartbeat-interval": 1000, "election-timeout": 5000}}  # An idle cluster does little else.
    result = sweeper.sweep(description={"stories": {"story": [step]}, "flags": flags}, forbid=["stuck_clients"])
    assert (result.verdict, result.property) == (Verdict.VIOLATED, "stuck_clients")


def test_a_pass_names_the_operators_and_the_shutdown_that_it_lacks(sweeper):
    result = sweeper.play([{"restart": "kube-apiserver on cp-1"}], operators={"billing": {}}, **SMALL)
    assert result.verdict is Verdict.HOLDS
    assert "a sweep does not check `operators`" in format_text(result)
    assert "an API server ends its watches at SIGTERM" in format_text(result)


@pytest.mark.parametrize(
    ("description", "step"),
    sample_first(
        [
            ({"zones": {"a": {"control-plane": 2, "workers": 1}}, "etcd": {"external": {"a": 3}}}, {"crash": "leader etcd"}),
            ({"etcd": "managed"}, {"crash": "datastore", "for": "3s"}),
            ({"endpoint": "vip"}, {"silence": "cp-1", "for": "12s"}),
            ({"endpoint": {"used-by": [MANAGER], "closes-connections": True}}, {"crash": "kube-apiserver on cp-1"}),
            ({"zones": {"a": {"control-plane": 1}}}, {"crash": "cp-1"}),
        ]
    ),
)
def test_other_control_planes_raise_no_alarm(description, step, sweeper):
    result = sweeper.play([step], **description)
    assert result.verdict is Verdict.HOLDS, format_text(result)


def test_a_story_says_that_it_has_hit_a_node_without_pods(sweeper):
    pinned = make_workload("ReplicaSet", {"nodeSelector": {"kubernetes.io/hostname": "worker-2"}}, replicas=1)
    result = sweeper.play([{"lose": "worker-1"}], [pinned], zones={"a": {"control-plane": 1, "workers": 2}})
    assert "no pod runs on worker-1; a story can hit worker-2" in format_text(result)


@pytest.mark.usefixtures("impatient")
def test_a_stranded_pod_hides_no_other_failure(sweeper, monkeypatch):
    monkeypatch.setattr(Branch, "_find_eviction_ms", lambda _: 0)
    sweeper.choose = lambda found: found[:1]
    steps = [{"lose": "worker-1"}, {"lose": "kube-scheduler on cp-1"}]
    result = sweeper.play(steps, [make_workload("StatefulSet", replicas=1)], **SMALL)
    assert (result.verdict, result.property, list_hazards(result)) == (Verdict.VIOLATED, "convergence", {"stranded_pod"})


def test_a_story_that_changes_something_vouches_for_no_other(sweeper):
    sweeper.choose = lambda found: [*{fault.target: fault for fault in reversed(found)}.values()]
    stories = {"idle": [{"pause": "kubelet on cp-1", "for": "10ms"}], "real": [{"restart": "kube-apiserver on cp-1"}]}
    result = sweeper.sweep(description={"stories": stories, **SMALL})
    assert (result.verdict, [demand.name for demand in result.unmet]) == (Verdict.UNKNOWN, ["story idle"])


def test_a_story_that_changes_nothing_is_not_survived(sweeper):
    result = sweeper.play([{"pause": "kubelet on cp-1", "for": "10ms"}], **SMALL)
    assert (result.verdict, [each.is_unchanged for each in result.details.sweep.outcomes]) == (Verdict.UNKNOWN, [True])


@pytest.mark.parametrize(
    ("description", "words"),
    [
        ({"stories": {"s": [{"remove-member": "cp-1"}]}}, "`remove the member cp-1` is a step of maintenance"),
        ({"operators": {"billing": {}}, "stories": {"s": [{"crash": "leader billing"}]}}, "a sweep runs no operator"),
        ({"stories": {"s": [{"pause": "endpoint", "for": "5s"}]}}, "can only refuse all connections"),
        ({"zones": {"a": {"control-plane": 2, "etcd": 1}}}, "cannot imitate API servers that use neither"),
        ({"zones": {"a": {"control-plane": 3, "workers": 30}}}, "at most 20 nodes"),
        ({"distribution": "k3s"}, "the one process in which k3s runs"),
        ({"endpoint": "lease"}, "an endpoint that runs on your machines"),
        ({"flags": {MANAGER: {"kube-api-qps": 5}}}, "your `kube-api-qps`"),
        ({"etcd": {"external": {"a": 5}}, "stories": {"s": [{"hang": "etcd-1", "for": "1s"}]}}, "uses all members"),
        (
            {"flags": {"kube-apiserver": {"shutdown-delay-duration": "20s"}}, "stories": {"s": [{"restart": "cp-1"}]}},
            "keep responding after SIGTERM",
        ),
    ],
    ids=lambda value: value[:20] if isinstance(value, str) else "",
)
def test_what_a_sweep_cannot_imitate_is_named_and_unknown(description, words, sweeper):
    sweeper.choose = lambda _: []
    result = sweeper.sweep(description=description)
    assert result.verdict is Verdict.UNKNOWN
    assert words in result.message


@pytest.mark.parametrize(
    ("step", "problem"),
    [
        ({"lag": "cp-1"}, "expected the key `latency` with lag"),
        ({"lag": "etcd on cp-1", "latency": "1s"}, "expected an API server"),
        ({"crash": "cp-9"}, "expected one of"),
    ],
)
def test_a_wrong_step_is_rejected_at_its_line(step, problem, sweeper):
    with pytest.raises(InvalidInput, match=problem) as raised:
        sweeper.play([step])
    assert raised.value.line


def test_the_table_of_outages_refers_a_lag_to_the_sweep(sweeper):
    done = commands.run(["failover", *sweeper.write(description={"stories": {"s": [{"lag": "cp-1", "latency": "5s"}]}})])
    assert done.returncode == 3
    assert "give this file to `kubeproof explore sweep`" in " ".join((done.stdout + done.stderr).split())


def test_a_sweep_does_not_refer_its_own_files_to_another_command(sweeper):
    files = sweeper.write(description={"stories": {"s": [{"move-leader": "cp-1"}]}})
    done = commands.run(["explore", "sweep", *files, "--workload", "creation", "--jobs", "1"])
    assert (done.returncode, "looks like" in done.stdout + done.stderr) == (2, False)
