"""With `verify --base`, a change of an object that no search reads starts no search."""

import pytest
import yaml

from tests.conformance.cli.test_manifests_command import invoke
from tests.conformance.cli.test_pull_requests import commit, configure, folder  # noqa: F401
from tests.conformance.cli.test_repositories import write
from tests.conformance.manifests import builders as b
from tests.conformance.manifests.reading.test_reading import WEB
from tests.conformance.manifests.unadvised import skip_suggestions  # noqa: F401 (a fixture)
from tests.conformance.systems.kubernetes.inputs.gitops.test_gitops import make

RULE = """
[invariants.enough]
resources = "deployments"
always = 'objects("prometheusrules.monitoring.coreos.com").all(r, readyPods.size() >= r.spec.least)'
"""


def make_alert(least):
    return make("PrometheusRule", "alerts", apiVersion="monitoring.coreos.com/v1", spec={"least": least})


def make_policy(*ports):
    spec = {"podSelector": {}, "ingress": [{"ports": [{"port": port} for port in ports]}]}
    return make("NetworkPolicy", "doors", apiVersion="networking.k8s.io/v1", spec=spec)


def check():
    """Return the exit code, the workloads that were searched, and the warnings."""
    code, [result, *_] = invoke("verify --base HEAD")
    return code, result["workloads"], [warning["what"] for warning in result["warnings"]]


def test_an_alert_starts_no_search_even_beside_a_changed_workload():
    other = WEB.replace("web", "other")
    commit({"web.yaml": WEB, "other.yaml": other, "alert.yaml": make_alert(0)})
    write({"alert.yaml": make_alert(1)})
    assert check() == (0, [], [])
    write({"other.yaml": other.replace("image: ", "image: new-")})
    assert check() == (0, ["Deployment other"], [])


def test_a_policy_is_reviewed_without_a_search():
    commit({"web.yaml": WEB, "policy.yaml": make_policy(80, 81)})
    write({"policy.yaml": make_policy(80)})
    assert check() == (0, [], ["Deployment web: the change denies ingress that was allowed, on port 81 (NetworkPolicy doors)"])


def test_an_object_that_an_invariant_reads_starts_its_search():
    configuration = configure()["kubeproof.toml"] + RULE
    commit({"web.yaml": WEB, "alert.yaml": make_alert(0), "policy.yaml": make_policy(80), "kubeproof.toml": configuration})
    write({"policy.yaml": make_policy(80, 81)})
    assert check() == (0, [], [])
    write({"alert.yaml": make_alert(2)})
    assert check()[0] == 1


@pytest.mark.parametrize(("data", "code"), [({"port": "81"}, 0), ({"other": "80"}, 1)])
def test_a_setting_starts_a_search_only_if_pods_then_lack_something(data, code):
    reader = WEB + "        env: [{name: PORT, valueFrom: {configMapKeyRef: {name: settings, key: port}}}]\n"
    commit({"web.yaml": reader, "settings.yaml": make("ConfigMap", "settings", data={"port": "80"})})
    write({"settings.yaml": make("ConfigMap", "settings", data=data)})
    assert check()[:2] == (code, ["Deployment web"] if code else [])


def test_an_owner_with_an_unread_change_still_links_its_budget_and_its_service():
    def make_version(history, unavailable, image):
        rollout = b.workload("shop", 2, "Rollout", strategy={"canary": {}}) | {"apiVersion": "argoproj.io/v1alpha1"}
        rollout["spec"]["analysis"] = {"successfulRunHistoryLimit": history}
        budget = b.namespaced("PodDisruptionBudget", "floor", selector=b.selector("shop"), maxUnavailable=unavailable)
        service = b.namespaced("Service", "front", selector={"app": "shop"}, ports=[{"port": 80}])
        other = WEB.replace("web", "other").replace("image: ", f"image: {image}")
        return {"shop.yaml": yaml.safe_dump_all([rollout, budget, service]), "other.yaml": other}

    commit({"web.yaml": WEB, **make_version(1, 1, "old-"), **configure(events='"upgrade"')})
    write(make_version(2, 2, "new-"))
    code, results = invoke("verify --base HEAD")
    assert (code, [each["object"] for each in results[0]["violations"]]) == (1, ["Service front"])
