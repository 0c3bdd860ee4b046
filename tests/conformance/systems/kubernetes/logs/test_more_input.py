"""More input never makes a healthy log worse, and never turns `violated` into anything else."""

import json
from functools import cache
from random import Random

import pytest

from kubeproof.impl.client.requests import (
    DAEMON_SETS,
    DEPLOYMENTS,
    LEASES,
    NODES,
    PODS,
    SERVICES,
    STATEFUL_SETS,
    create,
    delete_by_name,
)
from tests.conformance.systems.kubernetes.logs.audited import NAMESPACE, AuditedCluster, build_template
from tests.conformance.systems.kubernetes.logs.mutated_writes import check_log
from tests.conformance.systems.kubernetes.logs.test_explanations import select
from tests.conformance.systems.kubernetes.logs.test_snapshots import as_json, as_transcript, take_snapshot

SEEDS = [*range(2), *[pytest.param(seed, marks=pytest.mark.slow) for seed in range(2, 100)]]


@cache
def record_text():
    """Return a log in which nodes join and leave, a pod is replaced and a Service changes, with a snapshot after each step."""
    cluster = AuditedCluster()
    snapshots = []

    def pause():
        for name in ("before", "after"):
            cluster.run_for(8)
            cluster.audit(create(LEASES.path(NAMESPACE), {"metadata": {"name": f"{name}-{len(snapshots)}"}}))
        snapshots.append(take_snapshot(cluster))

    agent = build_template("agent", "app:1")
    agent["spec"] |= {"nodeName": "", "tolerations": [{"operator": "Exists"}]}
    cluster.create(DAEMON_SETS, "agent", selector={"matchLabels": {"app": "agent"}}, template=agent)
    cluster.create(SERVICES, "db", selector={"app": "db"}, ports=[{"port": 80}])
    cluster.create(STATEFUL_SETS, "db", selector={"matchLabels": {"app": "db"}}, template=build_template("db", "db:1"))
    cluster.roll_out("web")
    for number in range(2):
        pause()
        cluster.audit(create(NODES.path(""), {"metadata": {"name": f"node-{number}"}}))
        cluster.change(DAEMON_SETS, "agent")
        cluster.change(SERVICES, "web", ports=[{"port": 81 + number}])
        pause()
        cluster.audit(delete_by_name(PODS.path(NAMESPACE, "db-0")))
        cluster.change(STATEFUL_SETS, "db", replicas=2 + number)
        pause()
        cluster.change(DEPLOYMENTS, "web", template=build_template("web", f"app:{3 + number}"))
        cluster.audit(delete_by_name(NODES.path("", f"node-{number}")))
    pause()
    return json.dumps([cluster.events, snapshots])


def list_verdicts(events, start, end, snapshots, random, path):
    """Return the verdict of a cut, then those with a snapshot, and with further lines."""
    longer = events[random.randint(0, start) : random.randint(end, len(events))]
    verdicts = [check_log(events[start:end], is_eks=False, snapshot=None).verdict]
    for part, form in (events[start:end], as_json), (events[start:end], as_transcript), (longer, as_transcript):
        path.write_text(form(random.choice(snapshots)))
        verdicts.append(check_log(part, is_eks=False, snapshot=path).verdict)
    return verdicts


@pytest.mark.parametrize("seed", SEEDS)
def test_a_healthy_cut_holds_with_any_snapshot(seed, tmp_path):
    events, snapshots = json.loads(record_text())
    random = Random(seed)
    start = random.randrange(len(events) - 30)
    end = random.randint(start + 30, len(events))
    assert list_verdicts(events, start, end, snapshots, random, tmp_path / "snapshot") == ["holds"] * 4


@pytest.mark.parametrize("seed", SEEDS)
def test_a_violated_cut_stays_so_with_any_snapshot(seed, tmp_path):
    events, snapshots = json.loads(record_text())
    random = Random(seed)
    cause = events.index(random.choice(select(events, "patch", "deployments")))
    if seed % 2:
        select(events[cause:], "create", "pods")[0]["requestObject"]["spec"]["containers"][0]["image"] = "wrong"
    else:
        select(events[cause:], "update", "replicasets", "status")[0]["requestObject"]["status"]["replicas"] += 7
    end = random.randint(events.index(select(events[cause:], "create", "leases")[0]) + 1, len(events))
    assert list_verdicts(events, random.randrange(cause), end, snapshots, random, tmp_path / "snapshot") == ["violated"] * 4
