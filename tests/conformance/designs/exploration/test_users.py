"""The users' steps of a design, and its samples. The reference's API server is the oracle: each step is sent to it."""

import json
import re
from base64 import b64decode
from random import Random

import pytest

from kubeproof.conformance.designs.checker.mapping import DesignMapping
from kubeproof.conformance.designs.exploration.samples import identify, read_samples
from kubeproof.conformance.designs.exploration.stand_ins import StandIns
from kubeproof.conformance.designs.exploration.users import Users
from kubeproof.conformance.proofs.custom_file import import_declaration
from kubeproof.conformance.run.limits import Limits
from kubeproof.conformance.run.results.result import InvalidInput
from kubeproof.conformance.systems.kubernetes.in_process.server import ReportingServer

HEAD = 'from kubeproof.spec import Design, Name\ndesign = Design("sample")\nText = design.value("Text")\n'
SPEC = "{restartPolicy: Never, containers: [{name: c, image: i}]}"
NODE = "apiVersion: v1\nkind: Node\nmetadata: {name: n1}\n"
POD = (
    "apiVersion: v1\nkind: Pod\nmetadata: {name: p, labels: {app: a}}\nspec: {nodeName: n1, containers: [{name: c, image: i}]}\n"
)
JOB = f"apiVersion: batch/v1\nkind: Job\nmetadata: {{name: j}}\nspec: {{template: {{spec: {SPEC}}}}}\n"
MAP = "apiVersion: v1\nkind: ConfigMap\nmetadata: {name: m}\ndata: {colour: red}\n"
SECRET = "apiVersion: v1\nkind: Secret\nmetadata: {name: s}\n"
VOLUME = """apiVersion: v1
kind: PersistentVolume
metadata: {name: v}
spec: {capacity: {storage: 1Gi}, accessModes: [ReadWriteOnce], csi: {driver: disk.example, volumeHandle: d}}
"""
DEPLOYMENT = """apiVersion: apps/v1
kind: Deployment
metadata: {name: d}
spec:
  selector: {matchLabels: {app: a}}
  template: {metadata: {labels: {app: a}}, spec: {containers: [{name: c, image: "web:9"}]}}
"""
SAMPLES = {"nodes": NODE, "pods": POD, "jobs.batch": JOB, "deployments.apps": DEPLOYMENT, "configmaps": MAP, "secrets": SECRET}


@pytest.fixture(autouse=True)
def _keep_values(monkeypatch):
    """The data of ConfigMaps would be placeholders, which test_stand_ins.py covers."""
    monkeypatch.setattr(StandIns, "replace", lambda _, value, *__: value)


class Cluster:
    """An API server with the samples of a design, and no controller."""

    def __init__(self, folder, design, *samples):
        (folder / "design.py").write_text(HEAD + design)
        if samples:
            (folder / "design.yaml").write_text("---\n".join(samples))
        self.stored = {}
        self.former = {}
        self.api = ReportingServer(lambda: "2026-01-01T00:00:00Z", Random(1), self.note)
        with import_declaration(str(folder / "design.py")) as found:
            self.users = Users(found, DesignMapping(found), read_samples(found, None, Limits()), [*self.stored.values()])
        self.users.set_up(self.api.handle)

    def note(self, write):
        key = identify(write.value)
        self.stored.pop(key, None)
        (self.former if write.new is None else self.stored)[key] = write.value

    @property
    def steps(self):
        return {step.sentence: step for step in self.users.list_steps(self.stored.values(), self.former.values())}

    def take(self, *sentences):
        for sentence in sentences:
            for request in self.steps[sentence].requests:
                response = self.api.handle(request)
                assert response.code < 400, response.body["message"]
        return response.body

    def get(self, kind, name):
        return next((value for key, value in self.stored.items() if (key[0], key[2]) == (kind, name)), None)


def declare(resource, type_, path, users='"update"'):
    kind = f'Thing = design.kind("Thing", resource="{resource}", users=["create", "delete"])\n'
    return f'{kind}Thing.field("f", {type_}, {path!r}, users=[{users}])\n'


def read(value, *keys):
    for key in keys:
        value = value.get(key) if isinstance(key, str) else value[key]
    return value


@pytest.mark.parametrize(
    ("resource", "type_", "path", "changes", "keys", "expected"),
    [
        ("jobs.batch", "bool", "spec.suspend", ["f=true"], ("spec", "suspend"), True),
        ("pods", "Text", "status.podIP", ["f=10.1.0.1", "f=10.1.0.2"], ("status", "podIPs"), [{"ip": "10.1.0.2"}]),
        ("jobs.batch", "bool", "spec.backoffLimit", ["f=false"], ("spec", "backoffLimit"), 0),
        (
            "jobs.batch",
            "bool",
            "status.conditions[type=Complete].status",
            ["f=true"],
            ("status", "conditions", 0, "status"),
            "True",
        ),
        (
            "jobs.batch",
            "bool",
            "status.conditions[type=Failed].status",
            ["f=true"],
            ("status", "conditions", 0, "type"),
            "Failed",
        ),
        (
            "nodes",
            "bool",
            "spec.taints[key=a.b/c].effect",
            ["f=true"],
            ("spec", "taints"),
            [{"key": "a.b/c", "effect": "NoExecute"}],
        ),
        ("nodes", "bool", "spec.taints[key=a.b/c].effect", ["f=true", "f=false"], ("spec", "taints"), None),
        ("nodes", "bool", "spec.taints[key=a.b/c]", ["f=true"], ("spec", "taints", 0, "key"), "a.b/c"),
        ("nodes", "bool", "spec.taints[key=a.b/c]", ["f=true", "f=false"], ("spec", "taints"), None),
        (
            "nodes",
            "bool",
            "status.conditions[type=Ready].status",
            ["f=true", "f=false"],
            ("status", "conditions", 0, "status"),
            "False",
        ),
        ("nodes", "bool", "metadata.annotations.a.b/c", ["f=true"], ("metadata", "annotations", "a.b/c"), "true"),
        ("pods", "Text", "metadata.labels.app", ["f=a2"], ("metadata", "labels"), {"app": "a2"}),
        ("pods", "Text", "metadata.labels.app", ["f=None"], ("metadata", "labels"), None),
        ("pods", 'design.value("Ip", "10.1.0.1")', "status.podIP", ["f=10.1.0.1"], ("status", "podIPs"), [{"ip": "10.1.0.1"}]),
        ("deployments.apps", 'design.value("Count", "0", "2")', "spec.replicas", ["f=2"], ("spec", "replicas"), 2),
        (
            "deployments.apps",
            'design.value("Way", "Recreate")',
            "spec.strategy.type",
            ["f=Recreate"],
            ("spec", "strategy"),
            {"type": "Recreate"},
        ),
        (
            "deployments.apps",
            "Text",
            "spec.template.spec.containers[0].image",
            ["f=web:10"],
            ("spec", "template", "spec", "containers", 0, "name"),
            "c",
        ),
        ("configmaps", "{Name: Text}", "data", ["f[colour]=red2"], ("data",), {"colour": "red2"}),
        ("configmaps", "{Name: Text}", "data", ["f[colour]=None"], ("data",), None),
        (
            "configmaps",
            '{design.value("Key", "size"): bool}',
            "data",
            ["f[size]=true"],
            ("data",),
            {"colour": "red", "size": "red"},
        ),
        (
            "nodes",
            '{design.value("Key", "x", "y"): bool}',
            "spec.taints[*].key",
            ["f[x]=true", "f[y]=true", "f[x]=false"],
            ("spec", "taints"),
            [{"key": "y", "effect": "NoExecute"}],
        ),
        (
            "nodes",
            '{design.value("Key", "x", "y"): bool}',
            "status.volumesInUse",
            ["f[x]=true", "f[y]=true"],
            ("status", "volumesInUse"),
            ["x", "y"],
        ),
    ],
)
def test_users_write_a_field_without_any_hint(tmp_path, resource, type_, path, changes, keys, expected):
    cluster = Cluster(tmp_path, declare(resource, type_, path), SAMPLES[resource])
    for change in changes:
        [sentence] = [each for each in cluster.steps if each.startswith(f"a user sets {change} in ")]
        stored = cluster.take(sentence)
        assert sentence not in cluster.steps, "the design must read the value that was written"
    assert read(stored, *keys) == expected


def test_the_data_of_a_secret_is_encoded(tmp_path):
    cluster = Cluster(tmp_path, declare("secrets", 'design.value("Word", "open")', "data.password"), SECRET)
    assert b64decode(cluster.take("a user sets f=open in Secret s")["data"]["password"]) == b"open"


def test_a_volume_in_use_is_that_of_the_samples(tmp_path):
    cluster = Cluster(tmp_path, declare("nodes", "bool", "status.volumesInUse"), NODE, VOLUME)
    node = cluster.take("a user sets f=true in Node n1")
    assert node["status"]["volumesInUse"] == ["kubernetes.io/csi/disk.example^d"]
    assert node["metadata"]["annotations"] == {"volumes.kubernetes.io/controller-managed-attach-detach": "true"}


def test_a_claim_is_bound_to_the_volume_that_it_names(tmp_path):
    claim = "apiVersion: v1\nkind: PersistentVolumeClaim\nmetadata: {name: c}\n"
    claim += "spec: {volumeName: v, accessModes: [ReadWriteOnce], resources: {requests: {storage: 1Gi}}}\n"
    cluster = Cluster(tmp_path, declare("nodes", "bool", "spec.unschedulable"), VOLUME, claim)
    volume = cluster.get("PersistentVolume", "v")
    stored = cluster.get("PersistentVolumeClaim", "c")
    assert volume["spec"]["claimRef"]["uid"] == stored["metadata"]["uid"]
    assert volume["status"]["phase"] == stored["status"]["phase"] == "Bound"


def test_users_write_the_texts_and_the_samples_that_a_field_is_compared_with(tmp_path):
    design = declare("configmaps", "Name", "data.colour") + (
        'Node = design.kind("Node", resource="nodes")\n'
        "@design.invariant\ndef apart(thing: Thing, node: Node):\n    return (thing.f != node.name) & (thing.f != 'blue')\n"
    )
    sentences = [each for each in Cluster(tmp_path, design, MAP, NODE).steps if " sets " in each]
    assert sorted(sentences) == [f"a user sets f={value} in ConfigMap m" for value in ("None", "blue", "n1")]


def test_a_field_that_users_only_set_at_creation_varies_there(tmp_path):
    cluster = Cluster(tmp_path, declare("pods", "Name", "spec.nodeName", '"create"'), POD)
    assert [*cluster.steps] == ["a user deletes Pod p", "a user deletes Pod p by force"]
    assert cluster.take("a user deletes Pod p")["metadata"]["deletionGracePeriodSeconds"] == 30
    assert "nodeName" not in cluster.take("the kubelet removes Pod p", "a user creates Pod p with f=None")["spec"]


def test_such_a_field_also_varies_if_users_cannot_delete_the_sample(tmp_path):
    design = declare("configmaps", "Text", "data.colour", users='"create"').replace(', "delete"', "")
    cluster = Cluster(tmp_path, design, MAP)
    assert [*cluster.steps] == ["a user creates ConfigMap m-new", "a user creates ConfigMap m-new with f=None"]
    assert "data" not in cluster.take("a user creates ConfigMap m-new with f=None")


def test_the_hints(tmp_path):
    hinted = MAP + "x-values: {f: [blue], metadata.labels.tier: [web]}\nx-with: {f: {data: {changed: 'yes'}}}\n"
    cluster = Cluster(
        tmp_path, declare("configmaps", "Text", "data.colour"), hinted, NODE + "x-fixed: true\n", POD + "x-absent: true\n"
    )
    assert {*cluster.steps} == {
        "a user creates Pod p",
        "a user deletes ConfigMap m",
        "a user sets f=blue in ConfigMap m",
        "a user sets f=None in ConfigMap m",
        "a user sets metadata.labels.tier=web in ConfigMap m",
    }
    assert cluster.take("a user sets f=blue in ConfigMap m")["data"] == {"colour": "blue", "changed": "yes"}


@pytest.mark.parametrize(
    ("type_", "hint", "expected"),
    [
        ('design.value("Colour", "red", "green", "blue")', "x-values", {"green", "blue", "None"}),
        ('design.value("Colour", "red", "green", "blue")', "x-only", {"blue", "None"}),
        ("Text", "x-values", {"green", "blue", "None"}),
        ("Text", "x-only", {"blue", "None"}),
    ],
)
def test_one_hint_adds_to_the_values_of_the_design_and_the_other_replaces_them(tmp_path, type_, hint, expected):
    design = declare("configmaps", type_, "data.colour")
    design += "@design.invariant\ndef is_not_green(thing: Thing):\n    return thing.f != 'green'\n"
    cluster = Cluster(tmp_path, design, MAP + f"{hint}: {{f: [blue]}}\n")
    assert {each for each in cluster.steps if " sets " in each} == {f"a user sets f={each} in ConfigMap m" for each in expected}


@pytest.mark.parametrize(("hint", "expected"), [("x-values", ["green", "blue"]), ("x-only", ["blue"])])
def test_the_hints_also_choose_the_values_of_a_decision(tmp_path, hint, expected):
    design = 'Colour = design.value("Colour", "red", "green", "blue")\n' + declare("configmaps", "Colour", "data.colour", "")
    design += "@design.user\ndef paint(do):\n    do.update(do.get(Thing), f=do.any(Colour))\n"
    sentences = [each for each in Cluster(tmp_path, design, MAP + f"{hint}: {{f: [blue]}}\n").steps if " sets " in each]
    assert sentences == [f"a user (paint) sets f={each} in ConfigMap m" for each in expected]


def test_a_finalizer_is_added_and_removed_among_others(tmp_path):
    design = 'Map = design.kind("Map", resource="configmaps")\nMap.finalizer("kept", "a.b/kept", users=["update"])\n'
    cluster = Cluster(tmp_path, design, MAP.replace("{name: m}", "{name: m, finalizers: [a.b/other]}"))
    assert cluster.take("a user sets kept=true in ConfigMap m")["metadata"]["finalizers"] == ["a.b/other", "a.b/kept"]
    assert cluster.take("a user sets kept=false in ConfigMap m")["metadata"]["finalizers"] == ["a.b/other"]


def test_users_finalize_a_namespace_for_its_controller(tmp_path):
    design = 'Space = design.kind("Space", resource="namespaces", users=["create", "delete"])\n'
    design += 'Space.finalizer("held", "kubernetes", users=["create", "update"])\n'
    cluster = Cluster(tmp_path, design, "{apiVersion: v1, kind: Namespace, metadata: {name: shop}}")
    assert cluster.take("a user deletes Namespace shop")["spec"] == {"finalizers": ["kubernetes"]}
    cluster.take("a user sets held=false in Namespace shop")
    assert cluster.get("Namespace", "shop") is None


DECISIONS = """
Job = design.kind("Job", resource="jobs.batch")
Job.field("paused", bool, "spec.suspend")
Map = design.kind("Map", resource="configmaps", owner=Job, template="{name}-notes", users=["create", "delete"])
Map.field("colour", Text, "data.colour")

@design.user
def annotate(do):
    job = do.get(Job, paused=False)
    do.missing(Map, owner=job)
    do.create(Map, name=job.name, owner=job, colour=do.any(Text))
    do.update(job, paused=True)

@design.user
def resume(do):
    do.update(do.get(Job, uid=do.removed(Map).owner), paused=False)
"""


def test_a_decision_of_users_is_taken_up_to_each_write_while_its_guards_hold(tmp_path):
    cluster = Cluster(tmp_path, DECISIONS, JOB, MAP.replace("name: m", "name: m-notes") + "x-absent: true\n")
    first = "a user (annotate) creates ConfigMap j-notes with owner=Job j, colour=red"
    both = f"{first}, and sets paused=true in Job j"
    assert [each for each in cluster.steps if "(" in each] == [first, both]
    job = cluster.take(both)
    assert job["spec"]["suspend"]
    assert cluster.get("ConfigMap", "j-notes")["metadata"]["ownerReferences"][0]["uid"] == job["metadata"]["uid"]
    assert not [each for each in cluster.steps if "(" in each]
    cluster.take("a user deletes ConfigMap j-notes")
    assert not cluster.take("a user (resume) sets paused=false in Job j")["spec"]["suspend"]
    assert "ownerReferences" not in cluster.take("a user creates ConfigMap j-notes")["metadata"]


def declare_creation(arguments):
    return f"""
Map = design.kind("Map", resource="configmaps")
Map.field("colour", Text, "data.colour")
Map.field("labels", {{Text: Text}}, "metadata.labels")
Map.finalizer("held", "example.com/held")

@design.user
def add(do):
    do.create(Map, {arguments})
"""


@pytest.mark.parametrize("arguments", ["name=do.any(Name)", ""])
def test_a_decision_creates_each_sample_with_its_own_contents(tmp_path, arguments):
    names = {"small": "m", "medium": "n1", "large": "n1"}
    samples = [MAP.replace("m}", f"{name}}}").replace("colour: red", f"size: {size}") for size, name in names.items()]
    cluster = Cluster(tmp_path, declare_creation(arguments), *(each + "x-absent: true\n" for each in samples))
    created = [json.loads(step.requests[0].body) for step in cluster.steps.values()]
    assert {each["data"]["size"]: each["metadata"]["name"] for each in created} == names


def test_a_decision_creates_an_object_without_the_declared_fields_that_it_does_not_set(tmp_path):
    sample = MAP.replace("name: m", "name: m, labels: {a: b}, finalizers: [example.com/held]").replace("red", "red, size: big")
    cluster = Cluster(tmp_path, declare_creation('name="m", labels={"c": "d"}'), sample + "x-absent: true\n")
    created = cluster.take(*cluster.steps)
    assert created["data"] == {"size": "big"}
    assert created["metadata"]["labels"] == {"c": "d"}
    assert "finalizers" not in created["metadata"]


@pytest.mark.parametrize(
    "hints", ["x-values: {f: [blue]}", "x-only: {data.colour: [blue]}", "x-fixed: true\nx-values: {data.size: [big]}"]
)
def test_values_that_no_user_would_write_are_invalid(screen, tmp_path, hints):
    with pytest.raises(InvalidInput, match=r"x-(values|only): ") as raised:
        Cluster(tmp_path, declare("configmaps", "Text", "data.colour", users=""), f"{MAP}{hints}\n")
    screen(str(raised.value))


def test_an_absent_sample_that_users_cannot_create_is_invalid(screen, tmp_path):
    with pytest.raises(InvalidInput, match="x-absent: ") as raised:
        Cluster(tmp_path, 'design.kind("Map", resource="configmaps", users=["delete"])', MAP + "x-absent: true\n")
    screen(str(raised.value))


def test_no_sample_is_advised_for_what_the_controller_creates(screen, tmp_path):
    cluster = Cluster(tmp_path, declare_creation('name="m"').replace("design.user", "design.controller"))
    screen(cluster.users.advise_on_samples(["configmaps", "pods"]), match="watches pods, ")


def test_a_kind_without_a_sample_gets_a_bare_one_or_advice(tmp_path):
    design = 'design.kind("Space", resource="namespaces", users=["create", "delete"])\n'
    design += 'design.kind("Set", resource="replicasets.apps", users=["create"])\n'
    cluster = Cluster(tmp_path, design)
    assert [*cluster.steps] == ["a user creates Namespace sample", "a user creates ReplicaSet sample"]
    cluster.take("a user creates Namespace sample")
    step = cluster.steps["a user creates ReplicaSet sample"]
    assert cluster.api.handle(*step.requests).code == 422
    assert step.advice == f"add a ReplicaSet to {tmp_path / 'design.yaml'}"


def test_a_pod_without_a_sample_is_made_from_a_template_and_is_bound_once(tmp_path):
    cluster = Cluster(tmp_path, declare("pods", "bool", "spec.nodeName"), DEPLOYMENT, NODE)
    assert cluster.take("a user creates Pod sample")["metadata"]["labels"] == {"app": "a"}
    cluster.take("a user sets f=true in Pod sample")
    assert cluster.get("Pod", "sample")["spec"]["nodeName"] == "n1"
    assert not [each for each in cluster.steps if " sets " in each]


def test_samples_are_read_as_kubectl_saves_them_from_another_cluster(tmp_path):
    (tmp_path / "other").mkdir()
    owned = POD.replace("name: p,", "name: p, ownerReferences: [{apiVersion: batch/v1, kind: Job, name: j}],")
    service = "apiVersion: v1\nkind: Service\nmetadata: {name: s}\nspec: {ports: [{port: 80}]}\n"
    design = declare("jobs.batch", "bool", "spec.suspend")
    other = Cluster(tmp_path / "other", design, NODE, MAP, owned + "status: {phase: Running}\n", service, JOB)
    items = [other.get("Pod", "p"), other.get("Service", "s"), other.get("Job", "j")]
    text = json.dumps({"apiVersion": "v1", "kind": "List", "items": items}).replace(
        '"namespace": "default"', '"namespace": "shop"'
    )

    cluster = Cluster(tmp_path, design, f"$ kubectl get pod,service,job -o json\n{text}\n")
    pod = cluster.stored["Pod", "shop", "p"]
    assert pod["status"]["phase"] == "Running"
    assert (
        pod["metadata"]["ownerReferences"][0]["uid"] == cluster.get("Job", "j")["metadata"]["uid"] != items[2]["metadata"]["uid"]
    )


BAD_SAMPLES = {
    "a misspelt hint": (MAP + "x-absnet: true\n", 5, "x-absnet"),
    "a hint that is no boolean": (MAP + "x-fixed: 3\n", 5, "x-fixed"),
    "absent and fixed": (MAP + "x-absent: true\nx-fixed: true\n", 6, "x-fixed"),
    "values that are no map": (MAP + "x-values: [a]\n", 5, "x-values"),
    "values of an unknown field": (MAP + "x-values:\n  g: [a]\n", 6, "x-values.g"),
    "values of the name": (MAP + "x-values:\n  metadata.name: [a]\n", 6, "x-values.metadata.name"),
    "values that are no list": (MAP + "x-values:\n  f: blue\n", 6, "x-values.f"),
    "values of another type": (MAP + "x-values:\n  immutable: [maybe]\n", 6, "x-values.immutable"),
    "a field in two hints": (MAP + "x-values: {f: [a]}\nx-only: {f: [b]}\n", 6, "x-only"),
    "a patch that is no map": (MAP + "x-with:\n  f: 1\n", 6, "x-with.f"),
    "a patch of an unknown field": (MAP + "x-with:\n  f: {dato: {a: b}}\n", 6, "x-with.f"),
    "a patch of the name": (MAP + "x-with:\n  f: {metadata: {name: other}}\n", 6, "x-with.f"),
    "a repeated name": (MAP + "---\n" + MAP, 8, "metadata.name"),
    "an unknown field": (MAP.replace("data", "dato").replace("metadato", "metadata"), 4, "dato"),
    "an unknown kind": (MAP.replace("ConfigMap", "ConfigMop"), 2, "kind"),
    "a custom kind": (MAP.replace("v1", "example.com/v1"), 2, "kind"),
    "no name": (MAP.replace("{name: m}", "{}"), 3, "metadata.name"),
    "no owner": (
        MAP.replace("name: m", "name: m, ownerReferences: [{apiVersion: v1, kind: Pod, name: q}]"),
        3,
        "ownerReferences",
    ),
    "a rejected value": (JOB.replace("Never", "Always"), 4, "spec.template.spec.restartPolicy"),
    "the same if absent": (JOB.replace("Never", "Always") + "x-absent: true\n", 4, "spec.template.spec.restartPolicy"),
    "a wrong status": (NODE + "status:\n  addresses: 4\n", 5, "status.addresses"),
    "no YAML": ("a: [\n", 2, "YAML"),
}


@pytest.mark.parametrize(("samples", "line", "field"), BAD_SAMPLES.values(), ids=BAD_SAMPLES)
def test_a_bad_sample_gets_one_line_with_its_place(screen, tmp_path, samples, line, field):
    with pytest.raises(InvalidInput) as raised:
        Cluster(tmp_path, declare("configmaps", "Text", "data.colour"), samples)
    assert str(raised.value).startswith(f"{tmp_path / 'design.yaml'}:{line}: ")
    assert field in str(raised.value).partition(f":{line}: ")[2]
    assert "\n" not in str(raised.value)
    screen(re.sub("YAML: .*", "YAML: ...", str(raised.value)))  # PyYAML has other words without libyaml.


@pytest.mark.parametrize(
    ("resource", "path", "place"),
    [("jobs", "spec.suspend", "4: Thing: resource"), ("jobs.batch", "spec.suspended", "5: Thing.f")],
)
def test_a_resource_or_path_that_does_not_exist_is_invalid(screen, tmp_path, resource, path, place):
    with pytest.raises(InvalidInput, match=f"design.py:{place}: ") as raised:
        Cluster(tmp_path, declare(resource, "bool", path))
    screen(str(raised.value))
