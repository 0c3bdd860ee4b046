"""Each class of the contract of `kubeproof verify --base` has its exit code, and `accept` and `forbid` move it."""

import re
from pathlib import Path

import pytest
import yaml
from click.testing import CliRunner

from kubeproof.conformance.cli.main import cli
from tests.conformance.cli.test_manifests_command import invoke
from tests.conformance.cli.test_pull_requests import commit, configure, folder  # noqa: F401 (a fixture)
from tests.conformance.cli.test_repositories import annotated_places, write
from tests.conformance.manifests import builders as b
from tests.conformance.manifests.applications import MOUNTS_CLAIM, SETTINGS, USES_SETTINGS, claim
from tests.conformance.manifests.reading.test_changing import plain, service, web
from tests.conformance.manifests.review.test_fields import GATED, change, grant, ingress, mount, route
from tests.conformance.manifests.review.test_gateways import attach
from tests.conformance.run.results.test_details import validate
from tests.conformance.systems.kubernetes.inputs.applying.test_deployers import make_job
from tests.conformance.systems.kubernetes.inputs.gitops.test_gitops import (
    make_application,
    make_kustomization,
    make_remote_release,
    needs_kustomize,
)
from tests.sampling import sample_first

REJECTED = SETTINGS | {"data": {"mode": 1}}
CACHE = plain("Cache", "example.com/v1", "cache", spec={"replicas": 2})
FILE = mount({"configMap": {"name": "settings"}}, subPath="mode")
BLOCKING = b.budget("web", maxUnavailable=0)


def rename(value, name):
    return value | {"metadata": {"name": name}}


def limit(memory):
    return web(resources={"limits": {"memory": memory}})


def use_secret(name):
    return web(envFrom=[{"secretRef": {"name": name}}])


def list_cases(cases, *quick):
    return [pytest.param(name, marks=() if name in quick else pytest.mark.slow) for name in cases]


def propose(old, new):
    commit({"all.yaml": yaml.safe_dump_all(old)})
    write({"all.yaml": yaml.safe_dump_all(new)})


def check(forbid=(), accept=()):
    """Return the exit code, the violated properties, and the number of checked applications."""
    entries = ", ".join(f'{{ property = "{name}", reason = "known" }}' for name in accept)
    write({"kubeproof.toml": configure(f'files = ".", forbid = {[*forbid]}')["kubeproof.toml"] + f"\naccept = [{entries}]"})
    code, results = invoke("verify --base HEAD")
    violated = {violation["property"] for result in results for violation in result.get("violations", ())}
    return code, " ".join(sorted(violated)), results[-1]["applications_checked"]


FACTS = {
    "rejected without workloads": ("objects_accepted", [SETTINGS], [REJECTED]),
    "beside an old rejection": ("objects_accepted", [REJECTED], [REJECTED, rename(REJECTED, "other")]),
    "beside a variable": ("objects_accepted", [SETTINGS], [change(ingress(80000), rules=[{"host": "a.${DOMAIN}"}])]),
    "misspelt Gateway": ("names_resolve", attach(), [attach()[0], change(attach()[1], parentRefs=[{"name": "egde"}])]),
    "empty tag": ("containers_created", [web()], [web("")]),
    "renamed Service": ("names_resolve", [service(), route()], [rename(service(), "front"), route()]),
    "misspelt backend": ("names_resolve", [service(), route()], [service(), route("wbe")]),
    "other port": ("names_resolve", [service(), ingress(80)], [service(), ingress(81)]),
    "removed file": ("names_resolve", [FILE, SETTINGS], [FILE, SETTINGS | {"data": {"other": ""}}]),
    "removed role": ("names_resolve", grant(), grant()[::2]),
    "last workload": ("names_resolve", [web(), service()], [service()]),
    "pruned claim": ("claims_kept", [web(pod=MOUNTS_CLAIM), claim()], [web()]),
}
HARMLESS = {
    "another message for an old fact": ([REJECTED], [SETTINGS | {"data": {"mode": 2}}]),
    "another version of a placeholder": ([web("<1>")], [web("<2>")]),
    "a variable": ([web()], [web("${TAG}")]),
    "a route to elsewhere": ([web()], [web(), route("other")]),
    "a Secret moves to an operator": ([use_secret("thing"), plain("Secret")], [use_secret("other")]),
    "a removed component": ([SETTINGS, web(pod=MOUNTS_CLAIM), claim(), service(), route()], [SETTINGS]),
    "no replicas": ([web()], [web(replicas=0)]),
}
TOLERATED = {
    "withdrawn": ([limit("2Gi")], [limit("1Gi")]),
    "external": ([web()], [use_secret("mailer")]),
    "unmodelled": ([web()], [web(imagePullPolicy="Never")]),
    "left_out": ([CACHE], [change(CACHE, replicas=1)]),
}


@pytest.mark.parametrize("name", list_cases(FACTS, "beside an old rejection", "empty tag", "renamed Service", "pruned claim"))
def test_a_fact_blocks(name):
    property_, old, new = FACTS[name]
    propose(old, new)
    assert check() == (1, property_, 1)


def test_a_fact_is_accepted_only_by_its_property():
    propose([SETTINGS], [REJECTED])
    assert [check(accept=[name])[0] for name in ("objects_accepted", "unmodelled", "withdrawn")] == [0, 1, 1]


@pytest.mark.parametrize("name", list_cases(HARMLESS, "another message for an old fact", "a Secret moves to an operator"))
def test_a_harmless_change_is_checked_and_passes(name):
    propose(*HARMLESS[name])
    assert check() == (0, "", 1)


@pytest.mark.parametrize("name", list_cases(TOLERATED, "withdrawn"))
def test_a_class_blocks_only_if_it_is_forbidden_and_not_accepted(name):
    propose(*TOLERATED[name])
    assert [check()[0], check([name])[0], check([name], [name])[0]] == [0, 2, 0]


@pytest.mark.parametrize("new", [GATED, rename(CACHE, "web")], ids=["field", "owner"])
def test_a_workload_that_is_no_longer_modelled_is_unfinished(new):
    propose([web()], [new])
    assert check() == (2, "", 0)


def test_an_application_that_is_no_longer_rendered_is_unfinished():
    commit({"argo/web.yaml": make_application("web"), "web/web.yaml": yaml.safe_dump(web())})
    write({"argo/web.yaml": make_application("web", chart="web", targetRevision="1.0.0")})
    code, results = invoke("verify --base HEAD")
    assert (code, "the base is rendered, and the change is not" in results[0]["message"]) == (2, True)


def test_what_neither_side_renders_is_counted_and_named_but_does_not_hold():
    commit({"release.yaml": make_remote_release("1.0.0")})
    write({"release.yaml": make_remote_release("1.1.0")})
    done = CliRunner().invoke(cli, ["verify", "--base", "HEAD"])
    assert done.exit_code == 0
    assert done.stdout.startswith("SKIPPED  0 of 1 changed application checked")
    assert "not checked: HelmRelease web" in done.stdout
    assert not re.search("^(HOLDS|ok:)", done.stdout, re.MULTILINE)
    assert [check(["left_out"])[0], check(["left_out"], ["left_out"])[0]] == [2, 0]


def test_a_pass_opens_with_what_it_has_skipped_and_names_only_the_hosts_of_the_change():
    def deploy(name, version):
        application = make_application(name, chart=name, repoURL=f"https://{name}.test", targetRevision=version)
        return {f"argo/{name}.yaml": application}

    local = {"argo/web.yaml": make_application("web"), "web/web.yaml": yaml.safe_dump(web())}
    commit(deploy("changed", "1.0.0") | deploy("same", "1.0.0") | deploy("removed", "1.0.0") | local)
    write(deploy("changed", "1.1.0"))
    Path("argo/removed.yaml").unlink()
    text = CliRunner().invoke(cli, ["verify", "--base", "HEAD"]).stdout
    assert text.startswith("SKIPPED  0 of 1 changed application checked")
    assert "WARNING  the change removes" in text
    assert ("add changed.test to download_from" in text, "same.test" in text) == (True, False)
    write({"web/web.yaml": yaml.safe_dump(web("2"))})
    text = CliRunner().invoke(cli, ["verify", "--base", "HEAD"]).stdout
    assert text.startswith("HOLDS  only 1 of 2 changed applications checked")


def test_no_property_of_a_changed_custom_owner_holds():
    propose([web(), CACHE], [web("2"), change(CACHE, replicas=1)])
    code, [result, comparison] = invoke("verify --base HEAD")
    assert (code, result["properties"]) == (0, {"rendered": "holds"})
    assert "Cache cache" in validate(comparison).not_modelled[0]


@pytest.mark.parametrize(
    "faulty",
    sample_first([[web(), rename(service(), "<NAME>")], [web(colour="red")], [web(), service(80), service(81)]]),
    ids=["placeholder", "unknown field", "two versions"],
)
def test_an_old_error_hides_no_violation_and_no_new_error(faulty):
    propose(faulty, [*faulty, BLOCKING])
    assert check() == (1, "drain_ends", 1)
    for added, code in (SETTINGS, 0), (b.budget("web", maxUnavailabel=1), 3):
        write({"all.yaml": yaml.safe_dump_all([*faulty, added])})
        assert check() == (code, "", 1)


def test_an_object_that_is_invalid_on_both_sides_is_not_checked():
    propose([web(replicas=-1)], [web("2", replicas=-1)])
    assert check() == (0, "", 0)


@pytest.mark.parametrize("image", ["1", "2"])
def test_other_changed_objects_do_not_make_up_for_a_workload_that_is_not_checked(image):
    propose([web(replicas=-1), claim()], [web(image, replicas=-1), SETTINGS])
    code, [comparison] = invoke("verify --base HEAD")
    assert (code, comparison["applications_checked"], len(comparison["warnings"])) == (0, 0, 1)


ACROSS = {
    "a server-side apply": ("objects_accepted", [[web()], []], [[change(web(), strategy={"type": "Recreate"})], []]),
    "a moved ConfigMap": ("", [[web(**USES_SETTINGS), SETTINGS], []], [[web(**USES_SETTINGS)], [SETTINGS]]),
    "a claim that stays": ("", [[web(pod=MOUNTS_CLAIM)], [claim()]], [[web()], [claim()]]),
    "a renamed Service": ("names_resolve", [[web(), service()], [route()]], [[web(), rename(service(), "a")], [route()]]),
    "another's Service": (
        "",
        [[web(), service(), route()], [rename(service(selector=None), "a")]],
        [[web(), service(), route("a")], [rename(service(selector=None), "a")]],
    ),
}


@pytest.mark.long
@pytest.mark.parametrize("name", list_cases(ACROSS, "a moved ConfigMap"))
@needs_kustomize
def test_changes_of_two_kustomizations_of_flux(name):
    violated, *versions = ACROSS[name]
    owners = {"flux/all.yaml": make_kustomization("a") + make_kustomization("b")}
    for save, (own, others) in zip((commit, write), versions, strict=True):
        save(owners | {"a/all.yaml": yaml.safe_dump_all(own), "b/all.yaml": yaml.safe_dump_all([*others, plain("ConfigMap")])})
    assert check()[:2] == (int(bool(violated)), violated)


def test_a_warning_is_folded_and_annotated_and_takes_no_blame():
    propose([limit("2Gi"), b.budget("web", maxUnavailable=1)], [limit("1Gi"), BLOCKING])
    invoke("verify --base HEAD --sarif out.sarif --summary out.md")
    lines = Path("all.yaml").read_text().splitlines()
    assert [lines[line - 1].strip() for _, line in annotated_places()] == ["maxUnavailable: 0", "memory: 1Gi"]
    assert ["from 2Gi to 1Gi" in part for part in Path("out.md").read_text().split("<details>")] == [False, True]


@pytest.mark.long
@needs_kustomize
def test_a_removed_application_is_annotated():
    files = {f"{name}/all.yaml": yaml.safe_dump(rename(web(), name)) for name in "ab"}
    commit(files | {"flux/all.yaml": make_kustomization("a") + make_kustomization("b")})
    write({"flux/all.yaml": make_kustomization("a")})
    done = CliRunner().invoke(cli, ["verify", "--base", "HEAD"], env={"GITHUB_ACTIONS": "true"})
    assert "::warning file=flux/all.yaml,line=1,title=warning::the change removes the application" in done.output
    assert [done.exit_code, check(["withdrawn"])[0], check(["withdrawn"], ["withdrawn"])[0]] == [0, 2, 0]


@pytest.mark.parametrize(("replicas", "violated"), [(1, ""), (2, "available")])
def test_a_pod_without_the_named_port_is_no_replica_of_a_service(replicas, violated):
    front = web(replicas=replicas, labels={"chart": "shop"}, ports=[{"name": "http", "containerPort": 80}])
    database = b.workload("db", replicas, "StatefulSet")
    database["spec"]["template"]["metadata"]["labels"]["chart"] = "shop"
    objects = [change(front, strategy={"type": "Recreate"}), database, service("http", selector={"chart": "shop"})]
    write({"all.yaml": yaml.safe_dump_all(objects)})
    _, [result] = invoke("manifests all.yaml --event rollout --nodes 2 --jobs 1 --no-suggestions")
    assert " ".join(violation["property"] for violation in result["violations"]) == violated


@pytest.mark.parametrize(("before", "after", "code"), [(2, 3, 1), (3, "100%", 0), (2, "60%", 0)])
def test_a_drain_that_unready_pods_block_excuses_no_budget_that_forbids_all_evictions(before, after, code):
    crowded = web(replicas=3, pod=b.apart("web"))
    propose([crowded, b.budget("web", minAvailable=before)], [crowded, b.budget("web", minAvailable=after)])
    assert check() == (code, "drain_ends" if code else "", 1)


@pytest.mark.parametrize(("user", "code"), [(1000, 1), (0, 0)])
def test_a_pending_pod_excuses_no_container_that_newly_cannot_start(user, code):
    old = web("1", 3, b.apart("web"), securityContext={"runAsNonRoot": True, "runAsUser": user})
    new = web("2", 3, b.apart("web"), securityContext={"runAsNonRoot": True, "runAsUser": 0})
    propose([old], [new])
    assert check() == (code, "pods_placed" if code else "", 1)


@pytest.mark.parametrize(("options", "code"), [("ServerSideApply=true", 1), ("ServerSideApply=true Replace=true", 0), ("", 0)])
def test_only_a_server_side_apply_of_argo_cd_rejects_a_change_to_recreate(options, code):
    [owner] = filter(None, yaml.safe_load_all(make_application("web")))
    owner = change(owner, syncPolicy={"syncOptions": options.split()})
    commit({"argo/web.yaml": yaml.safe_dump(owner), "web/web.yaml": yaml.safe_dump(web())})
    write({"web/web.yaml": yaml.safe_dump(change(web(), strategy={"type": "Recreate"}))})
    assert check() == (code, "objects_accepted" if code else "", 1)


@pytest.mark.long
@needs_kustomize
def test_an_error_names_the_file_of_its_own_namespace():
    files = {"kustomization.yaml": "resources: [a, b]"}
    for name in "ab":
        files[f"{name}/kustomization.yaml"] = f"{{namespace: {name}, resources: [web.yaml]}}"
        files[f"{name}/web.yaml"] = yaml.safe_dump(rename(web(), "web"))
    commit(files)
    write({"b/web.yaml": yaml.safe_dump(rename(web(replicas=-1), "web"))})
    code, results = invoke("verify --base HEAD")
    assert (code, results[0]["message"].partition(":")[0]) == (3, "b/web.yaml")


@pytest.mark.long
@needs_kustomize
@pytest.mark.parametrize(("is_optional", "code"), [(False, 1), (True, 0)])
def test_flux_fails_without_the_pruned_source_of_its_variables(is_optional, code):
    source = {"kind": "ConfigMap", "name": "settings", "optional": is_optional}
    owner = make_kustomization("a", postBuild={"substituteFrom": [source]})
    commit({"flux/all.yaml": yaml.safe_dump(SETTINGS) + "---\n" + owner, "a/all.yaml": yaml.safe_dump(web())})
    write({"flux/all.yaml": owner})
    assert check()[0] == code


def relabel(values):
    return yaml.safe_load(yaml.safe_dump(values).replace("app: web", "app: shop"))


def paste_entries():
    """Add the entries that a blocked check prints to its configuration, and return the exit code with them."""
    done = CliRunner().invoke(cli, ["verify", "--base", "HEAD"], standalone_mode=False)
    entries = re.findall(r"accept = \[(.*?})\]", done.stdout)
    assert done.return_value
    assert all("object = " in entry for entry in entries)
    write({"kubeproof.toml": Path("kubeproof.toml").read_text() + f"\naccept = [{', '.join(entries)}]"})
    return invoke("verify --base HEAD")[0]


BLOCKS = {
    "violation": ([web()], [web(), BLOCKING]),
    "fact": ([SETTINGS], [REJECTED]),
    "invalid": ([web()], [web(colour="red")]),
    "headless": ([web(), service()], [web(), change(service(), clusterIP="None")]),
    "job": [[web(), yaml.safe_load(make_job(image).strip("-\n"))] for image in "ab"],
    "stateful": [[change(b.workload("db", 1, "StatefulSet"), serviceName=name)] for name in "ab"],
    "large": ([web()], [web(replicas=10_001)]),
    "gap": ([web()], [GATED]),
    "selector": ([web(), service()], relabel([web(), service()])),
    "claim": ([web(pod=MOUNTS_CLAIM), change(claim(), volumeName="a")], [web(pod=MOUNTS_CLAIM), change(claim(), volumeName="b")]),
}


@pytest.mark.parametrize("name", list_cases(BLOCKS, "large", "violation", "selector"))
def test_each_block_prints_the_entry_that_accepts_it(name):
    propose(*BLOCKS[name])
    write(configure(events='"rollout", "drain"'))
    assert paste_entries() == 0


def test_an_accepted_replacement_hides_no_violation():
    propose([web()], relabel([web(), BLOCKING]))
    assert paste_entries() == 1


def test_a_removed_account_stays_in_the_deprecated_field_of_an_update():
    propose([web(pod={"serviceAccountName": "thing"}), plain("ServiceAccount")], [web()])
    write(configure(events='"install", "next_rollout"'))
    _, [installed, rolled, _] = invoke("verify --base HEAD")
    assert (installed["verdict"], rolled["verdict"]) == ("holds", "violated")
    assert "serviceAccountName: default" in rolled["suggestions"][0]["what"]
    write({"all.yaml": yaml.safe_dump(web("2", pod={"serviceAccountName": "default"}))})
    assert invoke("verify --base HEAD")[0] == 0


def test_a_selector_that_another_name_of_the_release_would_match_is_a_gap():
    pods = "# Source: web/templates/web.yaml\n" + yaml.safe_dump(web()).replace("app: web", "app: release-name")
    commit({"web.yaml": pods})
    for labels, code in ({"other": "web"}, 0), ({"app": "web"}, 2):
        write({"budget.yaml": yaml.safe_dump(change(BLOCKING, selector={"matchLabels": labels}))})
        assert check()[0] == code
    commit({})
    write({"web.yaml": pods.replace("image: ", "image: other-")})
    code, results = invoke("verify --base HEAD")
    assert (code, results[0]["properties"]) == (0, {"rendered": "holds"})


def test_a_budget_that_awaits_pruning_gets_a_warning():
    files = {"argo/web.yaml": make_application("web"), "web/web.yaml": yaml.safe_dump(web())}
    commit(files | {"web/budget.yaml": yaml.safe_dump(b.budget("web", maxUnavailable=1))})
    Path("web/budget.yaml").unlink()
    code, results = invoke("verify --base HEAD")
    assert (code, [warning["file"] for warning in results[0]["warnings"]]) == (0, ["web/budget.yaml"])
