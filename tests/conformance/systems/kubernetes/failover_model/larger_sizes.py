"""Generates workloads, and compares the reduced search of each with the whole one.

    python -m tests.conformance.systems.kubernetes.failover_model.larger_sizes FIRST_SEED COUNT

Beyond verdicts, hazards and extents, it compares the numbers of pods that they reach, which stand for other invariants.
"""

import argparse
import sys
import time
from collections import Counter
from dataclasses import replace
from functools import cache, partial
from random import Random
from typing import NamedTuple
from unittest.mock import patch

import numpy as np

from kubeproof.conformance.explore.liveness import NotReached
from kubeproof.conformance.explore.whole import WholeExploration
from kubeproof.conformance.run.limits import LimitReached, Limits
from kubeproof.conformance.systems.kubernetes.failover_model import model
from kubeproof.conformance.systems.kubernetes.failover_model.reductions.larger_sizes import FINAL_RETURNS, FORGOTTEN_PODS
from kubeproof.conformance.systems.kubernetes.failover_model.reference_calls.sharing import Sharing
from kubeproof.conformance.systems.kubernetes.failover_model.setup.workloads import make_claim_template, select_collection
from kubeproof.conformance.systems.kubernetes.failover_model.transitions import faults, steps
from kubeproof.conformance.systems.kubernetes.hazard_impact.extents import measure_extent
from kubeproof.conformance.systems.kubernetes.model.objects import LABELS
from kubeproof.conformance.systems.kubernetes.objects import fields
from kubeproof.impl.controllers.pods import is_active, is_ready
from kubeproof.impl.release import Release

REDUCED_STATES_MAX = 3500
"""A workload with more is made smaller, since its whole search takes up to twenty times as many."""
SIZES = (
    [(3, 1), (4, 1), (3, 2)],
    [(2, 1), (2, 1), (3, 1), (2, 2)],
    [(2, 1), (2, 1), (3, 0)],
    [(1, 1), (2, 0), (2, 0)],
    [(1, 1), (2, 0)],
)
"""The replicas and delays of ever more expensive workloads. A rollout or a Job, an invariant, and a lost node each cost more."""
MAY_LOSE = {"active pods": FINAL_RETURNS, "ready pods": FINAL_RETURNS, "most pods": FORGOTTEN_PODS}
"""The parts of a summary in which a reduction is declared to lose values. It must not gain any."""
PLANE = ",".join(faults.OF_CONTROL_PLANE)
PODS = 'objects("pods")'
LIVE = f"{PODS}.filter(p, !has(p.metadata.deletionTimestamp))"
READY = f'{PODS}.filter(p, p.status.conditions.exists(c, c.type == "Ready" && c.status == "True"))'
APART = {"podAntiAffinity": {fields.REQUIRED: [{"topologyKey": fields.HOSTNAME, "labelSelector": {"matchLabels": LABELS}}]}}
LOST = {"key": "node.kubernetes.io/unreachable", "operator": "Exists"}


class Case(NamedTuple):
    """The seed of a workload, and the sizes that can be lowered."""

    seed: int
    replicas: int
    delays: int

    def make_settings(self):
        """Return the arguments of its model."""
        random = Random(self.seed)
        fault = random.choice([PLANE, PLANE, "pause", "apiserver", "restore", "restore", "node", "node", "node", "node"])
        given, budgets = _generate_workload(random, self.replicas)
        placement = _generate_placement(random) if given["kind"] != "DaemonSet" else {"pods_per_node": 10}
        settings = {"given": given | placement | {"is_revised": True}, "fault": fault, "nodes": 2, **budgets}
        if placement["pods_per_node"] == 1 or "node_labels" in placement:
            settings["nodes"] = self.replicas + 1
        elif given["kind"] == "DaemonSet":
            settings["nodes"] = self.replicas
        if random.random() < 0.45:
            settings["invariants"] = {"generated": _generate_invariant(random, given["kind"], self.replicas)}
        plane = {"lost_nodes": random.choice(["stay", "stay", "are fenced"])}
        release = random.choice([Release.V1_34, Release.V1_34, Release.V1_37])
        return settings | {"replicas": self.replicas, "delays": self.delays, "plane": plane, "release": release}

    def shrink(self):
        """Return it with fewer delays or replicas, or None if it has the fewest."""
        gives_up_delay = self.delays > 1 or (self.delays and (self.replicas == 1 or (self.replicas == 2 and self.seed % 2)))
        if gives_up_delay:
            return self._replace(delays=self.delays - 1)
        return self._replace(replicas=self.replicas - 1) if self.replicas > 1 else None


def _generate_workload(random, replicas):
    """Return a workload without its placement, and the budgets of its users."""
    kind = random.choice(["Deployment"] * 6 + ["ReplicaSet"] * 3 + ["StatefulSet"] * 3 + ["Job"] * 2 + ["CronJob", "DaemonSet"])
    if kind in ("Job", "CronJob"):
        job = {
            "completions": random.choice([replicas, replicas, replicas + 1]),
            "completionMode": random.choice(["NonIndexed", "NonIndexed", "Indexed"]),
            "podReplacementPolicy": random.choice(["TerminatingOrFailed", "TerminatingOrFailed", "Failed"]),
        }
        return {"kind": kind, "activity": "run", "job": job}, {"deletions": int(kind == "Job")}
    activities = {"ReplicaSet": ["deletion", "creation", "eviction", "scaling"], "DaemonSet": ["rollout"]}
    activity = random.choice(activities.get(kind, ["rollout"] * 4 + ["deletion", "eviction", "scaling"]))
    given = {"kind": kind, "activity": activity, "spec": _generate_spec(random, kind, replicas)}
    if activity == "eviction":
        given["budget"] = {"name": "web", "min_available": max(1, replicas - 1)}
    if activity == "scaling":
        given["sizes"] = [replicas - 1, replicas, replicas + 1]
    if random.random() < 0.1 and kind != "DaemonSet":
        given["quota"] = {"name": "limit", "pods": replicas + 1}
    return given, {"deletions": {"deletion": 1, "eviction": 2}.get(activity, 0), "scalings": int(activity == "scaling")}


def _generate_spec(random, kind, replicas):
    if kind == "StatefulSet":
        claims = {"volumeClaimTemplates": [make_claim_template("data")], "persistentVolumeClaimRetentionPolicy": {}}
        claims["persistentVolumeClaimRetentionPolicy"]["whenScaled"] = random.choice(["Retain", "Delete"])
        return {"podManagementPolicy": random.choice(["OrderedReady", "Parallel"])} | random.choice([{}, {}, claims])
    if kind != "Deployment":
        return {}
    limits = random.choice([(1, 0), (1, 0), (0, 1), (1, 1), (replicas, 0), None])
    if limits is None:
        return {"strategy": {"type": "Recreate"}}
    return {
        "strategy": {"type": "RollingUpdate", "rollingUpdate": dict(zip(("maxSurge", "maxUnavailable"), limits, strict=True))}
    }


def _generate_placement(random):
    special = [
        {"pods_per_node": 1},
        {"pods_per_node": 10, "node_labels": [{}], "pod": {"affinity": APART}},
        {"pods_per_node": 10, "pod": {"terminationGracePeriodSeconds": 0}},
        {"pods_per_node": 10, "pod": {"tolerations": [LOST | {"effect": "NoExecute"}]}},
        {"pods_per_node": 10, "pod": {"tolerations": [LOST]}},
    ]
    return random.choice([*special, *[{"pods_per_node": 10}] * 15])


def _generate_invariant(random, kind, replicas):
    most = replicas + random.randint(0, replicas + 1)
    least = replicas - random.randint(0, 1)
    on_one_node = f"{PODS}.all(p, {PODS}.all(q, p.spec.?nodeName == q.spec.?nodeName))"
    expressions = [
        *[f"{PODS}.size() <= {most}"] * 4,
        f"{PODS}.size() >= {least}",
        f"{PODS}.size() != {most}",
        f"{LIVE}.size() <= {most}",
        f"{LIVE}.size() >= {least}",
        f"{READY}.size() >= {least}",
        f"{READY}.size() <= {most}",
        f'{PODS}.filter(p, p.status.phase == "Running").size() <= {most}',
        on_one_node,
    ]
    tables = [{"always": expression} for expression in expressions] + [{"eventually": f"{PODS}.size() <= {replicas}"}]
    if kind in ("Deployment", "StatefulSet"):
        own = [f"readyPods.size() >= {least}", f"object.status.availableReplicas >= {least}", f"pods.size() <= {most}"]
        tables += [{"resources": [f"{kind.lower()}s"], "always": expression} for expression in own]
    return random.choice(tables)


class Found(NamedTuple):
    """What a search has found. `summary` must not depend on the `reductions`."""

    summary: dict
    states: int
    reductions: frozenset
    settings: dict


def search(settings, *, is_reduced, states_max=None):
    """Visit all states, even after a violation. Raises LimitReached."""

    def stop(exploration):
        if states_max and exploration.statistics.distinct > states_max:
            raise LimitReached("too large")

    built = model(**settings | {"given": settings["given"] | {"is_reduced": is_reduced}})
    properties = (*built.always, *built.observable)
    exploration = WholeExploration(replace(built, always=(), observable=properties), Limits(), stop)
    converges = True
    try:
        exploration.run()
    except NotReached:
        converges = False
    own = built.system.settings
    states = exploration.found.states
    extents = {}
    for each in properties:
        if each.id in exploration.witnessed:
            harmed = np.flatnonzero(~exploration.found.evaluate(each.id, each.holds)).tolist()
            extent = measure_extent(each.id, own, map(states.__getitem__, harmed))
            extents[each.id] = extent and (extent.reached, extent.allowed)
    objects = {state.items for state in states}
    summary = {"converges": converges, "reached": extents, "active pods": {_count(items, is_active) for items in objects}}
    summary["ready pods"] = {_count(items, lambda pod: is_active(pod) and is_ready(pod)) for items in objects}
    if own.fidelity.keeps_ended_pods:
        summary["most pods"] = {*range(max(len(select_collection(items, "pods")) for items in objects) + 1)}
    return Found(summary, len(states), own.reductions, settings)


def _count(items, is_counted):
    """Return the size of each owner, and how many pods of each version it has."""
    sizes = [(item.uid, item.value["spec"].get("replicas")) for item in items if item.collection.endswith(("sets", "jobs"))]
    pods = Counter((pod.owner, fields.image(pod.value)) for pod in select_collection(items, "pods") if is_counted(pod.value))
    return frozenset(sizes), frozenset(pods.items())


def choose_case(seed):
    """Return a case of a seed that is cheap enough, with its reduced search."""
    settings = Case(seed, 3, 1).make_settings()
    is_long = settings["given"]["activity"] in ("rollout", "run")
    weight = 2 * (settings["fault"] == "node") + is_long + ("invariants" in settings)
    case = Case(seed, *Random(-seed).choice(SIZES[weight]))
    while True:
        smaller = case.shrink()
        try:
            return case, search(case.make_settings(), is_reduced=True, states_max=smaller and REDUCED_STATES_MAX)
        except LimitReached:
            case = smaller


def list_differences(reduced, whole):
    """Return the parts of the summaries that differ.

    A reduced search may start with all pods on one node, whereas the whole one spreads them. So it may gain a number of pods, but
    only one that the whole model reaches from that start.
    """
    search_from_one_node = cache(partial(_search_from_one_node, whole.settings))

    def agrees(name, ours, theirs):
        if not isinstance(ours, set):
            return ours == theirs
        has_all = theirs <= ours or MAY_LOSE[name] in reduced.reductions
        return has_all and (ours <= theirs or ours - theirs <= search_from_one_node().summary[name])

    return [name for name, value in whole.summary.items() if not agrees(name, reduced.summary[name], value)]


def _search_from_one_node(settings):
    count_neighbours = steps._count_neighbours
    with patch.object(steps, "_count_neighbours", lambda items, sync: -count_neighbours(items, sync)):
        return search(settings, is_reduced=False)


def main(first, count):
    """Print a line for each seed, and return whether all searches agree."""
    applied = Counter()
    different = []
    for seed in range(first, first + count):
        started = time.process_time()
        with Sharing().activate():
            case, reduced = choose_case(seed)
            settings = case.make_settings()
            whole = search(settings, is_reduced=False)
        applied.update(reduced.reductions)
        differences = list_differences(reduced, whole)
        given = settings["given"]
        title = (
            f"{given['activity']} of {given['kind']}, {case.replicas} replicas, {case.delays} delays, {settings['fault'][:11]}"
        )
        counts = f"{reduced.states} of {whole.states} states, {time.process_time() - started:.1f} s"
        print(f"{seed}: {'DIFFERENT' if differences else 'equal'}: {title}: {counts}, {[*whole.summary['reached']]}", flush=True)
        for name in differences:
            ours, theirs = reduced.summary[name], whole.summary[name]
            print(
                f"  {name}:",
                f"lost {theirs - ours}, gained {ours - theirs}" if isinstance(ours, set) else f"{ours}, not {theirs}",
            )
        if differences:
            different.append(seed)
            print(f"  {settings}")
    print(f"{count - len(different)} of {count} are equal; the reductions applied so often: {dict(sorted(applied.items()))}")
    return not different


if __name__ == "__main__":
    parser = argparse.ArgumentParser(description=__doc__, formatter_class=argparse.RawDescriptionHelpFormatter)
    parser.add_argument("first_seed", type=int, metavar="FIRST_SEED")
    parser.add_argument("count", type=int, metavar="COUNT")
    arguments = parser.parse_args()
    sys.exit(not main(arguments.first_seed, arguments.count))
