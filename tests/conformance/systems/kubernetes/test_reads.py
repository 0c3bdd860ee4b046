"""The fields that an invariant may read. The oracle changes one field at a time, and evaluates the expression again."""

import copy
import itertools

import pytest

from kubeproof.conformance.systems.kubernetes.invariants import read_invariants
from kubeproof.conformance.systems.kubernetes.invariants.reads import find_reads
from kubeproof.conformance.systems.kubernetes.invariants.simplifications import Simplification
from kubeproof.impl.apiserver.cel.programs import Budget
from kubeproof.impl.apiserver.cel.values import EvaluationError

POD = {
    "apiVersion": "v1",
    "kind": "Pod",
    "metadata": {"name": "web-1", "labels": {"app": "web", "example.com/tier": "front"}},
    "spec": {"nodeName": "node-1", "containers": [{"name": "web", "image": "web:1"}]},
    "status": {"phase": "Running", "conditions": [{"type": "Ready", "status": "True"}]},
}
SOURCES = [
    'objects("pods")',
    'objects("pods").filter(q, q.spec.nodeName != "")',
    '(objects("pods") + objects("po"))',
    '[objects("pods")][0]',
    '[objects("pods")].flatten()',
    'objects("pods").sortBy(q, q.metadata.name).reverse()',
    'objects("pods").transformMap(i, q, q).transformList(i, q, q)',
    'objects("pods").map(q, {"pod": q}).map(m, m["pod"])',
    '(true ? objects("pods") : [])',
    'objects("pods").first().optMap(q, [q]).orValue([])',
]
VALUES = [
    "p",
    "p.status",
    "p.status.phase",
    'p["status"]["phase"]',
    'p.?status.?phase.orValue("")',
    "has(p.status.phase)",
    "p.status.?phase.hasValue()",
    '"phase" in p.status',
    "p.status.size()",
    "p.metadata.labels.map(key, key)",
    "p.metadata.labels.transformList(key, value, value)",
    'p.metadata.labels["example.com/tier"]',
    'p.metadata.labels["a" + "pp"]',
    'p.status.conditions.exists(c, c.type == "Ready" && c.status == "True")',
    "p.status.conditions[0].status",
    '{"type": "Ready", "status": "True"} in p.status.conditions',
    "p.spec.containers.map(c, c.image)",
    "dyn(p).spec.nodeName",
]


def read(rule):
    [invariant] = read_invariants({"rule": rule}, "rules", has_tables=True)
    return invariant.resolve()


def change_each_field(value, path):
    """Yield the path of each field, with copies of the value in which that field is different or absent."""
    for key in value if isinstance(value, dict) else range(len(value)):
        inner_path = f"{path}.{key}" if isinstance(key, str) else path
        if isinstance(value[key], str):
            changes = [(inner_path, "other")]
            yield inner_path, {name: inner for name, inner in value.items() if name != key}
        else:
            changes = change_each_field(value[key], inner_path)
        for changed_path, inner in changes:
            changed = copy.copy(value)
            changed[key] = inner
            yield changed_path, changed


def evaluate(invariant, pod):
    variables = invariant.bind(lambda _: [pod]) | {'objects("po")': [pod]}
    try:
        return invariant.program.evaluate(variables, Budget())
    except EvaluationError:
        return "an error"


@pytest.mark.parametrize("source", SOURCES)
def test_a_field_that_changes_the_value_is_read(source):
    for value in VALUES:
        invariant = read(f"dyn({source}.map(p, {value}))")
        expected = evaluate(invariant, POD)
        assert expected != "an error"
        decisive = [path for path, pod in change_each_field(POD, "pods") if evaluate(invariant, pod) != expected]
        assert decisive, value
        assert [*itertools.filterfalse(find_reads(invariant).includes, decisive)] == [], value


def test_a_search_in_a_field_without_a_schema_reads_its_items():
    invariant = read('objects("widgets.example.com").all(w, "a" in w.spec.members)')
    assert find_reads(invariant).whole == {"widgets.example.com.spec.members"}


@pytest.mark.parametrize(
    ("rule", "read_field", "unread_field"),
    [
        ('objects("pods").size() < 3', "pods", "pods.status"),
        ('objects("pods").size() < 3', "pods", "deployments"),
        ('objects("po").filter(p, has(p.spec.nodeName)).size() < 3', "pods.spec.nodeName", "pods.spec.containers"),
        ('objects("pods").all(p, p.status.conditions.size() < 3)', "pods.status.conditions", "pods.status.phase"),
        ('objects("pods").all(p, p.spec.containers.all(c, c.name != ""))', "pods.spec", "pods.spec.containers.image"),
        ('objects("deploy")[0].status.?replicas.orValue(0) < 3', "*.status.replicas", "replicasets.status.replicas"),
        ('objects("deploy")[0].status.replicas < 3', "deployments.status", "deployments.status.replica"),
        ('objects("pods").all(p, !("a" in p.metadata.labels))', "pods.metadata.labels.a", "pods.metadata.labels.b"),
        ({"resources": ["sts"], "always": "readyPods.size() > 0"}, "pods.status.conditions", "statefulsets.status"),
        ({"resources": ["sts"], "always": "pods.size() > object.spec.replicas"}, "statefulsets.spec", "pods.status"),
        (
            {"objectSelector": {"matchLabels": {"tier": "web"}}, "always": 'objects("pods").size() < 3'},
            "pods.metadata.labels.tier",
            "pods.metadata.labels.app",
        ),
    ],
)
def test_a_field_that_is_not_named_is_not_read(rule, read_field, unread_field):
    simplification = Simplification("example", "reduction", "It changes two fields.", fields=(read_field, unread_field))
    assert simplification.list_read_fields(read(rule)) == [read_field]
    assert simplification.is_read_by(read(rule))
    assert not Simplification("other", "reduction", "It changes one field.", fields=(unread_field,)).is_read_by(read(rule))


def test_a_slice_of_conditions_depends_on_more_than_the_chosen_type():
    rule = 'objects("nodes").all(n, n.status.conditions{}.exists(c, c.type == "Ready"))'
    whole, sliced = [find_reads(read(rule.format(part))) for part in ("", ".slice(0, 1)")]
    assert whole.list_condition_types("nodes") == {"Ready"}
    assert sliced.list_condition_types("nodes") != {"Ready"}


@pytest.mark.parametrize(("operation", "is_spelt"), [("{} == {}", False), ("{} < {}", True), ("{}.contains({})", True)])
def test_only_equality_with_another_field_does_not_depend_on_spelling(operation, is_spelt):
    test = operation.format("p.spec.nodeName", "p.metadata.labels.app")
    assert bool(find_reads(read(f'objects("pods").all(p, {test})')).list_text_operations("pods.spec.nodeName")) == is_spelt
