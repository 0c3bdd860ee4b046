"""A policy that selects the pods of controllers is no difference, and hides no field that a controller adds."""

import pytest

from kubeproof.conformance.conform.cluster.admission import list_planned_pods
from kubeproof.conformance.conform.cluster.learning import learn_environment
from kubeproof.conformance.conform.cluster.plans import load_cases
from kubeproof.conformance.conform.cluster.player import Pace, play
from kubeproof.conformance.conform.cluster.trace.completion import complete
from kubeproof.conformance.conform.explanations import OTHER_WRITES
from kubeproof.impl.client.requests import DAEMON_SETS, JOBS, REPLICA_SETS, STATEFUL_SETS, create
from kubeproof.impl.release import DEFAULT_RELEASE
from tests.conformance.conform.cluster.checker.recording import Recording, start_cluster
from tests.conformance.conform.cluster.checker.test_whole_cluster import LABELS, create_workload, make_pod, select
from tests.conformance.conform.cluster.served import open_testbed
from tests.conformance.conform.cluster.test_environment import WHOLE, edit

ALIASES = [{"ip": "192.0.2.9", "hostnames": ["mesh"]}]
ONCE = make_pod() | {"spec": make_pod()["spec"] | {"restartPolicy": "Never"}}
INDEXED = {"completionMode": "Indexed", "completions": 2, "parallelism": 2, "template": ONCE}
DAEMONS = {"selector": {"matchLabels": LABELS}, "template": make_pod()}


@pytest.mark.parametrize(
    ("kind", "creation"),
    [
        ("replicasets", create_workload(REPLICA_SETS, 2)),
        ("statefulsets", create_workload(STATEFUL_SETS, 2)),
        ("daemonsets", create(DAEMON_SETS.path("default"), {"metadata": {"name": "web"}, "spec": DAEMONS})),
        ("jobs", create(JOBS.path("default"), {"metadata": {"name": "web"}, "spec": INDEXED})),
    ],
)
def test_a_dry_run_has_all_by_which_a_policy_can_select_the_pod_of_a_controller(kind, creation):
    def outline(pod):
        metadata = [pod["metadata"].get(field) for field in ("generateName", "labels", "annotations", "ownerReferences")]
        return [*metadata, *(pod["spec"].get(field) for field in ("hostname", "affinity"))]

    lines = Recording(start_cluster()).step(creation).lines
    created = [args["object"] for _, args in lines if (args.get("type"), args.get("stream")) == ("ADDED", "a/pods")]
    owner = complete(kind, select(lines, kind)[-1])
    planned = [*list_planned_pods(kind, owner, select(lines, "nodes")[:2], DEFAULT_RELEASE)]
    assert len(planned) == 2
    assert [*map(outline, planned)] == [*map(outline, created)]
    assert {pod["metadata"].get("name") for pod in planned}.isdisjoint(pod["metadata"]["name"] for pod in created)


@pytest.mark.parametrize("codes", [[], ["pods spec.subdomain"]], ids=["right", "wrong"])
def test_a_controller_is_blamed_for_what_it_adds_and_not_for_what_admission_adds_to_only_its_pods(codes):
    def admit(pod):
        if pod["metadata"].get("ownerReferences"):
            pod["spec"]["hostAliases"] = ALIASES
            pod["spec"]["containers"].insert(0, {"name": "proxy", "image": "proxy:1"})

    def add_subdomain(pod):
        if codes and pod["metadata"].get("ownerReferences"):
            pod["spec"]["subdomain"] = "other"

    def mutate(request):
        sent = request if "dryRun" in request.query else edit("POST", "/pods", add_subdomain)(request)
        return edit("POST", "/pods", admit)(sent)

    with open_testbed(mutate) as bed:
        played = play(bed._replace(environment=learn_environment(bed)), WHOLE, *load_cases(["scaling.yaml"]), Pace(0.3))
    assert played.is_complete
    assert [finding.code for finding in played.differences.values()] == codes
    assert codes or "field spec.containers.image of new pods" in played.account.outside[OTHER_WRITES]
    assert "hostAliases" in str([args.get("object") for _, args in played.lines])
