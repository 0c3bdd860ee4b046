"""Invariants in `kubeproof verify`, and those of the manual."""

import tomllib
from contextlib import nullcontext
from pathlib import Path

import pytest
import yaml

import kubeproof
from kubeproof.conformance.manifests.model.world.traits import ALL
from kubeproof.conformance.manifests.planning.exploration import explore
from kubeproof.conformance.manifests.problem import Problem
from kubeproof.conformance.run.results.result import InvalidInput
from kubeproof.conformance.systems.kubernetes.invariants import READABLE, read_invariants
from kubeproof.conformance.systems.kubernetes.invariants.static import assess
from tests.blocks import ROOT, read_block
from tests.conformance.cli.test_manifests_command import invoke
from tests.conformance.cli.test_pull_requests import commit, configure, folder  # noqa: F401 (a fixture)
from tests.conformance.cli.test_repositories import write
from tests.conformance.manifests import builders as b
from tests.conformance.manifests.unadvised import skip_suggestions  # noqa: F401 (a fixture)
from tests.conformance.systems.kubernetes.inputs.gitops.test_gitops import make_application
from tests.sampling import sample

FIRST = tomllib.loads(read_block("docs/invariants.md", "[invariants.pinned]"))["invariants"]
TEN = tomllib.loads(read_block("docs/invariants.md", "[invariants.two_zones]"))["invariants"]
RECREATE = {"type": "Recreate"}
BUDGET = b.budget("web", maxUnavailable=1)


def web(replicas, kind="Deployment", **spec):
    value = b.workload("web", replicas, kind, **spec)
    value["metadata"]["labels"] = {"singleton": "true", "tier": "critical"}
    value["spec"]["template"]["metadata"]["labels"]["database"] = "orders"
    return value


TWINS = {
    "two_zones": ([web(2), BUDGET], [web(3, pod=b.spread("web")), BUDGET]),
    "half_survives": ([web(3), *b.nodes(2)], [web(2, pod=b.spread("web")), *b.nodes(2)]),
    "quorum": ([web(3, "StatefulSet"), *b.nodes(2)], [web(3, "StatefulSet"), BUDGET, *b.nodes(2)]),
    "harmless_failure": ([web(2, strategy=b.rolling(0, 1))], [web(2)]),
    "one_version": ([web(1)], [web(1, strategy=RECREATE)]),
    "singleton": ([web(1, strategy=RECREATE)], [web(1, "StatefulSet")]),
    "connections": ([web(2)], [web(2, strategy=RECREATE)]),
    "apart": ([web(2), *b.nodes(2)], [web(2, pod=b.apart("web"))]),
    "self_healing": ([web(1, "StatefulSet")], [web(1)]),
    "still_drainable": ([web(2, "StatefulSet"), BUDGET], [web(2), BUDGET]),
}


def dump(*objects):
    return yaml.safe_dump_all(objects)


@pytest.mark.parametrize("name", TEN)
def test_each_invariant_of_the_manual_tells_an_offender_from_its_twin(name):
    events = TEN[name]["events"]
    event = events if isinstance(events, str) else events[-1]
    for objects, verdict in zip(TWINS[name], ("violated", "holds"), strict=True):
        write({"web.yaml": dump(*objects)})
        [result] = kubeproof.manifests("web.yaml", events=[event], invariants={name: TEN[name]}, suggestions=False, out="runs")
        assert result.properties[name] == verdict
    assert invoke(f"replay {next(Path('runs').glob(f'*-{name}-*'))}")[0] == 0


@pytest.mark.parametrize(("replicas", "verdict"), [(2, "violated"), (3, "holds")])
def test_the_manual_counts_the_ready_pods_of_another_workload(replicas, verdict):
    given = tomllib.loads(read_block("docs/invariants.md", "[invariants.needs_database]"))["invariants"]
    api = b.workload("api", 1)
    api["metadata"]["labels"] = {"app": "api"}
    write({"all.yaml": dump(api, b.workload("db", replicas, "StatefulSet"), *b.nodes(1))})
    [result] = kubeproof.manifests("all.yaml", events=["rollout"], invariants=given, suggestions=False)
    assert result.properties["needs_database"] == verdict


@pytest.mark.parametrize(("is_shared", "verdict"), [(True, "holds"), (False, "violated")])
def test_the_manual_compares_the_stateful_sets_of_zones(is_shared, verdict):
    given = tomllib.loads(read_block("docs/invariants.md", "[invariants.one_zone_down]"))["invariants"]
    objects = [*b.nodes(4, 2), *[b.budget("ingester", maxUnavailable=1)] * is_shared]
    for zone in ("z0", "z1"):
        member = b.workload(zone, 6, "StatefulSet", pod={"nodeSelector": {b.ZONE: zone}})
        spec = member["spec"]
        labels = {"app": "ingester", "zone": zone}
        member["metadata"]["labels"] = spec["template"]["metadata"]["labels"] = spec["selector"]["matchLabels"] = labels
        objects.append(member)
        if not is_shared:
            objects.append(b.namespaced("PodDisruptionBudget", zone, selector=spec["selector"], maxUnavailable=1))
    write({"all.yaml": dump(*objects)})
    [result] = kubeproof.manifests("all.yaml", events=["upgrade"], invariants=given, suggestions=False)
    assert result.properties["one_zone_down"] == verdict


def test_static_invariants_name_their_offender_and_add_no_state():
    offender = web(1, pod={"containers": [{"name": "main", "image": "web:latest"}]})
    offender["metadata"]["namespace"] = "prod-eu"
    write({"web.yaml": dump(b.workload("api", 2), offender)})
    [plain], [result] = (
        kubeproof.manifests("web.yaml", events=["rollout"], invariants=given, out="runs") for given in ({}, FIRST)
    )
    assert result.message == "the invariant pinned is false for Deployment web, in its entry named main: pin the image"
    assert result.distinct == plain.distinct
    assert invoke(f"replay {result.counterexample}")[0] == 0


def test_equal_nodes_are_different_offenders():
    write({"web.yaml": dump(web(1), *b.nodes(2))})
    given = {"open": {"resources": "no", "always": "!object.spec.?unschedulable.orValue(false)"}}
    [result] = kubeproof.manifests("web.yaml", events=["drain"], invariants=given, suggestions=False)
    assert {violation["object"] for violation in result.violations} == {"Node n0", "Node n1"}


def rule(text, event="rollout"):
    return {"kubeproof.toml": configure(events=f'"{event}"')["kubeproof.toml"] + f"\ninvariants.rule = {text}"}


def find_offenders(options="--base HEAD"):
    code, results = invoke(f"verify {options}")
    found = {each["object"] for result in results for each in result.get("violations", ()) if each["property"] == "rule"}
    assert code == bool(found), results
    return found


READY = '{ resources = "deployments", always = "readyPods.size() >= 2" }'
REPLICAS = '{ resources = "deployments", always = "object.spec.replicas >= 2" }'


@pytest.mark.parametrize("text", [READY, REPLICAS])
def test_only_a_new_offender_fails(text):
    commit(rule(text) | {"app/web.yaml": dump(web(1))})
    write({"app/api.yaml": dump(b.workload("api", 2)), "app/web.yaml": dump(web(1, cpu=1))})
    assert not find_offenders()
    write({"app/api.yaml": dump(b.workload("api", 1))})
    assert find_offenders() == {"Deployment api"}


def test_a_count_is_checked_for_the_first_pods_that_it_selects():
    text = """{ objectSelector.matchLabels.app = "web", always = 'objects("pods").size() >= 2' }"""
    commit(rule(text) | {"app/api.yaml": dump(b.workload("api", 1))})
    for replicas, offenders in (2, set()), (1, {None}):
        write({"app/web.yaml": dump(web(replicas))})
        assert find_offenders() == offenders


@pytest.mark.parametrize(
    "name", sample(["two_zones", "half_survives", "one_version", "apart", "self_healing", "connections"], quick=["two_zones"])
)
def test_separate_searches_find_the_offences_of_a_joint_one(name):
    [invariant] = read_invariants({name: TEN[name]}, "", has_tables=True)
    objects = (*b.nodes(2), web(2), b.workload("api", 1, strategy=RECREATE))
    problem = Problem(objects, invariants=(invariant.resolve(READABLE),))
    found = []
    for reductions in ALL, ALL._replace(groups=False):
        [outcome] = explore(problem, invariant.events, reductions=reductions).outcomes
        assert name in outcome.checked
        assert not outcome.gaps
        found.append({example.identity for example in outcome.counterexamples})
    assert found[0] == found[1]


def test_an_undecidable_invariant_does_not_hide_that_another_violation_is_new():
    rules = """'objects("pods").size() >= 4'\ninvariants.blind = 'objects("controllerrevisions").size() == 0'"""
    commit(rule(rules, "install") | {"web.yaml": dump(web(2))})
    write({"web.yaml": dump(web(1))})
    assert find_offenders() == {None}


def test_a_count_may_improve_but_not_get_worse():
    commit(rule("'objects(\"pods\").size() >= 4'", "install") | {"web.yaml": dump(web(2))})
    for replicas, offenders in (3, set()), (1, {None}):
        write({"web.yaml": dump(web(replicas))})
        assert find_offenders() == offenders


@pytest.mark.parametrize("text", [pytest.param(READY, marks=pytest.mark.slow), REPLICAS])
def test_a_changed_invariant_checks_the_applications_that_it_covers(text):
    commit(rule("'true'") | {"one/web.yaml": dump(web(1)), "two/web.yaml": dump(web(2))})
    write(rule(text.replace("{", '{ applications = "tw*",')))
    assert not find_offenders()
    write(rule(text.replace("{", '{ applications = "tow",')))
    assert invoke("verify --base HEAD")[0] == 2
    write(rule(text))
    assert find_offenders() == {"Deployment web"}
    write({"one/web.yaml": dump(web(2))})
    assert not find_offenders()


def test_an_application_without_workloads_is_bound_and_can_accept_an_offender():
    settings = {"apiVersion": "v1", "kind": "ConfigMap", "metadata": {"name": "web"}}
    commit({"web.yaml": dump(settings)})
    write(rule("'objects(\"cm\").all(c, has(c.immutable))'"))
    assert find_offenders() == find_offenders("") == {"ConfigMap web"}
    settings["metadata"]["annotations"] = {"kubeproof.io/accept": "rule: it is reloaded"}
    write({"web.yaml": dump(settings)})
    assert not find_offenders()


def test_an_application_answers_for_the_budget_that_it_lends_to_another():
    text = '{ applications = "policies", resources = "pdb", always = "has(object.spec.maxUnavailable)" }'
    owners = {f"{name}.yaml": make_application(name) for name in ("web", "policies")}
    commit(rule(text, "install") | owners | {"web/all.yaml": dump(web(2)), "policies/all.yaml": dump(BUDGET)})
    write({"policies/all.yaml": dump(b.budget("web", minAvailable=1))})
    assert find_offenders() == {"PodDisruptionBudget web"}


def test_a_mistake_fails_the_change_that_makes_it():
    commit({"web.yaml": dump(web(2))})
    write(rule(READY.replace("{", '{ events = "drian",')))
    assert invoke("verify --base HEAD")[0] == 3
    write(rule(REPLICAS.replace("replicas", "replica")))
    with pytest.raises(InvalidInput, match=r"kubeproof\.toml:2: invariants\.rule: undefined field 'replica'"):
        invoke("verify --base HEAD")


@pytest.mark.parametrize(
    ("phase", "event", "verdict"),
    [("PreSync", "rollout", "holds"), ("PreSync", "next_rollout", "holds"), ("PostSync", "rollout", "violated")],
)
def test_a_hook_has_succeeded_in_the_events_after_its_release(phase, event, verdict):
    for tag in "12":
        pod = {"containers": [{"name": "main", "image": f"web:{tag}"}]}
        hook = b.namespaced(
            "Job", "migrate", template={"spec": {"containers": [{"name": "main", "image": "migrate"}], "restartPolicy": "Never"}}
        )
        hook["metadata"]["annotations"] = {"argocd.argoproj.io/hook": phase}
        write({f"{tag}.yaml": dump(web(1, pod=pod), hook)})
    old = 'objects("pods").all(p, p.spec.containers[0].image != "web:2")'
    write(rule(f"""'{old} || objects("jobs").exists(j, has(j.status.succeeded))'"""))
    _, [result] = invoke(f"manifests 2.yaml --from 1.yaml --event {event} --no-suggestions")
    assert result["properties"]["rule"] == verdict


def make_route(name, parent, **spec):
    return b.namespaced("HTTPRoute", name, parentRefs=[{"name": parent}], **spec) | {"apiVersion": "gateway.networking.k8s.io/v1"}


@pytest.mark.parametrize("kind", ["httproutes", "HTTPRoute", "httproutes.v1.gateway.networking.k8s.io"])
def test_an_invariant_reads_a_custom_kind(kind):
    text = f"""{{ resources = "{kind}", always = 'object.spec.parentRefs.all(p, p.name != "public")' }}"""
    commit(rule(text) | {"web.yaml": dump(web(1), make_route("old", "public", jobTemplate=1), make_route("new", "internal"))})
    write({"web.yaml": dump(web(1), make_route("old", "public"), make_route("new", "public"))})
    assert find_offenders() == {"HTTPRoute new"}


def test_a_search_and_its_run_have_the_custom_objects():
    text = """{ resources = "deployments", always = 'readyPods.size() > objects("httproutes").size()' }"""
    commit(rule(text) | {"web.yaml": dump(web(1))})
    write({"web.yaml": dump(web(1), make_route("web", "public"))})
    assert find_offenders("--base HEAD --out runs") == {"Deployment web"}
    assert invoke(f"replay {next(Path('runs').glob('*-rule-*'))}")[0] == 0


@pytest.mark.parametrize("kind", ["httprouts", "httproutes.example.com"])
def test_an_invariant_about_an_absent_custom_kind_does_not_hold(kind):
    write({"web.yaml": dump(web(1), make_route("web", "public"))})
    result, unmet = kubeproof.manifests("web.yaml", events=["install"], invariants={"rule": f'objects("{kind}").all(r, false)'})
    assert (unmet.verdict, kind in unmet.message) == ("unknown", True)
    assert "rule" not in result.properties
    assert kind in result.not_modelled[0]


def test_no_run_has_a_secret_that_an_invariant_reads():
    secret = {"apiVersion": "v1", "kind": "Secret", "metadata": {"name": "db"}, "stringData": {"password": "opensesame"}}
    write({"web.yaml": dump(web(1), secret)})
    given = {"long": 'objects("secrets").all(s, s.stringData.password.size() > 20)', "none": 'objects("deploy").size() == 0'}
    [result] = kubeproof.manifests("web.yaml", events=["install"], invariants=given, out="runs")
    assert {violation["object"] for violation in result.violations} == {"Secret db", "Deployment web"}
    [run] = Path("runs").iterdir()
    assert "opensesame" not in run.read_text()


@pytest.mark.parametrize(
    "given",
    [
        {"resources": "secrets", "always": '{"a": true}[object.stringData.pin]'},
        {"resources": "secrets", "always": "int(object.stringData.pin) < 1"},
        'objects("secrets").all(s, {"a": true}[s.stringData.pin])',
    ],
)
def test_no_message_quotes_a_secret(given):
    secret = {"apiVersion": "v1", "kind": "Secret", "metadata": {"name": "db"}, "stringData": {"pin": "918273"}}
    with pytest.raises(InvalidInput) if isinstance(given, str) else nullcontext() as raised:
        findings = assess([read_invariants({"rule": given}, "", has_tables=True)[0].resolve()], [], [secret], [], []).findings
    assert "918273" not in (str(raised.value) if raised else findings[0].message)


def test_the_invariant_of_one_entry_is_new_in_another():
    own = """always.rule = 'objects("deployments").all(d, d.spec.replicas >= 2)'\n"""
    first, second = (f"[[manifests]]\nfiles = '{name}.yaml'\nevents = 'rollout'\n" for name in ("api", "web"))
    commit({"api.yaml": dump(b.workload("api", 1)), "web.yaml": dump(web(1)), "kubeproof.toml": first + own + second})
    write({"kubeproof.toml": first + own + "seed = 1\n" + second + "seed = 1\n"})
    assert kubeproof.verify(base="HEAD", jobs=1)
    write({"kubeproof.toml": first + own + second + own})
    failed = [outcome for outcome in kubeproof.verify(base="HEAD", jobs=1) if not outcome]
    assert [(outcome.subject, outcome.property) for outcome in failed] == [("web.yaml", "rule")]


def test_the_file_of_examples_has_the_invariants_of_the_page():
    assert tomllib.loads((ROOT / "docs/examples/invariants.toml").read_text())["invariants"] == TEN
