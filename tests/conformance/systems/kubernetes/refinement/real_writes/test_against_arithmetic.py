"""The specifications, on shortened excerpts, allow exactly the writes that plain arithmetic does, for small and large counts."""

from random import Random

import pytest

from kubeproof.conformance.systems.kubernetes.objects.states import Objects, Store
from kubeproof.conformance.systems.kubernetes.objects.writes import Write
from kubeproof.conformance.systems.kubernetes.refinement.real_writes.counts import GAP, shorten
from kubeproof.conformance.systems.kubernetes.refinement.real_writes.deciding import ORACLES, Decider

READY = {"phase": "Running", "conditions": [{"type": "Ready", "status": "True"}]}
TRACKED = {"finalizers": ["batch.kubernetes.io/job-tracking"]}


def make(kind, name, spec, status=None, owner=None, **metadata):
    metadata |= {"name": name, "uid": name, "namespace": "" if kind == "Node" else "default", "generation": 1}
    if owner:
        reference = {"kind": owner["kind"], "name": owner["metadata"]["name"], "uid": owner["metadata"]["uid"]}
        metadata["ownerReferences"] = [reference | {"controller": True}]
    return {"kind": kind, "metadata": metadata, "spec": spec, "status": status or {}}


def make_pods(prefix, count, status, owner=None, **metadata):
    return [make("Pod", f"{prefix}-{number}", {}, status, owner, **metadata) for number in range(count)]


def make_sets(deployment, sizes):
    templates = [{"metadata": {"labels": {"version": str(number)}}} for number in range(len(sizes))]
    return [
        make("ReplicaSet", f"set-{number}", {"replicas": size, "template": templates[number]}, owner=deployment)
        for number, size in enumerate(sizes)
    ]


def make_deployment(replicas, **limits):
    strategy = {"type": "RollingUpdate", "rollingUpdate": limits}
    return make("Deployment", "web", {"replicas": replicas, "strategy": strategy, "template": {"metadata": {"labels": {}}}})


def resize(replica_set, size):
    return Write(
        "deployment-controller", "replicasets", replica_set, replica_set | {"spec": replica_set["spec"] | {"replicas": size}}
    )


def draw_count(random):
    return random.choice([0, 1, 2, 3, 7, 40, 200])


def draw_near(random, count):
    return max(0, count + random.choice([-50, -5, -1, -1, 0, 0, 1, 1, 5, 10**6]))


def draw_creation(random):
    pods = draw_count(random)
    replicas = draw_near(random, pods)
    owner = make("ReplicaSet", "web", {"replicas": replicas})
    new, *others = make_pods("web", pods + 1, READY, owner)
    return [owner, *others], Write("replicaset-controller", "pods", None, new), pods < replicas


def draw_deletion(random):
    pods = draw_count(random) + 1
    replicas = draw_near(random, pods)
    owner = make("ReplicaSet", "web", {"replicas": replicas})
    stored = make_pods("web", pods, READY, owner)
    return [owner, *stored], Write("replicaset-controller", "pods", stored[0], None), pods > replicas


def draw_growth(random):
    sizes = [draw_count(random) for _ in range(3)]
    growth = draw_count(random) + 1
    limit = draw_near(random, sum(sizes) + growth)
    surge = random.randint(0, min(limit, 10))
    deployment = make_deployment(limit - surge, maxSurge=surge)
    sets = make_sets(deployment, sizes)
    return [deployment, *sets], resize(sets[0], sizes[0] + growth), sum(sizes) + growth <= limit


def draw_reduction(random):
    sizes = [draw_count(random) + 1 for _ in range(2)]
    healthy = [random.randint(1, size + 2) for size in sizes]
    new = random.randrange(min(sizes[0], healthy[0]))
    staying = new + min(sizes[1], healthy[1])
    needed = draw_near(random, staying)
    deployment = make_deployment(needed + 2, maxUnavailable=2)
    sets = make_sets(deployment, sizes)
    pods = [
        pod for each, count in zip(sets, healthy, strict=True) for pod in make_pods(each["metadata"]["name"], count, READY, each)
    ]
    return [deployment, *sets, *pods], resize(sets[0], new), staying >= needed


def draw_start(random):
    active, succeeded, counted = (draw_count(random) for _ in range(3))
    parallelism = max(1, draw_near(random, active + 1))
    completions = max(1, draw_near(random, active + succeeded + counted + 1))
    job = make("Job", "work", {"parallelism": parallelism, "completions": completions}, {"succeeded": counted})
    new, *pods = make_pods("active", active + 1, READY, job, **TRACKED)
    pods += make_pods("done", succeeded, {"phase": "Succeeded"}, job, **TRACKED)
    is_right = active < parallelism and active + succeeded + counted < completions
    return [job, *pods], Write("job-controller", "pods", None, new), is_right


def draw_completion(random):
    counted = draw_count(random)
    pods = random.randint(0, 5)
    completions = max(1, draw_near(random, counted + pods))
    status = {"succeeded": counted, "uncountedTerminatedPods": {"succeeded": [f"done-{number}" for number in range(pods)]}}
    job = make("Job", "work", {"parallelism": 2, "completions": completions}, status)
    complete = job | {"status": {"succeeded": counted + pods, "conditions": [{"type": "Complete", "status": "True"}]}}
    stored = [job, *make_pods("done", pods, {"phase": "Succeeded"}, job)]
    return stored, Write("job-controller", "jobs", job, complete), counted + pods >= completions


def draw_late_success(random):
    """A deleted pod that is listed as failed counts for the outcome if it has succeeded. It is gone when the Job is Complete."""
    counted = draw_count(random)
    late = random.randint(0, 2)
    completions = counted + random.randint(1, 3)
    status = {"succeeded": counted, "uncountedTerminatedPods": {"failed": [f"late-{n}" for n in range(late)] + ["failed-0"]}}
    job = make("Job", "work", {"parallelism": 3, "completions": completions}, status)
    met = job | {"status": status | {"conditions": [{"type": "SuccessCriteriaMet", "status": "True"}]}}
    if random.random() < 0.5:
        conditions = [*met["status"]["conditions"], {"type": "Complete", "status": "True"}]
        complete = job | {"status": {"succeeded": counted, "failed": late + 1, "conditions": conditions}}
        return [met], Write("job-controller", "jobs", met, complete), counted + late + 1 >= completions
    pods = make_pods("late", late, {"phase": "Succeeded"}, job, deletionTimestamp="2026-01-01T00:00:00Z", **TRACKED)
    pods += make_pods("failed", 1, {"phase": "Failed"}, job, **TRACKED)
    return [job, *pods], Write("job-controller", "jobs", job, met), counted + late >= completions


def draw_late_success_without_criteria(random):
    """Before 1.31, a Job is Complete at once. Of the pods that it has listed as failed, only those that are gone may count."""
    counted = draw_count(random)
    gone = random.randint(0, 2)
    completions = counted + random.randint(1, 3)
    status = {"succeeded": counted, "uncountedTerminatedPods": {"failed": [f"gone-{n}" for n in range(gone)] + ["failed-0"]}}
    job = make("Job", "work", {"parallelism": 3, "completions": completions}, status)
    complete = job | {
        "status": {"succeeded": counted, "failed": gone + 1, "conditions": [{"type": "Complete", "status": "True"}]}
    }
    stored = [job, *make_pods("failed", 1, {"phase": "Failed"}, job)]
    return stored, Write("job-controller", "jobs", job, complete), counted + gone >= completions


def draw_allowance(random):
    needed = draw_count(random)
    allowed = draw_count(random) + 1
    healthy = min(500, draw_near(random, needed + allowed))
    budget = make("PodDisruptionBudget", "web", {"minAvailable": needed, "selector": {}})
    status = {"observedGeneration": 1, "disruptionsAllowed": allowed, "disruptedPods": {"evicted-0": "", "evicted-1": ""}}
    write = Write("disruption-controller", "poddisruptionbudgets", budget, budget | {"status": status})
    return [budget, *make_pods("web", healthy, READY), *make_pods("evicted", 2, READY)], write, needed + allowed <= healthy


def draw_binding(random):
    resource, unit = random.choice([("cpu", "m"), ("memory", "Ki")])
    own, *others = [random.choice([1, 100, 250, 1500]) for _ in range(random.randint(1, 4))]
    allocatable = draw_near(random, own + sum(others))

    def make_pod(name, amount, **spec):
        return make("Pod", name, {"containers": [{"resources": {"requests": {resource: f"{amount}{unit}"}}}], **spec})

    node = make("Node", "node", {}, {"allocatable": {resource: f"{allocatable}{unit}", "pods": "110"}})
    pods = [make_pod(f"other-{number}", amount, nodeName="node") for number, amount in enumerate(others)]
    write = Write("kube-scheduler", "pods", make_pod("new", own), make_pod("new", own, nodeName="node"))
    return [node, *pods, write.old], write, own + sum(others) <= allocatable


CASES = [
    ("replica_set", draw_creation),
    ("replica_set", draw_deletion),
    ("surge", draw_growth),
    ("availability", draw_reduction),
    ("job", draw_start),
    ("job", draw_completion),
    ("job", draw_late_success),
    ("job", draw_late_success_without_criteria),
    ("disruption", draw_allowance),
    ("conditional_binding", draw_binding),
]


@pytest.mark.parametrize(("name", "draw"), CASES, ids=[draw.__name__ for _, draw in CASES])
def test_a_specification_allows_what_arithmetic_does(name, draw):
    decider = Decider(next(oracle for oracle in ORACLES if oracle.name == name))
    outcomes = set()
    for seed in range(40):
        stored, write, is_right = draw(Random(seed))
        store = Store()
        for value in stored:
            store.add(0, Write("", f"{value['kind'].lower()}s", None, value))
        decision = decider.decide(Objects({}, store), write)
        assert (decision.rejection is None) == is_right, f"seed {seed}: {decision}"
        outcomes.add(is_right)
    assert outcomes == {True, False}


def test_small_counts_stay_and_large_ones_keep_their_order():
    assert shorten([2, 0, 1], [3, 5]) == ([2, 0, 1], [3, 5])
    assert shorten([1000, 1], [1000, 10**9]) == ([GAP, 1], [GAP, 2 * GAP + 1])
