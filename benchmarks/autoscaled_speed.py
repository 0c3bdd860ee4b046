"""The processor time and the memory of `verify` for autoscaled and large workloads.

Each time is also given as a multiple of that of the README's first example. Arguments select the cases whose names contain them.
"""

import argparse
from pathlib import Path

import yaml

from benchmarks.invariants_speed import Case, measure, print_usage
from tests.conformance.manifests import builders as b

SERVICE = b.namespaced("Service", "web", selector={"app": "web"}, ports=[{"port": 80}])
HOSTS = 'objects("nodes").filter(n, readyPods.exists(p, p.spec.nodeName == n.metadata.name))'
ZONES = f'{HOSTS}.map(n, n.metadata.labels["{b.ZONE}"]).distinct().size()'
RULE = '[invariants.rule]\nresources = "deployments"\nalways = """{}"""\n'
FIRST: Case = "", [*yaml.safe_load_all((Path(__file__).parents[1] / "conformance/cli/examples/billing.yaml").read_text())], []


def make_scaled_rollout(least: int, most: int) -> Case:
    """Return a rule about ready pods in a rollout during which an autoscaler acts."""
    objects = [b.workload("web", least), SERVICE, b.autoscaler("web", least, most)]
    return RULE.format("readyPods.size() >= 1"), objects, ["rollout+scale"]


def make_counter(replicas: int) -> Case:
    """Return a rule about a status in a rollout."""
    return RULE.format(f"object.status.availableReplicas >= {replicas * 3 // 4}"), [b.workload("web", replicas)], ["rollout"]


def make_chart(most: int) -> Case:
    """Return the usual objects of a chart, with the default events and no rule."""
    return "", [b.workload("web", 2), SERVICE, b.budget("web", maxUnavailable="25%"), b.autoscaler("web", 2, most)], []


def make_linked(most: int) -> Case:
    """Return two autoscaled workloads that prefer to avoid each other."""
    objects = []
    for name in "ab":
        objects += [
            b.workload(name, 2, pod=b.prefer("ab")),
            b.budget(name, maxUnavailable="25%"),
            b.autoscaler(name, 2, most),
        ]
    return "", objects, []


def make_written(most: int) -> Case:
    """Return the objects of a chart that writes fewer replicas than its autoscaler allows."""
    return "", [b.workload("web", 1), SERVICE, b.budget("web", maxUnavailable="25%"), b.autoscaler("web", 5, most)], []


def make_share(most: int) -> Case:
    """Return a rule that has to be decided at each size."""
    return RULE.format("readyPods.size() * 2 >= object.spec.replicas"), make_chart(most)[1], []


def make_zones(replicas: int) -> Case:
    """Return a rule about the zones of the ready pods."""
    web = b.workload("web", replicas, pod=b.spread("web", matchLabelKeys=["pod-template-hash"], nodeTaintsPolicy="Honor"))
    return RULE.format(f"{ZONES} >= 2"), [web, b.budget("web", maxUnavailable="25%")], ["rollout", "drain", "zone_loss"]


CASES = {
    "rollout+scale from 2 to 30": make_scaled_rollout(2, 30),
    "availableReplicas of 100": make_counter(100),
    **{f"no rule, from 2 to {most}": make_chart(most) for most in (10, 100)},
    **{f"written replicas, up to {most}": make_written(most) for most in (30, 300)},
    **{f"linked workloads, up to {most}": make_linked(most) for most in (3, 30, 300)},
    **{f"a percentage, up to {most}": make_share(most) for most in (20, 200)},
    **{f"two zones, {replicas} pods": make_zones(replicas) for replicas in (9, 90)},
    **{f"an Indexed Job of {pods}": ("", [b.make_job(pods, completions=pods)], []) for pods in (12, 120)},
}


def main() -> None:
    """Print a line for each case."""
    parser = argparse.ArgumentParser(description=__doc__)
    parser.add_argument("words", nargs="*")
    words = parser.parse_args().words
    chosen = [name for name in CASES if all(word in name for word in words)]
    if not chosen:
        parser.error(f"expected words of one of these cases: {'; '.join(CASES)}")
    first = measure(FIRST)
    for name in chosen:
        print_usage(name, measure(CASES[name]), first, "the first example")


if __name__ == "__main__":
    main()
