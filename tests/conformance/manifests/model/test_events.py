"""Each mechanism with a failure that is found and replays, and a twin without it."""

import pickle
from collections.abc import Callable, Sequence

import pytest

from kubeproof.conformance.manifests.model.cluster.api import Api
from kubeproof.conformance.manifests.model.events import parse_event
from kubeproof.conformance.manifests.model.state import DEAD, NO_POD, NOWHERE, Host, Hosts, PodChange, State
from kubeproof.conformance.manifests.model.world.traits import ALL
from kubeproof.conformance.manifests.outcomes import Outcome
from kubeproof.conformance.manifests.planning.exploration import explore
from kubeproof.conformance.manifests.planning.starts import derive_problem
from kubeproof.conformance.manifests.planning.tasks import Examiner
from kubeproof.conformance.manifests.problem import Problem
from kubeproof.conformance.manifests.reading.reading import read_inputs
from kubeproof.conformance.manifests.search.counterexamples import Diverged, walk
from kubeproof.conformance.run.limits import LimitReached, Limits
from kubeproof.conformance.run.results.result import InvalidInput
from kubeproof.conformance.systems.kubernetes.invariants import READABLE, Invariant
from kubeproof.conformance.systems.kubernetes.objects.references import Json
from kubeproof.conformance.workers.processes import make_local_executor
from kubeproof.impl.release import Release
from tests.conformance.manifests import builders as b
from tests.recorded import TESTDATA
from tests.timing import expire_after

DATA = TESTDATA / "manifests"


def outcome(problem: Problem | Sequence[Json], event: str) -> Outcome:
    """The outcome of an event, whose counterexamples all replay without reductions."""
    problem = problem if isinstance(problem, Problem) else Problem(tuple(problem))
    (found,) = explore(problem, [event]).outcomes
    for each in found.counterexamples:
        keys = [step.key for step in each.steps]
        start = derive_problem(problem, event, is_at_minimum=each.is_at_minimum)
        again = walk(start, event, each.group, keys, each.violation.property, each.subject, detail=each.detail)
        assert again is not None
        assert (again.violation, again.steps[-1:]) == (each.violation, each.steps[-1:])
    return found


def bad_rollout(fails: bool) -> list[Json]:
    return [*b.nodes(2), b.workload("web", 2, strategy={"type": "Recreate"} if fails else b.rolling(1, 0)), b.service("web")]


def undo(fails: bool) -> list[Json]:
    return [*b.nodes(2), b.workload("db", 2, "StatefulSet" if fails else "Deployment")]


def scale(fails: bool) -> list[Json]:
    return [*b.nodes(3), b.workload("web", 2, pod=b.apart("web")), b.autoscaler("web", 2, 4 if fails else 3)]


def stale_scheduler(fails: bool) -> list[Json]:
    rule = b.spread("web", matchLabelKeys=["pod-template-hash"])
    return [*b.nodes(2), b.workload("web", 2, pod=rule, strategy=b.rolling(2 if fails else 1, 0))]


def rivals(fails: bool) -> list[Json]:
    """Only the other workload takes the room that the surge needs."""
    strategy = b.rolling(1, 0) if fails else b.rolling(0, 1)
    return [*b.nodes(2, cpu=2), b.workload("web", 1, cpu=2, strategy=strategy), b.workload("db", 1, "StatefulSet", cpu=2)]


def victims(fails: bool) -> list[Json]:
    """Either pod of low priority may have started last. Also without a surge, the old pod takes room while it terminates."""
    strategy = b.rolling(0, 1) if fails else {"type": "Recreate"}
    urgent = b.workload("urgent", 1, cpu=1, pod={"priorityClassName": "high"}, strategy=strategy)
    others = [b.workload(name, 1, "StatefulSet", cpu=1, updateStrategy={"type": "OnDelete"}) for name in ("a", "b")]
    return [*b.nodes(1, cpu=3), b.priority_class("high", 9), urgent, *others, *[b.budget(name, minAvailable=1) for name in "ab"]]


def immediate_volumes(fails: bool) -> list[Json]:
    mode = "Immediate" if fails else "WaitForFirstConsumer"
    class_ = {"apiVersion": "storage.k8s.io/v1", "kind": "StorageClass", "metadata": {"name": "disks"}}
    spec = {"accessModes": ["ReadWriteOnce"], "storageClassName": "disks", "resources": {"requests": {"storage": "1Gi"}}}
    db = b.workload(
        "db", 2, "StatefulSet", pod=b.apart("db"), volumeClaimTemplates=[{"metadata": {"name": "data"}, "spec": spec}]
    )
    return [*b.nodes(2), class_ | {"provisioner": "disks.example.com", "volumeBindingMode": mode}, db]


def job_in_budget(fails: bool) -> list[Json]:
    """A Job has no scale, so a budget that needs it cannot be counted."""
    template = b.workload("web", 1, pod={"restartPolicy": "Never"})["spec"]["template"]
    limit = b.budget("web", maxUnavailable=1) if fails else b.budget("web", minAvailable=1)
    return [*b.nodes(3), b.workload("web", 2), b.namespaced("Job", "migrate", template=template), limit]


def expiring_toleration(fails: bool) -> list[Json]:
    """A terminating pod is read by the affinity, so that such pods could pile up without end."""
    taint = {"key": "spot", "effect": "NoExecute"}
    toleration = taint | {"operator": "Exists"} | ({"tolerationSeconds": 60} if fails else {})
    web = b.workload("web", 1, pod=b.apart("other") | {"tolerations": [toleration]})
    return [b.nodes(1)[0] | {"spec": {"taints": [taint]}}, web]


def dump(fails: bool) -> list[Json]:
    web = b.workload("web", 2)
    return [*b.nodes(3), web, b.service("web"), b.running(web, "web-a", "n0"), b.running(web, "web-b", "n0" if fails else "n1")]


def load(fails: bool) -> list[Json]:
    db, foreign = b.workload("db", 1, "StatefulSet", cpu=2), b.workload("foreign", 1, "Widget", cpu=2 if fails else 1)
    return [*b.nodes(2, cpu=3 if fails else 4), db, b.running(db, "db-0", "n0"), b.running(foreign, "foreign-0", "n1")]


def broken_pod(fails: bool) -> list[Json]:
    web = b.workload("web", 2)
    pods = [b.running(web, "web-a", "n0"), b.running(web, "web-b", "n1", is_ready=not fails)]
    return [*b.nodes(3), web, b.budget("web", minAvailable=1), *pods]


@pytest.mark.parametrize(
    ("objects", "event", "name"),
    [
        (bad_rollout, "bad_rollout", "available"),
        (undo, "bad_rollout,undo", "rollout_ends"),
        (scale, "scale", "pods_placed"),
        (rivals, "rollout", "rollout_ends"),
        (victims, "rollout", "budget_kept"),
        (immediate_volumes, "install", "pods_placed"),
        (job_in_budget, "drain", "drain_ends"),
        (expiring_toleration, "install", "comes_to_rest"),
        (dump, "node_loss", "available"),
        (load, "drain", "pods_placed"),
        (broken_pod, "drain", "drain_ends"),
    ],
)
def test_a_failure_and_its_twin(objects: Callable[[bool], list[Json]], event: str, name: str) -> None:
    assert [outcome(objects(fails), event).properties[name] for fails in (True, False)] == ["violated", "holds"]


def test_each_possible_victim_is_tried() -> None:
    found = outcome(victims(True), "rollout").counterexamples
    assert {each.subject.name for each in found if each.violation.property == "budget_kept"} == {"a", "b"}


def test_a_stale_scheduler_breaks_a_spread_constraint() -> None:
    problem = Problem(tuple(stale_scheduler(True)), release=Release.V1_34)
    verdicts = [outcome(problem, event).properties["spread_kept"] for event in ("rollout", "failover")]
    assert verdicts == ["holds", "violated"]


def test_a_budget_that_is_not_counted_during_a_failover_lets_a_second_pod_go() -> None:
    objects = [*b.nodes(3), b.workload("db", 2, "StatefulSet", pod=b.apart("db")), b.budget("db", maxUnavailable=1)]
    verdicts = [outcome(objects, event).properties["budget_kept"] for event in ("drain+failover", "rollout+drain+failover")]
    assert verdicts == ["holds", "violated"]


def test_given_volumes_keep_pods_on_their_nodes() -> None:
    class_ = {"apiVersion": "storage.k8s.io/v1", "kind": "StorageClass", "metadata": {"name": "local"}}
    class_ |= {"provisioner": "kubernetes.io/no-provisioner", "volumeBindingMode": "WaitForFirstConsumer"}
    shared = {"accessModes": ["ReadWriteOnce"], "storageClassName": "local"}
    terms = [{"matchExpressions": [{"key": b.HOST, "operator": "In", "values": ["n1"]}]}]
    spec = {
        "capacity": {"storage": "1Gi"},
        "local": {"path": "/data"},
        "nodeAffinity": {"required": {"nodeSelectorTerms": terms}},
    }
    volume = {"apiVersion": "v1", "kind": "PersistentVolume", "metadata": {"name": "disk"}, "spec": shared | spec}
    claims = [{"metadata": {"name": "data"}, "spec": shared | {"resources": {"requests": {"storage": "1Gi"}}}}]
    one, two = [[*b.nodes(3), class_, volume, b.workload("db", n, "StatefulSet", volumeClaimTemplates=claims)] for n in (1, 2)]
    cases = [(one, "rollout"), (one, "drain"), (two, "install")]
    assert [outcome(*each).properties["pods_placed"] for each in cases] == ["holds", "violated", "violated"]


def test_the_change_from_a_deployed_version() -> None:
    old = (*b.nodes(2, cpu=2), b.workload("web", 1, cpu=1))
    problems = [Problem((*b.nodes(2, cpu=2), b.workload("web", 1, cpu=cpu)), old) for cpu in (2, 3)]
    assert [outcome(each, "rollout").properties["rollout_ends"] for each in problems] == ["holds", "violated"]


def test_a_single_replica_is_a_note_unless_asked_for() -> None:
    objects = (*b.nodes(2), b.workload("web", 1), b.service("web"))
    found = outcome(objects, "drain")
    assert ("available" in found.properties, [each.name for each in found.outages]) == (False, ["web"])
    assert outcome(Problem(objects, single_replicas=True), "drain").properties["available"] == "violated"


def test_a_new_selector_applies_before_the_new_pods_are_ready() -> None:
    old, service = (*b.nodes(2), b.workload("web", 2), b.service("web")), b.service("web")
    service["spec"]["selector"] = {"tier": "front"}
    (found,) = outcome(Problem((*old[:-1], service), old), "rollout").counterexamples
    assert found.violation.message == "Service web has no ready pod for its new selector tier=front"


def test_invariants_hold_always_or_at_rest() -> None:
    given = (
        Invariant("few", 'objects("pods").size() <= 2'),
        Invariant("few_at_rest", 'objects("pods").size() <= 2', is_eventual=True),
        Invariant("ready", 'objects("deployments")[0].status.availableReplicas >= 2'),
    )
    invariants = tuple(each.resolve(READABLE) for each in given)
    found = outcome(Problem((*b.nodes(2), b.workload("web", 2)), invariants=invariants), "rollout").properties
    assert [found[each.name] for each in invariants] == ["violated", "holds", "holds"]


def test_an_unfinished_search_is_unknown_except_for_what_walks_find() -> None:
    problem = Problem((*b.nodes(6), b.workload("web", 16), b.service("web")))
    (found,) = explore(problem, ["upgrade"], effort=12_000, reductions=ALL._replace(bounds=False)).outcomes
    assert (found.properties["available"], found.properties["pods_placed"], len(found.reasons)) == ("violated", "unknown", 1)
    (stopped,) = explore(problem, ["upgrade"], Limits(0)).outcomes
    assert {*stopped.properties.values()} == {"unknown"}


@pytest.mark.parametrize("kind", ["Deployment", "StatefulSet"])
def test_two_billion_replicas_are_unknown_at_once(kind: str) -> None:
    spec = {"podManagementPolicy": "Parallel", "volumeClaimTemplates": [b.claim_template("ssd")]} if kind == "StatefulSet" else {}
    quota = b.namespaced("ResourceQuota", "pods", hard={"pods": "10"})
    found = outcome([*b.nodes(3), quota, b.workload("web", 2_000_000_000, kind, **spec), b.service("web")], "rollout")
    assert {*found.properties.values()} == {"unknown"}
    why = f"{kind} web has more than 10,000 pods, which is the limit: check it with fewer"
    assert found.reasons == (f"the search of {kind} web did not finish ({why})",)


def test_thousands_of_replicas_are_explored():
    quota = b.namespaced("ResourceQuota", "pods", hard={"pods": "1000000"})
    problem = Problem((*b.nodes(3), quota, b.workload("web", 5_000)))
    (stopped,) = explore(problem, ["rollout"], expire_after(checks=20)).outcomes
    assert "time limit" in stopped.reasons[0]


@pytest.mark.parametrize(("copies", "is_exceeded"), [(4, False), (5, True)])
def test_copies_of_pods_add_up_in_a_quota(copies, is_exceeded):
    quota = b.namespaced("ResourceQuota", "cpu", hard={"requests.cpu": "2", "resourcequotas": "1"})
    namespace = quota["metadata"]["namespace"]
    spec = {"containers": [{"name": "a", "resources": {"requests": {"cpu": "250m"}}}]}
    pod = {"kind": "Pod", "metadata": {"name": "a", "namespace": namespace}, "spec": spec, "status": {}}
    assert bool(Api([quota]).list_exceeded(namespace, [(pod, 4), (pod, copies)])) is is_exceeded


def test_many_changes_at_once_equal_the_single_ones():
    hosts = Hosts()
    changes = [PodChange(None, NOWHERE, NO_POD, NOWHERE, number % 7) for number in range(200)]
    changes += [PodChange(None, NOWHERE, number % 7, number % 2, 32 + number % 3) for number in range(90)]
    changes += [PodChange(None, 0, 32, 0, NO_POD), PodChange(None, 1, 33, 1, 34)]
    first = one_by_one = State((0, 0, hosts.numbers[Host(DEAD, (5,), (1,))]), (3,), (), ())
    for each in changes:
        one_by_one = hosts.apply(one_by_one, [each])
    assert hosts.apply(first, changes) == one_by_one


def test_an_event_has_a_bounded_number_of_parts():
    with pytest.raises(InvalidInput, match="at most 100 events in one, got 3,000"):
        parse_event(",".join(["rollout"] * 3_000))


def test_a_limit_stops_the_admission_of_many_objects() -> None:
    workload = b.workload("web", 2_000, "StatefulSet", volumeClaimTemplates=[b.claim_template("ssd")])
    with pytest.raises(LimitReached, match="time limit"):
        explore(Problem((*b.nodes(3), workload)), limits=Limits(0))


def test_an_event_that_cannot_happen_has_no_verdict() -> None:
    found = outcome([*b.nodes(2, zones=1), b.workload("web", 1)], "zone_loss")
    assert (found.properties, found.reasons) == (
        {},
        ("it needs nodes in at least two zones: raise the number of zones (--zones), or add such Nodes to the input",),
    )


def test_a_step_that_is_not_possible_does_not_replay() -> None:
    (found,) = outcome(dump(True), "node_loss").counterexamples
    with pytest.raises(Diverged, match="step 1"):
        walk(Problem(tuple(dump(True))), "drain", found.group, [found.steps[0].key], "available", found.subject)


def test_other_processes_find_the_same() -> None:
    problem = Problem((*dump(True), b.workload("db", 2, "StatefulSet")))
    results = [explore(problem, ["drain"], executor=make_local_executor(count)).outcomes[0] for count in (1, 2)]
    assert (results[0].properties, results[0].counterexamples) == (results[1].properties, results[1].counterexamples)
    assert len(pickle.loads(pickle.dumps(Examiner(problem, Limits(), ALL))).cluster.inventory.workloads) == 2


@pytest.mark.parametrize("text", ["", "drian", "drain+", "undo", "drain,install"])
def test_bad_events(text: str) -> None:
    with pytest.raises(InvalidInput, match="expected"):
        parse_event(text)


def test_cases_that_were_confirmed_on_the_real_components() -> None:
    for line in (DATA / "EXPECTED.tsv").read_text().splitlines()[1:]:
        file, event, verdict, name, *_ = line.split("\t")
        assert outcome(read_inputs([str(DATA / file)], Limits()).objects, event).properties[name] == verdict, file
