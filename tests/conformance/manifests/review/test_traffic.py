"""Hazards for the traffic of a Service are notes, and violations if they are forbidden."""

import pytest
import yaml

from kubeproof.conformance.manifests.checking import check_applications
from kubeproof.conformance.manifests.model.cluster.inventory import Inventory
from kubeproof.conformance.manifests.planning.exploration import explore
from kubeproof.conformance.manifests.review.traffic import find_hazards
from kubeproof.conformance.manifests.settings import Settings
from kubeproof.conformance.run.limits import Limits
from kubeproof.conformance.run.results.result import InvalidInput
from tests.conformance.manifests import builders as b
from tests.conformance.manifests.explanations.shops import explored
from tests.conformance.manifests.mechanisms import cron_job, explain, read, service, violated
from tests.conformance.manifests.model.test_events import outcome

PROBE = {"readinessProbe": {"tcpSocket": {"port": 443}}}
PRE_STOP = {"lifecycle": {"preStop": {"sleep": {"seconds": 5}}}}
SERVING = {"ports": [{"containerPort": 443}]}
BOTH = {"no_readiness_probe", "no_pre_stop"}


def web(*containers):
    named = [{"name": f"c{number}", "image": "example"} | each for number, each in enumerate(containers)]
    return b.workload("web", 1, pod={"containers": named})


OBJECTS = [*b.nodes(1), web({}), service("web"), cron_job("web")]


@pytest.mark.parametrize(
    ("objects", "expected"),
    [
        ([web({}), service("web")], BOTH),
        ([web({}), service("other")], set()),
        ([web(PROBE), service("web")], {"no_pre_stop"}),
        ([web(PROBE | PRE_STOP), service("web")], set()),
        ([web(SERVING, PROBE | PRE_STOP), service("web")], BOTH),
        ([web({}), service("web", clusterIP="None")], {"no_readiness_probe"}),
        ([web(PROBE | PRE_STOP), service("web"), cron_job("web")], {"job_behind_service"}),
    ],
)
def test_hazards_are_about_the_containers_that_serve(objects, expected):
    assert {name for name, _ in find_hazards(Inventory(read(objects)))} == expected


def test_a_hazard_is_a_note_unless_it_is_forbidden():
    exploration = explore(read(OBJECTS), ["install"])
    assert not violated(exploration.outcomes[0])
    assert [each.text.partition("(--forbid ")[2] for each in exploration.notes] == [
        "no_readiness_probe makes that a violation)",
        "no_pre_stop makes that a violation)",
        "job_behind_service makes that a violation)",
    ]
    assert violated(outcome(read(OBJECTS, forbidden=("no_pre_stop",)), "install")) == {"no_pre_stop"}


@pytest.mark.parametrize(
    ("hazard", "fix"),
    [
        ("no_readiness_probe", "a readiness probe on its port 443"),
        ("no_pre_stop", "sleeps for 5 s"),
        ("job_behind_service", "web-job"),
    ],
)
def test_each_hazard_has_a_fix(hazard, fix):
    assert fix in explain(OBJECTS, "install", hazard, forbidden=(hazard,))[1][0]


@pytest.mark.parametrize(("hazard", "handler"), [("no_readiness_probe", PROBE), ("no_pre_stop", PRE_STOP)])
def test_the_patch_of_a_container_has_only_its_name_and_the_handler(tmp_path, hazard, handler):
    [result] = explored(tmp_path, [web({}, SERVING), service("web")], "--event", "install", "--forbid", hazard)
    patch = result["suggestions"][0]["patch"]
    assert "--type strategic" in patch
    assert yaml.safe_load(patch)["spec"] == {"template": {"spec": {"containers": [{"name": "c1", **handler}]}}}


def test_an_unknown_hazard_is_invalid():
    with pytest.raises(InvalidInput, match="no_pre_stop"):
        check_applications(Settings(files=["shop.yaml"], forbid=["no_prestop"]), Limits())
