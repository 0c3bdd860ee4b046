"""Draws small workloads with the optional fields that controllers and the scheduler read, and equal questions about them."""

import re

from tests.conformance.manifests import builders as b
from tests.conformance.manifests.model.test_neighbours import make_other_job
from tests.conformance.manifests.test_alarms import DISRUPTED, PROBE, PROXY, SERVING, make_job, on_exit
from tests.conformance.manifests.test_containment import FIELDS, write_invariant
from tests.conformance.manifests.test_simplifications import DELETED, MAIN, count

PREFERRED = "preferredDuringSchedulingIgnoredDuringExecution"
TERM = {"topologyKey": b.HOST, "labelSelector": b.selector("web")}
UNREACHABLE = {"key": "node.kubernetes.io/unreachable", "operator": "Exists", "effect": "NoExecute"}
IN_ZONE = {"matchExpressions": [{"key": b.ZONE, "operator": "In", "values": ["z0"]}]}
CLASSES = [b.priority_class("high", 10), b.priority_class("patient", 5) | {"preemptionPolicy": "Never"}]
PRIORITIES = [{"priorityClassName": "high"}, {"priorityClassName": "patient"}]
OF_PODS = [
    [{"containers": [MAIN | PROBE]}, {"containers": [MAIN, PROXY]}, {"initContainers": [PROXY | {"restartPolicy": "Always"}]}],
    [
        b.apart("web"),
        b.spread("web"),
        b.spread("web", b.HOST, minDomains=2, nodeTaintsPolicy="Honor", matchLabelKeys=["pod-template-hash"]),
        {"affinity": {"podAffinity": {b.REQUIRED: [TERM]}}},
        {"affinity": {"podAntiAffinity": {PREFERRED: [{"weight": 100, "podAffinityTerm": TERM}]}}},
        b.spread("web", whenUnsatisfiable="ScheduleAnyway", nodeAffinityPolicy="Ignore"),
        {"nodeSelector": {b.ZONE: "z0"}},
        {"affinity": {"nodeAffinity": {b.REQUIRED: {"nodeSelectorTerms": [IN_ZONE]}}}},
        {"affinity": {"nodeAffinity": {PREFERRED: [{"weight": 100, "preference": IN_ZONE}]}}},
        {"nodeName": "n0"},
        {"containers": [MAIN | {"ports": [{"containerPort": 80, "hostPort": 80}]}]},
        {"containers": [MAIN | {"resources": {"requests": {"cpu": "10"}}}]},
    ],
    [
        {"tolerations": [UNREACHABLE]},
        {"tolerations": [UNREACHABLE | {"tolerationSeconds": 5}]},
        {"tolerations": [{"key": "node.kubernetes.io/unschedulable", "operator": "Exists"}]},
        {"schedulingGates": [{"name": "example.com/admitted"}]},
        {"terminationGracePeriodSeconds": 0},
        {"readinessGates": [{"conditionType": "example.com/registered"}]},
    ],
]
"""Each list has alternatives, of which a workload gets at most one."""
OF_ROLLOUTS = [{"minReadySeconds": 5}, {"revisionHistoryLimit": 0}]
INDEXED = {"completionMode": "Indexed", "completions": 2}
OF_KINDS = {
    "Deployment": [
        [{"strategy": strategy} for strategy in (b.rolling(0, 1), b.rolling(1, 1), {"type": "Recreate"})],
        [*OF_ROLLOUTS, {"progressDeadlineSeconds": 10}, {"paused": True}],
    ],
    "StatefulSet": [
        [{"podManagementPolicy": "Parallel"}],
        [{"updateStrategy": strategy} for strategy in ({"type": "OnDelete"}, {"rollingUpdate": {"partition": 1}})],
        [*OF_ROLLOUTS, {"ordinals": {"start": 1}}, {"volumeClaimTemplates": [b.claim_template("standard")]}],
    ],
    "DaemonSet": [
        [{"updateStrategy": strategy} for strategy in (b.rolling(1, 0), b.rolling(0, 2), {"type": "OnDelete"})],
        OF_ROLLOUTS,
    ],
    "Job": [
        [{"backoffLimit": 0}, {"backoffLimit": 0}, {"activeDeadlineSeconds": 600}, {"ttlSecondsAfterFinished": 0}],
        [
            {"podFailurePolicy": {"rules": [{"action": action, **cause}]}}
            for action in ("FailJob", "Ignore")
            for cause in (DISRUPTED, on_exit(137), on_exit(1, 137, operator="NotIn"))
        ],
        [
            {"podReplacementPolicy": "Failed"},
            {"parallelism": 2},
            {"suspend": True},
            INDEXED | {"backoffLimitPerIndex": 0, "maxFailedIndexes": 0},
            INDEXED | {"successPolicy": {"rules": [{"succeededCount": 1}]}},
        ],
    ],
}
COUNTERS = {"Deployment": "availableReplicas", "StatefulSet": "readyReplicas", "DaemonSet": "numberReady", "Job": "failed"}


def draw_fields(random, groups):
    fields = {}
    for alternatives in groups:
        if random.random() < 0.5:
            fields |= random.choice(alternatives)
    return fields


def draw_workload(random, kind, replicas):
    pod = draw_fields(random, [*OF_PODS, PRIORITIES])
    spec = draw_fields(random, OF_KINDS[kind])
    return make_job(pod, **spec) if kind == "Job" else b.workload("web", replicas, kind, pod=pod, **spec)


def draw_policies(random, replicas):
    """Return the priority classes, and sometimes a quota that leaves little or no room for further pods."""
    if random.random() < 0.7:
        return CLASSES
    name = random.choice(["pods", "count/pods"])
    return [*CLASSES, b.namespaced("ResourceQuota", "few", hard={name: str(replicas + random.randrange(2))})]


def draw_neighbour(random):
    """Return a Job or a ReplicaSet of one pod, which may compete with the workload for nodes."""
    rivalry = random.choice([{}, b.apart("web"), {"containers": [MAIN | {"resources": {"requests": {"cpu": "10"}}}]}])
    pod = rivalry | random.choice([{}, PRIORITIES[0], *PRIORITIES])
    return random.choice([make_other_job(pod), b.workload("other", 1, "ReplicaSet", pod=pod)])


def list_rules(kind, replicas):
    """Return rules that are true of some workloads of a kind, and false of others."""
    own = f'objects("{kind.lower()}s")'
    counter = f"w.status.?{COUNTERS[kind]}.orValue(0)"
    ceilings = [f"{count(f'!{DELETED}')} <= {replicas}", f'objects("pods").size() <= {replicas + 1}']
    if kind == "Job":
        never_fails = f'{own}.all(w, !w.status.?conditions.orValue([]).exists(c, c.type == "Failed"))'
        return [never_fails, f"{own}.all(w, {counter} == 0)", ceilings[0]]
    if kind != "DaemonSet":  # This count is absent while it is 0.
        ceilings.append(f"{own}.all(w, w.status.updatedReplicas <= {replicas})")
    return [f"{SERVING} >= 1", f"{SERVING} >= {replicas}", f"{own}.all(w, {counter} >= 1)", *ceilings]


def draw_true_clause(random, resources):
    """Return a clause that is always true, and reads a field which searches simplify."""
    resource = random.choice(resources)
    return write_invariant([(resource, random.choice(FIELDS[resource]))]).expression


def add_tests_of_presence(rule, kind):
    """Return a rule that also asks, to no effect, whether the fields of statuses are present which it reads."""
    resources = {"p": "pods", "w": f"{kind.lower()}s"}
    fields = sorted({*re.findall(r"\b([pw])\.status\.\??(\w+)", rule)})
    tests = [f'objects("{resources[item]}").all(o, has(o.status.{name}) || !has(o.status.{name}))' for item, name in fields]
    return " && ".join([f"({rule})", *tests])


def are_contradictory(verdicts):
    return {"holds", "violated"} <= {*verdicts}
