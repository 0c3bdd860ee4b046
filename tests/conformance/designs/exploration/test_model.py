"""The model of a design: it runs the reference faithfully, each fault finds a mistake, and its reductions lose nothing."""

import json
import re
from contextlib import suppress
from functools import partial
from itertools import count
from pathlib import Path
from random import Random

import pytest

from benchmarks.mutants.mutations import Mutation, apply
from kubeproof.conformance.designs.exploration import deepening
from kubeproof.conformance.designs.exploration.cluster import Fault, FaultKind
from kubeproof.conformance.designs.exploration.controllers import find_controllers, list_controllers
from kubeproof.conformance.designs.exploration.outcome import summarize
from kubeproof.conformance.designs.exploration.system import START, Cause
from kubeproof.conformance.explore.judge import Broken
from kubeproof.conformance.explore.whole import WholeExploration
from kubeproof.conformance.run.limits import Limits
from kubeproof.conformance.run.results.result import InvalidInput
from kubeproof.conformance.scenarios.own_design import import_design
from kubeproof.conformance.scenarios.recorded import describe_steps
from kubeproof.conformance.systems.kubernetes.in_process.driver import Processes
from kubeproof.impl.apiserver.alone import Alone
from kubeproof.impl.client.manager import ControllerManager
from kubeproof.impl.client.times import timestamp
from tests.conformance.designs.exploration import expiry
from tests.sampling import sample

SHIPPED = Path(__file__).parents[4] / "models" / "designs"
HEAD = 'from kubeproof.spec import Design, Name\ndesign = Design("own", sender="system:serviceaccount:kube-system:{}")\n'
CLAIMS = (
    HEAD.format("ephemeral-volume-controller")
    + """
Pod = design.kind("Pod", users=["create", "delete"], resource="pods")
Claim = design.kind("Claim", owner=Pod, resource="persistentvolumeclaims", template="{name}-data")
Claim.finalizer("protected", "kubernetes.io/pvc-protection", users=["update"])

@design.controller
def provide(do):
    pod = do.get(Pod, deleting=False)
    do.create(Claim, name=pod.name, owner=pod, protected=True)

@design.goal
def has_claim(pod: Pod):
    return ~pod.deleting >> Claim.exists(name=pod.name)

@design.goal
def orphan_is_deleted(claim: Claim):
    return claim.deleting | Pod.exists(uid=claim.owner)
"""
)
POD = """apiVersion: v1
kind: Pod
metadata: {name: p}
spec:
  containers: [{name: c, image: i}]
  volumes:
  - name: data
    ephemeral: {volumeClaimTemplate: {spec: {accessModes: [ReadWriteOnce], resources: {requests: {storage: 1Gi}}}}}
"""
REPLICAS = (
    HEAD.format("replicaset-controller")
    + """
Set = design.kind("Set", resource="replicasets.apps")
Pod = design.kind("Pod", owner=Set, resource="pods")

@design.controller
def create(do):
    do.create(Pod, owner=do.get(Set))

@design.invariant
def one_pod(a: Pod, b: Pod):
    return a == b
"""
)
SET = """apiVersion: apps/v1
kind: ReplicaSet
metadata: {name: r}
spec:
  selector: {matchLabels: {app: a}}
  template: {metadata: {labels: {app: a}}, spec: {containers: [{name: c, image: i}]}}
"""
SLICES = (
    HEAD.format("endpointslice-controller")
    + """
Service = design.kind("Service", resource="services")
Slice = design.kind("Slice", resource="endpointslices.discovery.k8s.io", owner=Service)

@design.controller
def create(do):
    do.create(Slice, owner=do.get(Service))

@design.invariant
def has_owner(each: Slice):
    return each.owner.is_set
"""
)
SERVICE = """apiVersion: v1
kind: Service
metadata: {name: web}
spec: {selector: {app: web}, ports: [{port: 80}]}
---
apiVersion: v1
kind: Pod
metadata: {name: web-0, labels: {app: web}}
spec: {nodeName: worker, containers: [{name: web, image: web}]}
status: {phase: Running, podIP: 10.0.0.5, podIPs: [{ip: 10.0.0.5}]}
---
apiVersion: v1
kind: Node
metadata: {name: worker}
x-fixed: true
"""
ROLES = (
    HEAD.format("clusterrole-aggregation-controller")
    + """
Role = design.kind("Role", resource="clusterroles.rbac.authorization.k8s.io")
Role.field("rules", design.value("Rules"), "rules")

@design.controller
def fill(do):
    do.patch(Role.named(do.get(Role).name), rules=do.get(Role).rules)

@design.controller
def apply_creates(do):
    do.create(Role, name=do.get(Role).name, rules=do.get(Role).rules)
"""
)
ROLE = """apiVersion: rbac.authorization.k8s.io/v1
kind: ClusterRole
metadata: {name: whole}
aggregationRule: {clusterRoleSelectors: [{matchLabels: {part: "yes"}}]}
---
apiVersion: rbac.authorization.k8s.io/v1
kind: ClusterRole
metadata: {name: part, labels: {part: "yes"}}
rules: [{apiGroups: [""], resources: [pods], verbs: [get]}]
"""
EVICTION = (
    HEAD.format("node-controller")
    + """
Pod = design.kind("Pod", resource="pods")

@design.controller(polls=True)
def evict(do):
    do.delete(do.get(Pod))

@design.goal
def is_evicted(pod: Pod):
    return pod.deleting
"""
)
ORPHANS = (
    HEAD.format("pod-garbage-collector")
    + """
Node = design.kind("Node", resource="nodes", users=["create", "delete"])
Pod = design.kind("Pod", resource="pods")

@design.controller(polls=True)
def remove(do):
    do.delete(do.get(Pod), force=True)

@design.on_delete
def has_no_node(pod: Pod):
    return ~Node.exists()
"""
)
TOLERANT = """apiVersion: v1
kind: Node
metadata: {name: worker}
spec: {taints: [{key: broken, effect: NoExecute}]}
---
apiVersion: v1
kind: Pod
metadata: {name: p}
spec:
  nodeName: worker
  containers: [{name: c, image: i}]
  tolerations: [{operator: Exists, effect: NoExecute, tolerationSeconds: 86400}]
"""
VOLATILE = re.compile(r'[0-9a-f]{8}(-[0-9a-f]{4}){3}-[0-9a-f]{12}|"resourceVersion": "\d+"|2026-[-\dT:]+Z|kube-api-access-\w+')


@pytest.fixture
def write(tmp_path):
    def write_design(design, samples):
        (tmp_path / "own.py").write_text(design)
        (tmp_path / "own.yaml").write_text(samples)
        return tmp_path / "own.py"

    return write_design


@pytest.fixture
def plant():
    replaced = []
    yield lambda path, old, new: replaced.extend(apply(Mutation.of(f"impl/{path}", old, new)))
    for function, code in reversed(replaced):
        function.__code__ = code


def build(path, **bounds):
    return import_design(str(path)).make_scenario(bounds).model()


def search(model, *, skips_covered=True):
    exploration = WholeExploration(model, Limits(), skips_covered=skips_covered)
    with suppress(Broken):
        exploration.run()
    return exploration


def find(path, **bounds):
    """Return the steps of each violation, and whether it needs a fault."""
    model = build(path, **bounds)
    return {each.property: (each.needs_fault, describe_steps(model, each.way)) for each in summarize(search(model)).found}


def list_paths(system, state, path=()):
    """Yield all paths, without merging any states."""
    yield path
    for move in system.list_moves(state):
        if move.beyond is None:
            yield from list_paths(system, move.after, (*path, move))


def run_unreduced(system, path):
    """Return the objects after a path, from the API server on etcd and a controller manager with informers."""
    now = START
    server = Alone(lambda: timestamp(now), Random(0))
    system.users.set_up(server.handle)
    processes = Processes(server.handle, lambda: now)
    for move in path:
        if move.name is Cause.START:
            processes.start("manager", partial(ControllerManager, find_controllers(system.checker.file)))
        for request in move.subject.requests if move.name is Cause.USER else ():
            assert server.handle(request).code < 400
        processes.converge()
        while now < move.after.world.now:
            now = min(move.after.world.now, processes.next_time())
            processes.converge()
    return [json.loads(pair.value) for pair in server.api.caches.stored()]


def normalize(objects):
    texts = []
    for value in objects:
        if value.get("kind") not in (None, "Event"):
            metadata = {key: part for key, part in value["metadata"].items() if key != "resourceVersion"}
            metadata["managedFields"] = len(metadata.get("managedFields", ()))
            texts.append(VOLATILE.sub("", json.dumps(value | {"metadata": metadata}, sort_keys=True)))
    return sorted(texts)


@pytest.mark.parametrize(
    "name",
    sample(
        ["cron_jobs", "pod_collection", "autoscaler", "volume_protection", "role_aggregation"], ["cron_jobs", "pod_collection"]
    ),
)
def test_paths_without_faults_end_with_the_objects_of_the_unreduced_reference(name):
    system = build(SHIPPED / f"{name}.py", steps=2, waits=1, faults=0).system
    paths = [path for path in list_paths(system, *system.initial()) if path and Cause.COLLECTOR not in [m.name for m in path]]
    for path in Random(0).sample(paths, 8):
        assert normalize(path[-1].after.world.store.list_objects()) == normalize(run_unreduced(system, path))


def test_the_reductions_lose_no_violation_and_invent_none():
    model = build(SHIPPED / "job_expiry.py", steps=3, waits=0)
    system = model.system
    shortest = {}
    for path in list_paths(system, *system.initial()):
        if path:
            state = path[-1].after
            tally = system.histories.check(state.history.list_entries(), has_fault=state.used.faults > 0)
            assert {each.property for each in tally.violations} == state.summary.violated
            shortest |= {name: min(len(path), shortest.get(name, len(path))) for name in state.summary.violated}
    assert shortest
    for skips_covered in True, False:
        assert {each.property: len(each.way) for each in summarize(search(model, skips_covered=skips_covered)).found} == shortest


def test_each_kind_of_fault_occurs_and_none_disturbs_a_correct_controller(write):
    exploration = search(build(write(CLAIMS, POD), steps=2, faults=1))
    outcome = summarize(exploration)
    assert (outcome.found, outcome.gaps) == ([], [])
    assert {"has_claim", "orphan_is_deleted", "follows_specification"} <= {*outcome.checked}
    moves = [move for state in exploration.found.states for move in exploration.model.system.list_moves(state) if move.reaction]
    kinds = {each.kind for move in moves for each in move.reaction.log if isinstance(each, Fault)}
    assert kinds == {*FaultKind} - {FaultKind.EXPIRY}
    assert Cause.COLLECTOR in {move.name for move in moves}


def test_a_failed_write_finds_a_missing_retry(write, plant):
    plant("controllers/ephemeral_volume.py", "Next(has_failed=True)", "None")
    needs_fault, steps = find(write(CLAIMS, POD), steps=1)["has_claim"]
    assert needs_fault
    assert "fails with status 500" in steps[-1]


def test_an_expired_watch_loses_a_deletion_that_no_event_reports(write):
    design = CLAIMS.replace('"Claim", owner', '"Claim", users=["delete"], owner')
    _, steps = find(write(design, POD), steps=4, faults=2)["has_claim"]
    assert "expires, and its informer lists again" in steps[-1]


def test_only_a_second_leader_creates_a_surplus_pod_unless_expectations_are_missing(write, plant):
    path = write(REPLICAS, SET)
    needs_fault, steps = find(path, steps=1)["one_pod"]
    assert needs_fault
    assert [step.partition(";")[0] for step in steps[1:]] == [
        "a new leader of replicaset-controller starts",
        "the held write arrives",
    ]
    plant("client/workers.py", "self._written.setdefault(key, []).append(written)", "self._written.setdefault(key, [])")
    _, steps = find(path, steps=1)["one_pod"]
    assert len(steps) == 1
    assert "the watch of pods lags" in steps[0]


def test_a_crash_finds_a_controller_that_overlooks_what_happened_before_its_start(write, plant):
    plant("controllers/ephemeral_volume.py", "if change.new and", "if change.new and not change.is_initial and")
    needs_fault, steps = find(write(CLAIMS, POD + "x-absent: true\n"), steps=2)["has_claim"]
    assert needs_fault
    assert "crashes" in " ".join(steps)


def test_without_a_fault_an_outdated_object_explains_no_write(plant):
    assert "follows_specification" not in find(SHIPPED / "cron_jobs.py", steps=1, faults=0)
    plant("controllers/cron_job.py", 'if cron_job["spec"]["suspend"]:', "if False:")
    found = find(SHIPPED / "cron_jobs.py", steps=1, faults=0)
    assert [needs_fault for needs_fault, _ in found.values()] == [False, False]
    assert found["follows_specification"][1][-1].startswith("60 s pass; cronjob-controller creates Job")


def test_a_controller_that_never_stops_writing_is_a_violation(write, plant):
    path = write(ROLES, ROLE)
    assert not find(path, steps=1, faults=0)
    # It takes back the rules that it has just written.
    plant("controllers/role_aggregation.py", "if part is not role and", 'if not role.get("rules") and')
    exploration = search(build(path, steps=1))
    for limits in Limits(), Limits(0, clock=count().__next__):
        found = summarize(exploration, limits=limits).found
        assert {each.property: each.needs_fault for each in found}["processes_become_idle"] is False


def test_what_no_path_has_put_to_the_test_is_a_gap(write):
    design = ROLES + 'Role.field("special", bool, "metadata.labels.special")\n'
    design += "\n@design.on_delete\ndef stays(role: Role):\n    return role.special\n"
    reasons = [gap.reason.partition(":")[0] for gap in summarize(search(build(write(design, ROLE), steps=1)), ["stays"]).gaps]
    assert reasons == [
        "Z3 refutes stays, but no path within steps=1 waits=1 faults=1 violates it on the reference",
        "clusterrole-aggregation-controller never took the decision apply_creates",
        "stays never applied, since no path has a write or an object that it is about",
        "Role.special never varied",
    ]


@pytest.mark.parametrize("is_refused", [True, False])
def test_a_decision_that_was_never_taken_quotes_a_refusal_of_the_api_server(write, is_refused):
    design = REPLICAS + "\n@design.controller\ndef remove(do):\n    do.delete(do.get(Pod))\n"
    samples = SET.replace("containers:", "priorityClassName: gone, containers:") if is_refused else SET
    gap = summarize(search(build(write(design, samples), steps=0))).gaps[0]
    assert "never took the decision" in gap.reason
    assert ("no PriorityClass with name gone" in gap.reason) is is_refused


def test_a_decision_that_only_a_repetition_of_the_stored_fields_needs_counts_as_taken(write):
    without = summarize(search(build(write(SLICES, SERVICE), steps=1, faults=0)))
    assert [each.property for each in without.found] == ["follows_specification"]
    design = SLICES + "\n@design.controller\ndef reuse(do):\n    service = do.get(Service)\n"
    design += "    do.patch(do.get(Slice, owner=service), owner=service)\n"
    outcome = summarize(search(build(write(design, SERVICE), steps=1, faults=0)))
    assert (outcome.found, outcome.gaps) == ([], [])


def test_samples_that_violate_an_invariant_need_no_step(write):
    design = ROLES + "\n@design.invariant\ndef has_rules(role: Role):\n    return role.rules.is_set\n"
    assert find(write(design, ROLE), steps=1)["has_rules"] == (False, [])


def test_the_bounds_rise_for_a_counterexample_even_if_that_is_not_cheap(write, monkeypatch):
    monkeypatch.setattr(deepening, "CHEAP", 0)
    design = CLAIMS + "\n@design.on_create\ndef has_owner(claim: Claim):\n    return Pod.exists(uid=claim.owner)\n"
    searches = deepening.Deepening(build(write(design, POD), steps=1), Limits())
    searches.start()
    assert not searches.search.broken
    searches.deepen(["has_owner"])
    assert (searches.search.model.bounds["steps"], [*searches.search.broken]) == (2, ["has_owner"])


def test_a_sender_that_the_reference_does_not_run_is_invalid(write):
    with pytest.raises(InvalidInput, match=r"got system:serviceaccount:kube-system:other; it runs attachdetach-controller, "):
        build(write(ROLES.replace("clusterrole-aggregation-controller", "other"), ROLE))


def test_no_controller_watches_with_a_selector_which_the_model_would_ignore():
    assert not [each for controller in list_controllers() for each in controller.watches if each.selector]


def list_gaps(path, **bounds):
    return [gap.reason for gap in summarize(search(build(path, faults=0, **bounds))).gaps]


def test_a_property_that_would_confuse_two_namespaces_is_a_gap(write):
    design = CLAIMS + "\n@design.on_create\ndef is_false(claim: Claim):\n    return ~Pod.exists(uid=claim.owner)\n"
    assert "is_false" in find(write(design, POD), steps=1, faults=0)
    gaps = list_gaps(write(design, POD + "---\n" + POD.replace("name: p", "name: q, namespace: other")), steps=1)
    expected = "is_false could not be evaluated, since Claim has objects in the namespaces default and other"
    assert f"{expected}: declare it with `namespaced=True`" in gaps


@pytest.mark.parametrize(
    ("declaration", "condition", "cause"),
    [
        ('Pod.field("tier", design.value("Tier"))', "pod.tier.is_set", "the design gives no path for Pod.tier"),
        ('Disk = design.kind("Disk")', "Disk.exists(name=pod.name)", "the design gives no `resource` for Disk"),
    ],
    ids=["a field", "a kind"],
)
def test_what_no_object_shows_is_a_gap(write, declaration, condition, cause):
    design = CLAIMS.replace("\n@design.controller", f"{declaration}\n@design.controller")
    design += f"\n@design.invariant\ndef is_open(pod: Pod):\n    return {condition}\n"
    assert list_gaps(write(design, POD), steps=1) == [f"the design could not be evaluated in full, since {cause}"]


def test_a_write_beyond_the_bounds_applies_no_property(write):
    design = (
        expiry.DESIGN + "\n@design.goal\ndef expires(job: Job):\n    return (job.complete & job.ttl.is_set) >> job.deleting\n"
    )
    path = write(design, expiry.SAMPLES.replace("Finished: 0", "Finished: 10").replace("[0]", "[10]"))
    assert "running_job_stays" in summarize(search(build(path, steps=1, waits=1, faults=0))).checked
    checked = summarize(search(build(path, steps=1, waits=0, faults=0))).checked
    assert "expires" in checked
    assert "running_job_stays" not in checked


@pytest.mark.parametrize(("users", "expected"), [(["create"], []), (["create", "update"], ["Pod.policy never varied"])])
def test_a_field_that_users_should_update_needs_two_values(write, users, expected):
    field = f'Pod.field("policy", design.value("Policy"), "spec.dnsPolicy", users={users})'
    design = CLAIMS.replace("\n@design.controller", f"{field}\n@design.controller")
    assert [gap.partition(":")[0] for gap in list_gaps(write(design, POD), steps=1)] == expected


def test_only_events_are_discarded_and_not_what_has_their_name(write):
    path = write(CLAIMS, POD.replace("name: p", "name: p, namespace: events"))
    assert not find(path, steps=1, faults=0)


def test_the_deletion_of_an_undeclared_kind_is_named(write):
    design = HEAD.format("namespace-controller") + 'design.kind("Space", resource="namespaces", users=["delete"])\n'
    samples = "{apiVersion: v1, kind: ConfigMap, metadata: {name: c, namespace: shop}}\n---\n"
    samples += "{apiVersion: v1, kind: Namespace, metadata: {name: shop}}\n"
    remarks = summarize(search(build(write(design, samples), steps=1, faults=0))).remarks
    assert "the writes of namespace-controller to configmaps" in remarks[0]


def test_a_periodic_pass_does_not_hide_a_distant_timer(write):
    assert "is_evicted" not in find(write(EVICTION, TOLERANT), steps=0, waits=1, faults=0)


def test_a_goal_applies_even_if_only_the_collector_reaches_it(write):
    design = (
        CLAIMS
        + "\n@design.goal\ndef is_collected(claim: Claim):\n    return (~claim.deleting & ~Pod.exists()) >> claim.deleting\n"
    )
    assert "is_collected" in summarize(search(build(write(design, POD), steps=1, faults=0))).checked


def test_users_act_between_a_timer_that_writes_nothing_and_the_next(write, plant):
    """The node returns during its quarantine."""
    samples = TOLERANT.replace("spec: {taints: [{key: broken, effect: NoExecute}]}\n", "")
    path = write(ORPHANS, samples)
    assert not find(path, steps=2, waits=2, faults=0)
    unchecked = "pods if missing and now >= missing[0][1] + QUARANTINE_S else ()"
    plant("controllers/pod_garbage_collector.py", "(*_surplus(pods, threshold), *_stuck(view, pods))", unchecked)
    _, steps = find(path, steps=2, waits=2, faults=0)["has_no_node"]
    assert steps[1:4] == ["a user deletes Node worker", "20 s pass", "a user creates Node worker"]


def test_a_timer_that_is_due_again_immediately_does_not_stop_the_clock(write, plant):
    plant("controllers/pod_garbage_collector.py", "since.items())), PERIOD_S)", "since.items())), 0)")
    assert not find(write(ORPHANS, TOLERANT), steps=0, waits=1, faults=0)
