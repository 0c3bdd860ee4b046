"""`kubeproof verify --base` fails on what a pull request causes, once, and at its line."""

import json
import subprocess
from pathlib import Path

import pytest
import yaml
from click.testing import CliRunner

import kubeproof
from kubeproof.conformance.cli.main import cli
from kubeproof.conformance.manifests.pull_requests.affected import find_unaffected
from kubeproof.conformance.run.limits import Limits
from kubeproof.conformance.systems.kubernetes.inputs.parsing.files import read_manifests
from kubeproof.conformance.systems.kubernetes.inputs.repository.applications import find_deployed_values
from tests.conformance.cli.test_manifests_command import invoke
from tests.conformance.cli.test_repositories import CHART, SINGLE, annotated_places, needs_helm, write
from tests.conformance.manifests import builders as b
from tests.conformance.manifests.reading.test_reading import APART, BOTH, BUDGET, WEB
from tests.conformance.systems.kubernetes.inputs.gitops.test_gitops import (
    URL,
    make,
    make_application,
    make_kustomization,
)

ALONE = WEB.replace("replicas: 2", "replicas: 1")


@pytest.fixture(autouse=True)
def folder(tmp_path, monkeypatch):
    monkeypatch.chdir(tmp_path)
    monkeypatch.setenv("HELM_CACHE_HOME", str(tmp_path / ".cache"))
    monkeypatch.setattr("kubeproof.conformance.commands.execution.available_processors", lambda: 1)


def git(*arguments):
    options = ["-c", "user.name=Test", "-c", "user.email=test@example.invalid", "-c", "commit.gpgsign=false"]
    return subprocess.run(["git", *options, *arguments], check=True, capture_output=True, text=True).stdout


def configure(entry='files = "."', events='"drain"'):
    return {"kubeproof.toml": f"manifests = [{{ {entry}, nodes = 2, events = [{events}] }}]"}


def commit(files):
    write(configure() | files)
    git("init")
    git("add", ".")
    git("commit", "-m", "Deploy")


def verify(options="--base HEAD"):
    """Return the verdict of each application that has one."""
    code, results = invoke(f"verify {options}")
    assert (code == 0) == all(result["verdict"] == "holds" for result in results)
    return {result["subject"]: result["verdict"] for result in results if result["subject"] != "--base"}


def test_only_new_violations_fail_and_the_checkout_stays_as_it_is():
    commit({"old/web.yaml": SINGLE, "same/web.yaml": SINGLE, "new/web.yaml": BOTH, ".gitattributes": "* export-ignore"})
    write({"new/web.yaml": SINGLE, "added/web.yaml": BOTH})
    write({"old/web.yaml": SINGLE.replace("image: ", "image: other-"), "same/web.yaml": "# a comment\n" + SINGLE})
    before = {path: path.read_bytes() for path in Path().rglob("*") if path.is_file()}
    assert verify() == {"old": "holds", "new": "violated", "added": "holds"}
    assert {path: path.read_bytes() for path in Path().rglob("*") if path.is_file()} == before


def test_an_unchanged_repository_meets_its_requirements():
    commit({"web.yaml": SINGLE})
    assert verify("--base HEAD --require drain_ends") == {}
    assert invoke("verify --base HEAD --require drain_end")[0] == 2


def test_independent_workloads_are_skipped_and_those_with_a_common_budget_are_not():
    twin = ALONE.replace("name: web", "name: twin", 1)
    commit({"web.yaml": SINGLE, "twin.yaml": twin, "old.yaml": SINGLE.replace("web", "old")})
    write({"twin.yaml": twin.replace("image: ", "image: other-")})
    code, [result, _] = invoke("verify --base HEAD")
    assert (code, result["accepted_violations"]) == (0, [])
    write({"twin.yaml": twin.replace("app: web", "app: twin").replace("name: twin", "name: apart")})
    [violation] = invoke("verify --base HEAD")[1][0]["violations"]
    assert violation["places"][0]["what"] == "Deployment web"


@pytest.mark.parametrize(
    ("pod", "is_linked"),
    [
        ("", False),
        ("        ports: [{containerPort: 80, hostPort: 80}]\n", True),
        ("      volumes: [{name: a, persistentVolumeClaim: {claimName: a}}]\n", True),
        (APART % "kubernetes.io/hostname", True),
        ("---\n{apiVersion: v1, kind: ResourceQuota, metadata: {name: all}}\n", True),
    ],
    ids=["nothing", "port", "claim", "affinity", "quota"],
)
def test_what_links_an_unchanged_workload_to_a_change(pod, is_linked):
    write({"old.yaml": WEB + pod, "new.yaml": ALONE + pod, "other.yaml": WEB.replace("web", "other") + pod})
    old, new = ([*read_manifests([name, "other.yaml"], Limits())] for name in ("old.yaml", "new.yaml"))
    assert [ref.name for ref in find_unaffected(old, new, None)] == ([] if is_linked else ["other"])


def test_a_changed_setting_links_its_readers():
    reader = WEB + "        envFrom: [{configMapRef: {name: settings}}]\n"
    server = WEB.replace("web", "database") + make("Service", "database", spec={"selector": {"app": "database"}})
    write({"old.yaml": make("ConfigMap", "settings"), "new.yaml": make("ConfigMap", "settings", data={"a": "database:5432"})})
    write({"same.yaml": f"{reader}---\n{server}"})
    old, new = ([*read_manifests([name, "same.yaml"], Limits())] for name in ("old.yaml", "new.yaml"))
    assert {ref.name for ref in find_unaffected(old, new, None)} == {"database"}


def test_a_route_is_omitted_together_with_its_service():
    route = make("Ingress", "door", apiVersion="networking.k8s.io/v1", spec={"defaultBackend": {"service": {"name": "front"}}})
    commit({"web.yaml": WEB + make("Service", "front", spec={"selector": {"app": "web"}, "ports": [{"port": 80}]}) + route})
    write({"added.yaml": WEB.replace("web", "added")})
    assert verify() == {".": "holds"}


def test_an_unchanged_user_shows_that_a_class_exists():
    user = WEB + "      runtimeClassName: sandbox\n"
    commit({"web.yaml": user})
    write({"added.yaml": user.replace("web", "added")})
    assert verify() == {".": "holds"}


@pytest.mark.parametrize("others", [{}, {"b/api.yaml": make_application("api", path="web")}], ids=["alone", "among others"])
def test_a_broken_root_is_the_only_failure(others):
    unused = {"unused/kustomization.yaml": "resources: [absent.yaml]"}
    commit({"a/web.yaml": make_application("web"), "web/web.yaml": BOTH} | unused | others)
    write({"a/web.yaml": make_application("web").replace('"web"}', "*web*}")})
    assert [verdict for verdict in verify().values() if verdict != "holds"] == ["invalid"]


def test_a_moved_application_is_not_new():
    commit({"a/web.yaml": SINGLE, "b/web.yaml": BOTH})
    git("mv", "a", "c")
    assert verify() == {}


def test_the_base_is_where_the_branch_has_left_it(monkeypatch):
    commit({"deploy/web.yaml": SINGLE, "deploy/kubeproof.toml": configure()["kubeproof.toml"]})
    commit({"deploy/web.yaml": BOTH})
    git("tag", "ahead")
    git("checkout", "HEAD~")
    monkeypatch.chdir("deploy")
    assert verify("--base ahead") == {}


@pytest.mark.parametrize("entry", ['command = "cat web.yaml"', 'files = "{cwd}/web.yaml"', 'files = "*.yaml"'])
def test_each_side_reads_its_own_files(entry):
    commit({"web.yaml": BOTH} | configure(entry.format(cwd=Path.cwd())))
    assert verify() == {}
    write({"web.yaml": SINGLE})
    assert [*verify().values()] == ["violated"]


def test_a_repair_passes_and_a_rejected_update_does_not():
    commit({"web.yaml": BOTH.replace("replicas: 2", "replicas: -1")})
    write({"web.yaml": BOTH})
    assert verify() == {".": "holds"}
    commit({})
    write({"web.yaml": BOTH.replace("app: web", "app: other")})
    assert verify() == {".": "invalid"}


def test_a_base_that_this_machine_cannot_render_makes_no_violation_new():
    commit({"argo/web.yaml": make_application("web", chart="web", targetRevision="1.0.0")})
    write({"argo/web.yaml": make_application("web"), "web/web.yaml": BOTH})
    code, [result, _] = invoke("verify --base HEAD")
    assert (code, "the chart web 1.0.0 is not on this machine" in result["notes"][0]) == (0, True)
    write({"web/web.yaml": SINGLE})
    assert [*verify().values()] == ["unknown"]


@pytest.mark.parametrize(("name", "verdicts"), [("base", []), ("bsae", ["unknown"]), ("web", ["invalid"])])
def test_a_new_dependency_must_lead_somewhere(name, verdicts):
    files = {"flux/base.yaml": make_kustomization("base", dependsOn=[{"name": "outside"}]), "base/a.yaml": make("ConfigMap", "a")}
    commit(files | {"flux/web.yaml": make_kustomization("web"), "web/web.yaml": BOTH})
    write({"flux/web.yaml": make_kustomization("web", dependsOn=[{"name": name}])})
    assert [*verify().values()] == verdicts


@pytest.mark.parametrize(("options", "is_reset"), [([], True), (["RespectIgnoreDifferences=true"], False)])
def test_a_sync_keeps_ignored_replicas_only_if_it_respects_that(options, is_reset):
    rule = {"group": "apps", "kind": "Deployment", "jsonPointers": ["/spec/replicas"]}
    spec = {"source": {"repoURL": URL, "path": "web"}, "ignoreDifferences": [rule], "syncPolicy": {"syncOptions": options}}
    limits = {
        "scaleTargetRef": {"apiVersion": "apps/v1", "kind": "Deployment", "name": "web"},
        "minReplicas": 2,
        "maxReplicas": 2,
    }
    scaler = make("HorizontalPodAutoscaler", "web", apiVersion="autoscaling/v2", spec=limits)
    commit({"argo/web.yaml": make("Application", "web", **spec), "web/web.yaml": WEB + scaler})
    write({"web/web.yaml": ALONE + scaler})
    _, [result, _] = invoke("verify --base HEAD")
    assert any("sets its replicas to 1" in text for text in result["assumptions_made"]) == is_reset


def test_a_reason_stands_once_and_what_is_not_checked_has_one():
    commit({"web.yaml": SINGLE} | configure('files = ".", forbid = ["left_out"]', '"install", "drain"'))
    write({"cache.yaml": "{apiVersion: example.com/v1, kind: Cache, metadata: {name: a}, spec: {replicas: 2}}"})
    for command in "manifests . --event install --event drain --nodes 2 --no-suggestions", "verify --base HEAD":
        output = CliRunner().invoke(cli, command.split(), env={"GITHUB_ACTIONS": None}).output
        assert output.count("Cache a is not explored") == output.count("Cache a") == 1
    accepted = "accepted: the drain waits for ever for a pod of Deployment web [drain_ends]: the deployed version has it, too"
    assert accepted in output
    assert invoke("verify --base HEAD")[1][1]["properties"]["drain_ends"] == "unknown", "the cache may block a drain, too"
    write({"kubeproof.toml": Path("kubeproof.toml").read_text() + '\naccept = [{ property = "left_out", reason = "known" }]'})
    write({"web.yaml": SINGLE.replace("image: ", "image: other-")})
    output = CliRunner().invoke(cli, ["verify", "--base", "HEAD"], env={"GITHUB_ACTIONS": None}).output
    assert accepted in output
    assert "in this folder: install, drain, apart from the accepted violations (" in output
    assert output.count("Cache a") == 1


def test_one_finding_at_the_budget_that_another_application_adds(monkeypatch):
    files = {"argo/web.yaml": make_application("web"), "web/web.yaml": ALONE}
    commit(files | configure(events='"drain", "upgrade"'))
    write({"argo/budget.yaml": make_application("budget"), "budget/budget.yaml": "# Keep one.\n" + BUDGET})
    monkeypatch.setenv("GITHUB_ACTIONS", "true")
    done = CliRunner().invoke(cli, ["verify", "--base", "HEAD", "--sarif", "out.sarif", "--summary", "out.md"])
    assert annotated_places() == [("budget/budget.yaml", 2)]
    assert done.output.count("::error file=budget/budget.yaml,line=2,") == done.output.count("::error") == 1
    summary = Path("out.md").read_text()
    assert (summary.count("[drain_ends]"), summary.count("scope:")) == (1, 1)
    assert len(summary.splitlines()) <= 40


def test_equal_causes_are_one_finding_and_others_stay_apart():
    twice = "---\n".join([BOTH, BUDGET.replace("name: web", "name: second")]).replace("web", "api")
    write(
        configure('files = ".", namespace = "live"')
        | {"a.yaml": SINGLE, "b.yaml": SINGLE.replace("web", "shop"), "c.yaml": twice}
    )
    invoke("verify --sarif out.sarif")
    assert sorted(annotated_places()) == [("a.yaml", 21), ("c.yaml", 22)]
    shared = json.loads(Path("out.sarif").read_text())["runs"][0]["results"][0]
    related = [location["physicalLocation"] for location in shared["relatedLocations"]]
    assert [(place["artifactLocation"]["uri"], place["region"]["startLine"]) for place in related] == [
        ("b.yaml", 21),
        ("a.yaml", 6),
    ]
    assert "why:  PodDisruptionBudget web needs 1 healthy pod" in shared["message"]["text"]
    assert "fix:  run 2 replicas" in shared["message"]["text"]


def test_the_finding_is_at_the_cause_and_not_at_the_new_image():
    commit({"web.yaml": BOTH})
    text = BOTH.replace("image: ", "image: other-").replace("minAvailable: 1", "minAvailable: 2")
    write({"web.yaml": text})
    verify("--base HEAD --sarif out.sarif")
    [(_, line)] = annotated_places()
    assert "minAvailable: 2" in text.splitlines()[line - 1]


@pytest.mark.long
@needs_helm
def test_each_side_has_its_own_values():
    entry = 'files = "charts/web/Chart.yaml", values = "%s"'
    commit(CHART | {"live.yaml": "tag: a\nreplicas: 2"} | configure(entry % "live.yaml"))
    write({"live.yaml": "tag: b\nreplicas: 1"})
    assert [*verify("--base HEAD --sarif out.sarif").values()] == ["violated"]
    assert annotated_places() == [("live.yaml", 2), ("live.yaml", 2)]  # The second warns of one replica.
    write(configure(entry % "charts/web/values-small.yaml"))
    assert [*verify().values()] == ["violated"]


@pytest.mark.parametrize(("new", "old"), [("new", "old"), (".", "old")])
def test_from_finds_the_deployed_copies_of_values(new, old):
    write({"web/live.yaml": "", "env/live.yaml": ""}, old)
    values = [f"{new}/web/live.yaml", f"{new}/env/live.yaml", f"{new}/added.yaml", "../shared.yaml"]
    found = find_deployed_values(values, [f"{new}/web/Chart.yaml"], [f"{old}/web"])
    assert found == ["old/web/live.yaml", "old/env/live.yaml", "../shared.yaml"]


def test_an_unknown_base_is_invalid():
    commit({"web.yaml": BOTH})
    with pytest.raises(kubeproof.InvalidInput, match="--base: expected a commit of this checkout, got 'absent'"):
        invoke("verify --base absent")


def test_no_fix_adds_replicas_beside_an_autoscaler():
    spec = {"scaleTargetRef": {"apiVersion": "apps/v1", "kind": "Deployment", "name": "web"}, "maxReplicas": 2}
    scaler = {"apiVersion": "autoscaling/v2", "kind": "HorizontalPodAutoscaler", "metadata": {"name": "web"}, "spec": spec}
    write({"web.yaml": BOTH.replace("  replicas: 2\n", ""), "scaler.yaml": yaml.safe_dump(scaler)})
    [result] = kubeproof.manifests(".", events=["drain"], nodes=2)
    patches = "".join(suggestion["patch"] for suggestion in result.suggestions)
    assert ("minReplicas: 2" in patches, " replicas:" in patches) == (True, False)


def test_a_change_that_only_breaks_later_rollouts_fails_unless_those_are_accepted():
    commit(configure(events="") | {"web.yaml": BOTH})
    write({"web.yaml": BOTH.replace("replicas: 2", "replicas: 2\n  strategy: {type: Recreate}")})
    _, results = invoke("verify --base HEAD")
    assert [result["event"] for result in results if result["verdict"] != "holds"] == ["next_rollout"]
    accepted = '\naccept = [{ property = "budget_kept", event = "rollout", reason = "planned" }]'
    write({"kubeproof.toml": Path("kubeproof.toml").read_text() + accepted})
    assert invoke("verify --base HEAD")[0] == 0


def make_project(**spec):
    permissive = {"sourceRepos": ["*"], "destinations": [{"server": "*", "namespace": "*"}]}
    return make("AppProject", "shop", apiVersion="argoproj.io/v1alpha1", spec=permissive | spec)


def make_shop(namespace="shop", project="shop", options=()):
    spec = {"source": {"repoURL": URL, "path": "web"}, "destination": {"name": "in-cluster", "namespace": namespace}}
    return make("Application", "web", project=project, syncPolicy={"syncOptions": [*options]}, **spec)


LARGE = {"web/map.yaml": make("ConfigMap", "large", data={"a": "a" * 300_000})}


@pytest.mark.parametrize(
    ("files", "text"),
    [
        ({"argo/project.yaml": make_project(sourceRepos=["https://other/*"])}, "sourceRepos"),
        ({"argo/project.yaml": make_project(sourceRepos=["!https://other/*"])}, ""),
        ({"argo/project.yaml": make_project(destinations=[{"server": "https://other", "namespace": "*"}])}, "destinations"),
        ({"argo/project.yaml": make_project(destinations=[{"name": "*", "namespace": "!shop"}])}, "destinations"),
        ({"argo/project.yaml": make_project(destinations=[{"name": "*", "namespace": "sh*"}])}, ""),
        ({"argo/project.yaml": make_project(namespaceResourceWhitelist=[{"group": "apps", "kind": "*"}])}, "PodDisruptionBudget"),
        ({"web/namespace.yaml": make("Namespace", "other")}, "the kind Namespace"),
        ({"argo/web.yaml": make_shop(project="shpo")}, "AppProject shpo"),
        ({"argo/web.yaml": make_shop("other")}, "Namespace other"),
        ({"argo/web.yaml": make_shop("other", options=["CreateNamespace=true"])}, ""),
        (LARGE, "too large"),
        (LARGE | {"argo/web.yaml": make_shop(options=["ServerSideApply=true"])}, ""),
    ],
)
def test_argo_cd_must_be_able_to_sync(files, text):
    owners = {"argo/web.yaml": make_shop(), "argo/project.yaml": make_project(), "argo/shop.yaml": make("Namespace", "shop")}
    commit(owners | {"web/web.yaml": BOTH})
    write(files)
    code, results = invoke("verify --base HEAD")
    assert code == {"": 0, "too large": 1}.get(text, 2)
    assert text in results[0]["message"]


@pytest.mark.parametrize(
    "refused",
    [{"argo/project.yaml": make_project(sourceRepos=[])}, LARGE, {"argo/web.yaml": make_shop("other")}],
    ids=["project", "size", "namespace"],
)
def test_a_refusal_is_accepted_only_by_name_and_hides_no_violation(refused):
    def verify_accepting(name):
        entry = f'\naccept = [{{ property = "left_out", object = "application/{name}", reason = "known" }}]'
        write({"kubeproof.toml": settings["kubeproof.toml"] + entry})
        return [verdict for name, verdict in verify().items() if name.startswith("Application")]

    owners = {"argo/web.yaml": make_shop(), "argo/project.yaml": make_project(), "argo/shop.yaml": make("Namespace", "shop")}
    settings = configure('files = ".", no_suggestions = true')
    commit(owners | settings | {"web/web.yaml": BOTH})
    write(refused)
    assert verify_accepting("*") == verify_accepting("other") == ["violated" if refused is LARGE else "unknown"]
    assert verify_accepting("web") == ["holds"]
    write({"web/web.yaml": SINGLE})
    assert verify_accepting("*") == verify_accepting("web") == ["violated"]


@pytest.mark.parametrize(("name", "verdicts"), [("web", []), ("wbe", ["unknown"])])
def test_a_new_health_check_must_lead_somewhere(name, verdicts):
    commit({"flux/web.yaml": make_kustomization("web"), "web/web.yaml": BOTH})
    checks = [{"kind": "Deployment", "name": name, "namespace": "default"}]
    write({"flux/web.yaml": make_kustomization("web", healthChecks=checks)})
    assert [*verify().values()] == verdicts


@pytest.mark.parametrize(("text", "options", "code"), [(ALONE, "", 0), (ALONE, "--strict", 1), (WEB, "", 1)])
def test_only_a_single_pod_may_wait_for_the_node_that_it_names(text, options, code):
    write({"web.yaml": text + "      nodeSelector: {kubernetes.io/hostname: gpu}\n"})
    assert invoke(f"manifests web.yaml --event drain --event node_loss --no-suggestions {options}")[0] == code


def test_an_application_that_no_longer_renders_prunes_nothing_of_others():
    owners = make_kustomization("web") + make_kustomization("accounts")
    user = WEB + "      serviceAccountName: shop\n"
    commit({"flux/all.yaml": owners, "web/web.yaml": user, "accounts/shop.yaml": make("ServiceAccount", "shop")})
    write({"accounts/shop.yaml": "kind: ServiceAccount\napiVersion: v1\nmetadata: ["})
    assert [*verify().values()] == ["invalid"]
    write({"accounts/shop.yaml": make("ServiceAccount", "other")})
    assert [*verify().values()] == ["violated", "holds"]


@pytest.mark.parametrize(
    ("text", "label", "verdict"), [(ALONE, "web", "holds"), (ALONE, "new", "violated"), (WEB, "web", "violated")]
)
def test_only_a_single_pod_may_get_another_kind_of_workload(text, label, verdict):
    service = make("Service", "web", spec={"selector": {"app": "web"}, "ports": [{"port": 80}]})
    commit(configure(events='"rollout"') | {"web.yaml": text + service})
    write({"web.yaml": text.replace("Deployment", "StatefulSet").replace("app: web", f"app: {label}") + service})
    assert verify() == {".": verdict}


def test_a_log_gets_the_progress_of_both_sides(monkeypatch):
    monkeypatch.setattr("kubeproof.conformance.commands.manifests.job.PROGRESS_PERIOD_S", -1)
    commit({"web.yaml": SINGLE})
    write({"web.yaml": SINGLE.replace("image: ", "image: other-")})
    done = CliRunner().invoke(cli, ["verify", "--base", "HEAD", "--json"])
    assert done.stderr.splitlines() == ["1 of 1 searches have finished", "2 of 2 searches have finished"]


def test_a_project_refuses_a_namespace_once_for_all_its_objects():
    root = make_shop() + make_project(destinations=[{"server": "*", "namespace": "shop"}])
    first, second = [make("ConfigMap", name, metadata={"name": name, "namespace": "other"}) for name in "ab"]
    commit({"argo/all.yaml": root, "web/map.yaml": first})
    write({"web/map.yaml": second})
    assert invoke("verify --base HEAD")[0] == 0
    write({"web/map.yaml": first + second.replace("other", "third")})
    assert invoke("verify --base HEAD")[0] == 2


@pytest.mark.long
@needs_helm
def test_the_template_of_another_object_is_not_blamed():
    def render(name, replicas):
        value = yaml.safe_dump_all([b.workload(name, replicas), b.budget(name, minAvailable=1)][: 2 if name == "web" else 1])
        return {f"chart/templates/{name}.yaml": value.replace("  replicas: null\n", "")}

    commit({"chart/Chart.yaml": "{apiVersion: v2, name: shop, version: 1.0.0}"} | render("web", 2) | render("other", 2))
    write(render("web", None) | render("other", 1))
    _, [result, _] = invoke("verify --base HEAD")
    assert result["violations"][0]["file"] == "chart/templates/web.yaml"
