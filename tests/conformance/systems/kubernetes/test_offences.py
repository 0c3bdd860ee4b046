"""The offenders of invariants, and which of them a change adds."""

from itertools import product

import pytest

from kubeproof.conformance.run.results.result import InvalidInput
from kubeproof.conformance.systems.kubernetes.invariants import READABLE, read_invariants
from kubeproof.conformance.systems.kubernetes.invariants.static import assess
from tests.conformance.manifests import builders as b

pytestmark = pytest.mark.fast
ALL = 'objects("deployments")'
CONTAINERS = "d.spec.template.spec.containers"
GOOD = f'{CONTAINERS}.all(c, c.image != "bad")'
EACH = {"resources": "deploy", "expression": "object.spec.replicas >= 3"}


def read(given):
    return [each.resolve(READABLE) for each in read_invariants({"rule": given}, "kubeproof.toml", has_tables=True)]


def deploy(name, images="good", replicas=2):
    containers = [{"name": f"c{number}", "image": image} for number, image in enumerate(images.split())]
    return b.workload(name, replicas, pod={"containers": containers})


def list_new(given, old, new, former=None):
    """Return the names of the new offenders, and "" for an offence without one."""
    found = assess(read(given), read(former or given), new, old, ())
    assert not found.searched
    return {"".join(ref.name for ref in finding.objects) for finding in found.findings if finding not in found.inherited}


@pytest.mark.parametrize(
    "given",
    [
        f"{ALL}.all(d, {GOOD})",
        f"{ALL}.all(i, d, {GOOD}) == true",
        f"{ALL}.filter(d, d.spec.replicas > 1).all(d, {GOOD})",
        f"{ALL}.all(d, d.spec.replicas < 2 || {GOOD})",
        f'!{ALL}.exists(d, {CONTAINERS}.exists(c, c.image == "bad"))',
        f'objects("sts").all(d, {GOOD}) && {ALL}.all(d, {GOOD})',
        f'(objects("sts") + {ALL}).all(d, {GOOD})',
        f"{ALL}.size() == 0 || {ALL}.all(d, {GOOD})",
        f"{ALL}.size() > 0 ? {ALL}.all(d, {GOOD}) : true",
        f'{ALL}.map(d, {CONTAINERS}).flatten().all(c, c.image != "bad")',
        f"{ALL}.filter(d, !{GOOD}).size() == 0",
        f"1 > size({ALL}.filter(d, !{GOOD}))",
        f"!({ALL}.filter(d, !{GOOD}).size() > 0)",
        f"{ALL}.filter(d, !{GOOD}) == []",
        f"{ALL}.filter(d, {GOOD}).size() == {ALL}.size()",
        {"resources": "deploy", "variables": {"d": "object"}, "expression": f"variables.{GOOD}"},
    ],
)
def test_each_form_of_a_rule_has_the_same_new_offenders(given):
    old = [deploy("a", "bad"), deploy("b")]
    for first, second in product(["good", "bad"], repeat=2):
        new = [deploy("c"), deploy("b", second), deploy("a", first, replicas=3)]
        assert list_new(given, old, new) == ({"b"} if second == "bad" else set())


@pytest.mark.parametrize(
    ("given", "worse", "no_worse"),
    [
        (f"{ALL}.all(d, {GOOD})", deploy("a", "bad bad"), deploy("a", "bad good")),
        (f"{ALL}.all(d, {GOOD} && d.spec.replicas > 1)", deploy("a", "good", 1), deploy("a", "bad", 3)),
        (f"{ALL}.map(d, d.spec.replicas).sum() > 3", deploy("a", replicas=1), deploy("a", replicas=3)),
        (f'{ALL}.exists(d, d.metadata.name == "a" && d.spec.replicas > 2)', deploy("a", replicas=1), deploy("a")),
        (f"{ALL}.map(d, {CONTAINERS}.map(c, c.image)) == [['good']]", deploy("a", "bad bad"), deploy("a", "bad", 3)),
        (EACH, deploy("a", replicas=1), deploy("a")),
    ],
)
def test_an_old_offence_excuses_no_worse_one(given, worse, no_worse):
    assert list_new(given, [deploy("a", "bad")], [worse])
    assert not list_new(given, [deploy("a", "bad")], [no_worse])


@pytest.mark.parametrize(
    ("former", "offenders"),
    [
        ("true", {"a"}),
        (f"{ALL}.all(d, d.spec.replicas >= 2)", {"a"}),
        (f"{ALL}.all(d, d.spec.replicas >= 3)", set()),
        (f"{ALL}.all(d, d.spec.replicas >= 4)", set()),
        (EACH | {"namespaces": "other"}, {"a"}),
    ],
)
def test_the_base_is_held_to_its_own_invariant(former, offenders):
    objects = [deploy("a", replicas=1)]
    assert list_new(EACH, objects, objects, former) == offenders


@pytest.mark.parametrize("limit", [{"namespaces": "prod-*"}, {"objectSelector": {"matchLabels": {"tier": "top"}}}])
def test_limits_select_objects_and_applications(limit):
    chosen = deploy("a") | {"metadata": {"name": "a", "namespace": "prod-eu", "labels": {"tier": "top"}}}
    assert list_new(EACH | limit, [], [chosen, deploy("b")]) == {"a"}
    count = {"always": f"{ALL}.size() == 2"} | limit
    assert list_new(count, [], [chosen, deploy("b")])
    assert not list_new(count, [], [deploy("b"), b.priority_class("high", 1)])


def test_asking_whether_a_field_exists_reads_no_confidential_value():
    assert not read('objects("cm").all(c, has(c.data))')[0].may_read("data")


def test_replicas_follow_their_autoscaler():
    objects = [deploy("a", replicas=3), b.autoscaler("a", 2, 5)]
    assert list_new(EACH, [], objects) == {"a"}
    assert assess(read(EACH), [], objects, [], ["scale"]).searched


def test_an_old_offender_hides_no_object_for_which_the_expression_fails():
    old = b.workload("a", 1, minReadySeconds=1)
    assert list_new(f"{ALL}.all(d, d.spec.minReadySeconds > 5)", [old], [old, deploy("b")]) == {"b"}


@pytest.mark.parametrize(
    ("given", "message"),
    [
        (f'{ALL}.all(d, "paused" in d.spec || has(d.spec.replica))', "'replica' of DeploymentSpec, did you mean replicas"),
        (f'{ALL}.all(d, !("pasued" in d.spec))', "'pasued'"),
        (f'{ALL}.all(d, d["spec"]["replica"] > 1)', "'replica'"),
        (f"{ALL}.all(d, d.spec.?strategy.orValue({{}}).?typ.hasValue())", "'typ'"),
        (f'({ALL} + objects("sts")).filter(d, true).map(d, d.spec).all(s, has(s.replica))', "'replica'"),
        (f"{ALL}.all(d, has({CONTAINERS}.image))", "'image' of a list"),
        (f"{ALL}.all(d, has({CONTAINERS}[0].image.tag))", "'tag' of string"),
        (f'{ALL}.all(d, d.spec.paused != "true")', "expected a value of type bool"),
        (EACH | {"expression": "readyPods.all(p, has(p.spec.node))"}, "'node' of PodSpec"),
        (EACH | {"expression": "variables.x"}, "variables: expected none, got 'x'"),
        (EACH | {"resources": "deploymnets"}, "did you mean deployments"),
        (EACH | {"namespace": "a"}, "did you mean namespaces"),
        (EACH | {"always": "true"}, "expected either"),
        (EACH | {"objectSelector": {"matchExpressions": {"key": "a", "operator": "In"}}}, "must be specified"),
        ({"resources": "services", "always": "pods == []"}, "expected deployments"),
    ],
)
def test_mistakes_are_found_without_any_object(given, message):
    with pytest.raises(InvalidInput, match=message):
        read(given)


@pytest.mark.parametrize(
    ("expression", "ending"),
    [
        ("variables.all.size() > 2", ": `variables.all.size()` is 2, expected > 2"),
        ("variables.spec.containers.size() > 2", ": `variables.spec.containers.size()` is 2, expected > 2"),
        ('quantity("1Gi").compareTo(quantity("512Mi")) <= 0', "` has the quantity 1Gi, expected <= 512Mi"),
        ('0 < quantity("0.25").compareTo(quantity("2"))', "` has the quantity 250m, expected > 2"),
        ("variables.all.all(c, variables.all.all(d, variables.all.all(e, c != e || c == d)))", "in its entries named c0 and c1"),
    ],
)
def test_a_message_has_the_names_of_variables_and_the_compared_quantities(expression, ending):
    variables = {"spec": "object.spec.template.spec // of pods", "all": "variables.spec.containers"}
    rules = read({"resources": "deploy", "variables": variables, "expression": expression})
    assert assess(rules, rules, [deploy("a", "good good")], [], ()).findings[0].message.endswith(ending)


def test_a_message_does_not_name_another_variable_with_the_same_definition():
    expression = "object.spec.template.spec.containers.size() - variables.spare > 2"
    rules = read({"resources": "deploy", "variables": {"spare": "1", "surge": "1"}, "expression": expression})
    message = assess(rules, rules, [deploy("a", "good good")], [], ()).findings[0].message
    assert message.endswith("containers.size() - (1 )` is 1, expected > 2")
