"""An invariant sees all applications of a cluster and the deployed version, and is named if it has seen nothing."""

from pathlib import Path

import pytest
from click.testing import CliRunner

from kubeproof.conformance.cli.main import cli
from tests.blocks import read_block
from tests.conformance.cli.test_invariants import dump
from tests.conformance.cli.test_manifests_command import invoke
from tests.conformance.cli.test_pull_requests import commit, configure, folder  # noqa: F401 (a fixture)
from tests.conformance.cli.test_repositories import write
from tests.conformance.manifests import builders as b
from tests.conformance.manifests.unadvised import skip_suggestions  # noqa: F401 (a fixture)
from tests.conformance.systems.kubernetes.inputs.gitops.test_gitops import make, make_application

AGENT = read_block("docs/invariants.md", "[invariants.has_agent]")
GROWING = read_block("docs/invariants.md", "[invariants.never_shrinks]")
FEW = "[invariants]\nfew = 'objects(\"deployments\").map(d, d.spec.replicas).sum() <= 4'\n"
CAPACITY = "[invariants.capacity]\nresources = 'deployments'\nalways = 'readyPods.size() >= oldObject.spec.replicas'\n"


def set_rules(rules, events='"rollout"'):
    return {"kubeproof.toml": f"{configure(events=events)['kubeproof.toml']}\n{rules}"}


def deploy(**applications):
    owners = {"argo/all.yaml": "".join(map(make_application, applications))}
    return owners | {f"{name}/all.yaml": text for name, text in applications.items()}


def judge(name, line="verify --base HEAD"):
    """Return the exit code, the verdicts of an invariant, and all results."""
    code, results = invoke(line)
    return code, {each["properties"][name] for each in results if name in each.get("properties", {})}, results


def make_agent(surge, image="agent:1"):
    value = b.workload("agent", None, "DaemonSet", updateStrategy=b.rolling(surge, 1 - surge))
    value["spec"]["template"]["spec"]["containers"][0]["image"] = image
    return dump(value)


def make_claim(name, size):
    spec = {"accessModes": ["ReadWriteOnce"], "resources": {"requests": {"storage": size}}}
    return make("PersistentVolumeClaim", name, spec=spec)


def test_a_rollout_of_one_application_breaks_the_rule_of_another():
    commit(set_rules(AGENT) | deploy(web=dump(b.workload("web", 1)), agent=make_agent(1), other=make("ConfigMap", "other")))
    write({"agent/all.yaml": make_agent(1, "agent:2")})
    assert judge("has_agent")[:2] == (0, {"holds"})
    write({"agent/all.yaml": make_agent(0, "agent:2")})
    code, verdicts, results = judge("has_agent", "verify --base HEAD --out runs")
    assert (code, verdicts) == (1, {"violated"})
    [result] = [each for each in results if each["verdict"] == "violated"]
    assert (result["subject"], [*result["properties"]]) == ("argo [has_agent]", ["has_agent"])
    assert invoke(f"replay {result['counterexample']}")[0] == 0


def test_a_rule_is_not_searched_for_a_change_that_it_does_not_read():
    commit(set_rules(AGENT) | deploy(web=dump(b.workload("web", 1)), agent=make_agent(0), other=make("ConfigMap", "other")))
    write({"other/all.yaml": make("ConfigMap", "other", data={"a": "b"})})
    code, verdicts, results = judge("has_agent")
    assert (code, verdicts) == (0, set())
    assert "nothing to evaluate for the invariant has_agent" in results[-1]["message"]


@pytest.mark.parametrize(("before", "after", "code"), [(1, 2, 0), (2, 3, 1), (4, 3, 0), (3, 4, 1)])
def test_a_sum_is_over_the_cluster_and_only_a_worse_one_fails(before, after, code):
    commit(set_rules(FEW, '"install"') | deploy(web=dump(b.workload("web", 2)), api=dump(b.workload("api", before))))
    write({"api/all.yaml": dump(b.workload("api", after))})
    assert invoke("verify --base HEAD")[0] == code
    assert invoke("verify")[0] == int(after > 2)


def test_an_invented_image_of_the_base_excuses_only_another_invented_one():
    rule = "[invariants.one]\nresources = 'deployments'\n"
    rule += "always = 'readyPods.map(p, p.spec.containers[0].image).distinct().size() <= 1'\n"
    commit(set_rules(rule, '"rollout", "next_rollout"') | {"web.yaml": dump(b.workload("web", 1))})
    write({"web.yaml": dump(b.workload("web", 1)).replace("image: example", "image: example:2")})
    assert [result["verdict"] for result in invoke("verify --base HEAD")[1]] == ["violated", "holds", "holds"]


@pytest.mark.parametrize("line", ["verify", "verify --base HEAD"])
@pytest.mark.parametrize(("entries", "expected"), [(["web", "db"], set()), (["."], {"violated"}), (["web"], {"holds"})])
def test_a_rule_that_cannot_see_another_entry_is_named_and_does_not_hold(line, entries, expected):
    rule = "[invariants.alone]\nresources = 'deployments'\nobjectSelector.matchLabels.app = 'web'\n"
    rule += """always = 'objects("deployments").all(d, d.metadata.name != "db" || d.spec.replicas >= object.spec.replicas)'"""
    listed = ", ".join(f'{{ files = "{name}", events = ["install"] }}' for name in entries)

    def make_web(replicas):
        value = b.workload("web", replicas)
        value["metadata"]["labels"] = {"app": "web"}
        return {"web/all.yaml": dump(value)}

    commit({"kubeproof.toml": f"manifests = [{listed}]\n{rule}", "db/all.yaml": dump(b.workload("db", 1))} | make_web(1))
    write(make_web(2))
    _, verdicts, results = judge("alone", line)
    assert verdicts == expected
    assert ("the invariant alone: it does not see db" in str(results[0]["not_modelled"])) == (not expected)


@pytest.mark.parametrize(("kind", "verdicts"), [("statefulsets", set()), ("deployments", {"holds"})], ids=["alone", "joint"])
def test_the_applications_of_a_deployer_name_another_entry_too(kind, verdicts):
    rule = f"[invariants.few]\nresources = 'deployments'\nalways = 'objects(\"{kind}\").all(s, s.spec.replicas < 2)'\n"
    listed = ", ".join(f'{{ files = "{name}", events = ["install"] }}' for name in ("argo", "db"))
    files = deploy(web=dump(b.workload("web", 1)), api=dump(b.workload("api", 1)))
    commit({"kubeproof.toml": f"manifests = [{listed}]\n{rule}", "db/all.yaml": dump(b.workload("db", 2, "StatefulSet"))} | files)
    _, found, results = judge("few", "verify")
    assert found == verdicts
    assert "the invariant few: it does not see db" in str([each.get("not_modelled") for each in results])


@pytest.mark.parametrize("clause", ["", ' && objects("pods").size() == 2'], ids=["static", "searched"])
@pytest.mark.parametrize(("first", "verdict"), [("a", "holds"), ("b", "violated")])
def test_workloads_are_listed_by_name_and_not_as_the_files_have_them(first, verdict, clause):
    rule = f"""[invariants]\nfirst = 'objects("deployments")[0].metadata.name == "{first}"{clause}'\n"""
    write(set_rules(rule) | {"all.yaml": dump(b.workload("b", 1), b.workload("a", 1))})
    assert judge("first", "manifests all.yaml --event install --no-suggestions")[1] == {verdict}


def test_a_rule_about_an_application_that_cannot_be_rendered_does_not_hold():
    rule = "[invariants.few]\nresources = 'deployments'\n"
    rule += """always = 'objects("statefulsets").all(s, s.spec.replicas >= object.spec.replicas)'"""
    owners = make_application("web") + make_application("db", repoURL="https://charts.test", chart="db", targetRevision="1.0.0")
    commit(set_rules(rule, '"install"') | {"argo/all.yaml": owners, "web/all.yaml": dump(b.workload("web", 1))})
    write({"web/all.yaml": dump(b.workload("web", 2))})
    code, verdicts, results = judge("few")
    assert (code, verdicts) == (0, set())
    assert results[0]["not_judged"]["few"].endswith("(argo), which cannot be rendered")


def test_two_clusters_are_not_added_up():
    remote = make_application("api").replace('"namespace": "shop"', '"namespace": "shop", "name": "remote"')
    files = deploy(web=dump(b.workload("web", 3)), api=dump(b.workload("api", 3)))
    write(set_rules(FEW, '"install"') | files | {"argo/all.yaml": make_application("web") + remote})
    assert judge("few", "verify")[:2] == (0, {"holds"})


def test_applications_choose_the_object_but_not_what_it_is_compared_with():
    rule = "[invariants.configured]\nresources = 'deployments'\napplications = 'web'\n"
    rule += "always = 'objects(\"configmaps\").exists(c, c.metadata.name == object.metadata.name)'\n"
    other = make("ConfigMap", "web") + "---\n" + dump(b.workload("api", 1))
    commit(set_rules(rule, '"install"') | deploy(web=dump(b.workload("web", 1)), api=other))
    assert judge("configured", "verify")[:2] == (0, {"holds"})
    write({"argo/all.yaml": make_application("web") + make_application("new"), "new/all.yaml": make("ConfigMap", "new")})
    assert judge("configured")[:2] == (1, {"violated"})


@pytest.mark.parametrize(("size", "verdicts"), [("20Gi", {"holds"}), ("5Gi", {"violated"}), ("10Gi", set())])
def test_a_volume_never_shrinks(size, verdicts):
    def make_database(size):
        template = {"metadata": {"name": "data"}, "spec": {"resources": {"requests": {"storage": "1Gi"}}}}
        template["spec"]["accessModes"] = ["ReadWriteOnce"]
        return dump(b.workload("db", 1, "StatefulSet", volumeClaimTemplates=[template])) + make_claim("files", size)

    commit(set_rules(GROWING, '"install"') | {"all.yaml": make_database("10Gi")})
    write({"all.yaml": make_database(size) + make_claim("added", "1Gi")})
    if size == "5Gi":  # The API server rejects that as well, which would end the check.
        write(set_rules('accept = [{ property = "objects_accepted", object = "pvc/files", reason = "by hand" }]\n' + GROWING))
    assert judge("never_shrinks")[1] == verdicts


def test_the_old_object_of_a_new_one_is_null_and_a_run_has_the_deployed_one():
    rule = "[invariants.grows]\nresources = 'deployments'\nalways = 'object.spec.replicas >= oldObject.spec.replicas'\n"
    commit(set_rules(rule, '"install"') | {"web.yaml": dump(b.workload("web", 3))})
    write({"web.yaml": dump(b.workload("web", 2), b.workload("api", 1))})
    [result, _] = invoke("verify --base HEAD --out runs")[1]
    assert [each["object"] for each in result["violations"]] == ["Deployment web", "Deployment api"]
    assert [invoke(f"replay {run}")[0] for run in Path("runs").glob("*.ndjson")] == [0, 0]


def test_the_deployed_version_may_be_in_another_application():
    rule = "[invariants.kept]\nresources = 'configmaps'\nalways = 'oldObject == null || object.data == oldObject.data'\n"
    commit(
        set_rules(rule) | deploy(one=make("ConfigMap", "a", data={"a": "1"}) + make("ConfigMap", "b"), two=make("Secret", "c"))
    )
    write(deploy(one=make("ConfigMap", "b"), two=make("Secret", "c") + make("ConfigMap", "a", data={"a": "2"})))
    assert judge("kept")[:2] == (1, {"violated"})


@pytest.mark.parametrize(("replicas", "verdict"), [(3, "holds"), (1, "violated")])
def test_the_states_of_a_rollout_are_compared_with_the_deployed_version(replicas, verdict):
    commit(set_rules(CAPACITY, '"rollout", "drain"') | {"web.yaml": dump(b.workload("web", 2))})
    write({"web.yaml": dump(b.workload("web", replicas))})
    [rollout, drain, _] = invoke("verify --base HEAD --out runs")[1]
    assert (rollout["properties"]["capacity"], "capacity" in drain["properties"]) == (verdict, False)
    assert [invoke(f"replay {run}")[0] for run in Path("runs").glob("*capacity*")] == [0] * (verdict == "violated")


@pytest.mark.parametrize(
    ("rule", "reason"),
    [
        (CAPACITY, "the invariant capacity: it reads oldObject, so it needs the deployed version"),
        ("[invariants]\ncapacity = 'objects(\"ingresses\").all(i, has(i.spec.tls))'", "capacity: it applies to no object"),
    ],
    ids=["no base", "no object"],
)
@pytest.mark.parametrize("command", ["verify", "manifests web.yaml --event rollout"])
def test_a_rule_that_was_evaluated_on_nothing_is_named_and_does_not_hold(rule, reason, command):
    write(set_rules(rule) | {"web.yaml": dump(b.workload("web", 1))})
    code, verdicts, [result] = judge("capacity", command)
    assert (code, verdicts) == (0, set())
    assert reason in result["not_modelled"][0]
    assert invoke(f"{command} --require capacity")[0] == 2


@pytest.mark.parametrize(
    ("rule", "problem"),
    [
        ("always = 'oldObject != null'", "that has `resources`"),
        ("resources = 'deployments'\nalways = 'oldObject.status.replicas > 0'", "has no status"),
        ("resources = 'deployments'\nalways = 'oldObject.spec.replica > 0'", "undefined field 'replica'"),
    ],
)
def test_a_wrong_use_of_the_old_object_is_invalid(rule, problem):
    write(set_rules(f"[invariants.rule]\n{rule}\n") | {"web.yaml": dump(b.workload("web", 1))})
    done = CliRunner().invoke(cli, ["manifests", "web.yaml", "--json"], standalone_mode=False)
    assert done.return_value == 3
    assert problem in done.stdout
