"""Plans: what is read, the line and field of each mistake, `--accept`, and the first plan of a kubebuilder project."""

import json
from pathlib import Path

import pytest
from click.testing import CliRunner

from kubeproof.conformance.cli.init import init
from kubeproof.conformance.commands.configuration import read_project
from kubeproof.conformance.operators.accepting import accept
from kubeproof.conformance.operators.harness.inputs import OperatorTest
from kubeproof.conformance.operators.harness.record import OPERATOR, Ending, Key, Record, RecordedWrite
from kubeproof.conformance.operators.plan import read_plan
from kubeproof.conformance.operators.scaffold import SETUP, generate_first_plan
from kubeproof.conformance.operators.tester import InvariantMonitor
from kubeproof.conformance.run.results.result import InvalidInput

pytestmark = pytest.mark.fast

CRD = """\
apiVersion: apiextensions.k8s.io/v1
kind: CustomResourceDefinition
metadata: {name: shops.example.com}
spec:
  group: example.com
  scope: Namespaced
  names: {kind: Shop, plural: shops}
  versions: [{name: v1, served: true, storage: true, schema: {openAPIV3Schema: {type: object}}}]
"""
SHOP = "{apiVersion: example.com/v1, kind: Shop, metadata: {name: a}}"
STEPS = f"steps:\n- create: {SHOP}\n"
GROUP = "same_state-0a1b2c"


def written(folder: Path, text: str, name: str = "plan.yaml") -> str:
    (folder / name).parent.mkdir(parents=True, exist_ok=True)
    (folder / name).write_bytes(text.encode())
    return str(folder / name)


def test_everything_that_a_plan_may_have(tmp_path: Path) -> None:
    written(tmp_path, CRD, "crds/shop.yaml")
    written(tmp_path, SHOP, "shop.yaml")
    text = f"""\
setup:
- {SHOP}
- ../crds
environment: {{WORKERS: 2, DEBUG: true, PYTHONUNBUFFERED: "1"}}
nodes: 2
images: [db=slow]
steps:
- apply: ../shop.yaml
- patch: {{apiVersion: v1, kind: ConfigMap, metadata: {{name: a}}, data: {{day: 2030-01-01}}, mode: 0644}}
- lose-pod: {{selector: {{app: a}}}}
- lose-node: {{pod: a-0, namespace: shop}}
- lose-node: {{name: node-1}}
invariants:
  one: objects("shops").size() <= 1
accept: [{GROUP}]
"""
    plan = read_plan(written(tmp_path, text, "tests/plan.yaml"))
    assert [each.value["kind"] for each in plan.setup] == ["CustomResourceDefinition", "Shop"]
    assert plan.environment == {"WORKERS": "2", "DEBUG": "true", "PYTHONUNBUFFERED": "1"}
    assert [(each.verb, each.value["kind"]) for each in plan.steps] == [
        ("apply", "Shop"),
        ("patch", "ConfigMap"),
        ("lose-pod", "Pod"),
        ("lose-node", "Pod"),
        ("lose-node", "Node"),
    ]
    assert (plan.steps[1].value["data"], plan.steps[1].value["mode"]) == ({"day": "2030-01-01"}, 420)
    assert (plan.lines, plan.nodes, plan.accepted) == ((8, 9, 10, 11, 12), 2, {GROUP})
    assert plan.invariants[0].kinds[0].group == "example.com"


def test_a_file_with_several_objects_and_an_assertion(tmp_path: Path) -> None:
    written(tmp_path, f"{SHOP}\n---\n{CRD}", "both.yaml")
    plan = read_plan(
        written(tmp_path, "steps:\n- create: both.yaml\n  assert: objects('shops').size() == 1\n- delete: both.yaml\n")
    )
    assert [(step.value["kind"] == "Shop", step.rests) for step in plan.steps] == [
        (False, False),
        (True, True),
        (True, False),
        (False, True),
    ]
    assert plan.lines == (2, 2, 4, 4)
    monitor = InvariantMonitor(plan.invariants, {})
    assert [monitor.list_unmet(step, {}) for step in (0, 2, 4)] == [[], ["assertion_of_step_2"], []]
    assert monitor.list_unmet(2, {Key("shops.example.com", "default", "a"): plan.steps[1].value}) == []


def test_an_invariant_is_broken_in_each_step_in_which_it_becomes_false(tmp_path: Path) -> None:
    empty = 'objects("secrets").size() == 0'
    plan = read_plan(written(tmp_path, f"{STEPS}invariants: {{always: '{empty}', at_rest: {{eventually: '{empty}'}}}}\n"))
    key = Key("secrets", "default", "a")
    wrong = {key: {"metadata": {"name": "a"}}}
    states = ({}, wrong, wrong, {}, wrong)
    monitor = InvariantMonitor(plan.invariants, {})
    for step, state in enumerate(states):
        monitor.violated(state, RecordedWrite(step, OPERATOR, "update", key, None, state.get(key)))
    monitor.check_states(Record(OperatorTest(), Ending("completed", 4), states))
    assert monitor.broken == {"always": [1, 4], "at_rest": [1, 4]}


def test_replaced_controllers_get_the_names_of_the_flag(tmp_path: Path) -> None:
    names = "daemon-set-controller, daemonset-controller, node-controller, kube-scheduler"
    plan = read_plan(written(tmp_path, f"{STEPS}replaces: [{names}]\n"))
    assert plan.replaces == ("daemonset-controller", "node-lifecycle-controller", "taint-eviction-controller", "kube-scheduler")


@pytest.mark.parametrize(
    ("text", "problem"),
    [
        ("", "plan.yaml: expected a plan"),
        ("- a\n", "expected a plan with `steps`"),
        (CRD, "got a manifest"),
        ("steps: [\n", "plan.yaml:2: expected JSON or YAML"),
        ("nodes: 1\n", "steps: expected at least one step"),
        (f"{STEPS}command: ./manager\n", "plan.yaml:3: command: expected one of setup, "),
        (f"{STEPS}invariant: {{}}\n", "did you mean invariants?"),
        (f"{STEPS}{STEPS}", "plan.yaml:3: steps: expected this key once"),
        (f"{STEPS}  delete: {SHOP}\n", "plan.yaml:2: steps[0]: expected exactly one of create, "),
        (f"{STEPS}- run: make\n", "plan.yaml:3: steps[1].run: expected one of create, "),
        (f"{STEPS}- patch:\n    apiVersion: v1\n    kind: Pod\n", "plan.yaml:3: steps[1].patch.metadata.name: expected a name"),
        (f"{STEPS}- delete: {SHOP.replace('name: a', 'name: a/b')}\n", "steps[1].delete.metadata.name: expected a name"),
        (f"{STEPS}- create: absent.yaml\n", "plan.yaml:3: steps[1].create: expected a file or folder"),
        (f"{STEPS}- lose-pod: {{name: a, selector: {{a: b}}}}\n", "steps[1].lose-pod: expected exactly one of name, selector"),
        *[
            (f"{STEPS}replaces: [{name}]\n", f"replaces[0]: expected a controller that calls no cloud, got {name}: its provider")
            for name in ("service-lb-controller", "route-controller", "cloud-node-controller", "cloud-controller-manager")
        ],
        (
            f"{STEPS}replaces: [jobs-controller]\n",
            "replaces[0]: expected one of the 51 known names, got 'jobs-controller', did you mean job-",
        ),
        (f"{STEPS}- evict: {{pod: a}}\n", "steps[1].evict.pod: expected one of name, selector"),
        (f"{STEPS}- delete: {SHOP[:-1]}, propagationPolicy: orphan}}\n", "got 'orphan', did you mean Orphan?"),
        (f"{STEPS}- lose-pod: {{selector: {{}}}}\n", "steps[1].lose-pod.selector: expected labels"),
        (f"{STEPS}  assert: 1 + 1\n", "plan.yaml:3: steps[0].assert: expected an expression that is true or false"),
        (f"{STEPS}  assert: 'true'\n  rest: false\n", "plan.yaml:3: steps[0].assert: expected no assertion beside"),
        (f"{STEPS}setup: crds\n", "plan.yaml:3: setup: expected a file or folder"),
        (f"{STEPS}setup: [{{kind: Namespace}}]\n", "plan.yaml:3: setup[0].apiVersion: expected"),
        (f"{STEPS}nodes: 0\n", "plan.yaml:3: nodes: expected a number from 1"),
        (f"{STEPS}images: [db=broken]\n", "plan.yaml:3: images[0]: "),
        (f"{STEPS}accept: [everything]\n", "plan.yaml:3: accept[0]: expected the id of a group"),
        (f"{STEPS}invariants:\n  a: objects('shop').size() == 0\n", "plan.yaml:4: invariants.a: objects(): "),
        (f"{STEPS}invariants:\n  same_state: 'true'\n", "a built-in property has this one"),
        (f"{STEPS}environment:\n  A=B: c\n", "plan.yaml:4: environment.A=B: expected a name"),
        (f"{STEPS}environment:\n  A: [b]\n", "environment.A: expected a text"),
        (f"{STEPS}environment:\n  KUBECONFIG: other\n", "may not direct the operator to another server"),
        (f"{STEPS}environment:\n  https_proxy: other\n", "may not direct the operator to another server"),
        (f"{STEPS}environment:\n  A: !!python/object/apply:os.getcwd []\n", "environment.A: expected a text"),
    ],
)
def test_mistakes(tmp_path: Path, text: str, problem: str) -> None:
    with pytest.raises(InvalidInput) as raised:
        read_plan(written(tmp_path, text))
    assert problem in str(raised.value)


@pytest.mark.parametrize(
    "name",
    [
        "LD_PRELOAD",
        "LD_AUDIT",
        "DYLD_INSERT_LIBRARIES",
        "PATH",
        "PYTHONPATH",
        "PYTHONWARNINGS",
        "BASH_ENV",
        "ENV",
        "NODE_OPTIONS",
        "JAVA_TOOL_OPTIONS",
        "_JAVA_OPTIONS",
        "JDK_JAVA_OPTIONS",
        "JAVA_OPTS",
        "CLASSPATH",
        "PERL5OPT",
        "RUBYOPT",
        "GOFLAGS",
        "GIT_SSH_COMMAND",
        "GCONV_PATH",
        "OPENSSL_CONF",
        "DOTNET_STARTUP_HOOKS",
        "HOME",
    ],
)
def test_no_variable_chooses_code(tmp_path: Path, name: str) -> None:
    with pytest.raises(InvalidInput, match=f"plan.yaml:3: environment.{name}: a plan may not choose code"):
        read_plan(written(tmp_path, f"{STEPS}environment: {{{name}: x}}\n"))


@pytest.mark.parametrize(
    ("before", "after"),
    [
        (f"# why\n{STEPS}# end\n", f"# why\n{STEPS}# end\naccept:\n- {GROUP}\n"),
        (STEPS.rstrip(), f"{STEPS}accept:\n- {GROUP}\n"),
        (f"---\n{STEPS}...\n", f"---\n{STEPS}accept:\n- {GROUP}\n...\n"),
        (STEPS.replace("\n", "\r\n"), f"{STEPS}accept:\n- {GROUP}\n".replace("\n", "\r\n")),
        (f"accept: # none yet\n{STEPS}", f"accept: [{GROUP}] # none yet\n{STEPS}"),
        (f"accept: []\n{STEPS}", f"accept: [{GROUP}]\n{STEPS}"),
        (f"accept: [a-000000] # é\n{STEPS}", f"accept: [a-000000, {GROUP}] # é\n{STEPS}"),
        (f"accept:\n  - a-000000 # é\n# next\n{STEPS}", f"accept:\n  - a-000000 # é\n  - {GROUP}\n# next\n{STEPS}"),
        (f"accept: [{GROUP}]\n{STEPS}", f"accept: [{GROUP}]\n{STEPS}"),
        ('{"steps": [{"lose-pod": {"name": "a"}}]}', f'{{"accept": ["{GROUP}"], "steps": [{{"lose-pod": {{"name": "a"}}}}]}}'),
    ],
)
def test_accepting_changes_nothing_else(tmp_path: Path, before: str, after: str) -> None:
    plan = written(tmp_path, before)
    accept(plan, [GROUP, GROUP])
    assert Path(plan).read_bytes().decode() == after
    assert GROUP in read_plan(plan).accepted


def test_only_ids_are_accepted(tmp_path: Path) -> None:
    plan = written(tmp_path, STEPS)
    with pytest.raises(InvalidInput, match="expected the id of a group"):
        accept(plan, [GROUP, "x]\nsetup: [y"])
    assert Path(plan).read_text() == STEPS


def kubebuilder_project(folder: Path) -> None:
    account = {"apiVersion": "v1", "kind": "ServiceAccount", "metadata": {"name": "manager", "namespace": "system"}}
    pod = {"serviceAccountName": "manager", "containers": [{"name": "manager", "image": "controller"}]}
    spec = {"selector": {"matchLabels": {"app": "a"}}, "template": {"metadata": {"labels": {"app": "a"}}, "spec": pod}}
    files = {
        "manager/manager.yaml": json.dumps(account | {"apiVersion": "apps/v1", "kind": "Deployment", "spec": spec}),
        "crd/bases/example.com_shops.yaml": CRD,
        "crd/patches/webhook.yaml": CRD.partition("spec:")[0] + "spec: {conversion: {strategy: Webhook}}\n",
        "crd/kustomization.yaml": "resources: [bases/example.com_shops.yaml]\n",
        "rbac/service_account.yaml": json.dumps(account),
        "rbac/metrics_service.yaml": "{apiVersion: v1, kind: Service, metadata: {name: metrics}}",
        "samples/v1_shop.yaml": SHOP,
        "samples/v2_shop.yaml": SHOP.replace("v1", "v2"),
        "samples/kustomization.yaml": "resources: [v1_shop.yaml]\n",
    }
    for name, text in files.items():
        written(folder / "config", text, name)


def test_the_first_plan_of_a_kubebuilder_project(tmp_path: Path) -> None:
    assert generate_first_plan(tmp_path) is None
    kubebuilder_project(tmp_path)
    first = generate_first_plan(tmp_path)
    assert first
    written(tmp_path, first.setup, SETUP)
    plan = read_plan(written(tmp_path, first.text))
    assert [str(each) for each in plan.setup] == [
        "Namespace system",
        "CustomResourceDefinition shops.example.com",
        "ServiceAccount manager",
        "Deployment manager",
    ]
    assert [(each.verb, each.value["apiVersion"]) for each in plan.steps] == [
        (verb, "example.com/v1") for verb in ("create", "delete", "create")
    ]
    assert plan.container.service_account == "system/manager"


def test_init_writes_the_plan_and_names_it(tmp_path: Path, monkeypatch: pytest.MonkeyPatch) -> None:
    kubebuilder_project(tmp_path)
    (tmp_path / "bin").mkdir()
    (tmp_path / "bin/manager").touch()
    monkeypatch.chdir(tmp_path)
    assert CliRunner().invoke(init).exit_code == 0
    project = read_project(tmp_path)
    assert project
    [configured] = project.operators
    operator = read_plan(configured.plan).make_operator([configured.command])
    assert (len(operator.steps), operator.service_account) == (3, "system/manager")


def test_the_namespace_of_a_plan_is_created_and_is_the_default(tmp_path: Path) -> None:
    written(tmp_path, "{apiVersion: v1, kind: Secret, metadata: {name: a}}", "secret.yaml")
    text = f"""namespace: shop
setup: [secret.yaml]
{STEPS}- evict: {{name: a}}
- {{delete: {{apiVersion: v1, kind: Pod}}, select: {{}}}}
- lose-pod: {{name: a, namespace: other}}
- delete: {{apiVersion: v1, kind: Node, metadata: {{name: a}}}}
"""
    plan = read_plan(written(tmp_path, text))
    assert [step.value["metadata"].get("namespace") for step in plan.steps] == ["shop", "shop", "shop", "other", None]
    assert [(each.name, each.metadata.get("namespace")) for each in plan.setup] == [("shop", None), ("a", "shop")]
