"""Operators of users: what a pause, a crash and an API server that is behind do to them."""

import json
from contextlib import suppress
from random import Random
from uuid import uuid4

import pytest

from kubeproof.conformance.library.exploring import explore
from kubeproof.conformance.run.limits import Limits
from kubeproof.conformance.run.results.result import InvalidInput
from kubeproof.conformance.run.results.verdict import Verdict
from kubeproof.conformance.scenarios.explore import explore_scenario
from kubeproof.conformance.scenarios.own_model import OwnScenario
from kubeproof.conformance.systems.kubernetes.model.operator import operator_model
from kubeproof.conformance.systems.kubernetes.model.users import send
from kubeproof.impl.apiserver.alone import Alone
from kubeproof.impl.client.requests import create

PODS, MAPS = "/api/v1/namespaces/default/pods", "/api/v1/namespaces/default/configmaps"
SPEC = {"containers": [{"name": "c", "image": "app"}]}


def with_random_name(request):
    if not request("GET", PODS)[1]["items"]:
        request("POST", PODS, {"metadata": {"generateName": "web-"}, "spec": SPEC})


def with_fixed_name(request):
    if not request("GET", PODS)[1]["items"]:
        request("POST", PODS, {"metadata": {"name": "web"}, "spec": SPEC})


def with_old_list(request):
    if not request("GET", f"{PODS}?resourceVersion=0")[1]["items"]:
        request("POST", PODS, {"metadata": {"generateName": "web-"}, "spec": SPEC})


def in_two_steps(request):
    """Once the ConfigMap is there, the pod is taken to be there as well."""
    if not request("GET", MAPS)[1]["items"]:
        request("POST", MAPS, {"metadata": {"name": "web"}})
        request("POST", PODS, {"metadata": {"name": "web"}, "spec": SPEC})


def one_pod(objects):
    """There is at most one pod."""
    return len(objects.all("pods")) <= 1


def has_pod(objects):
    return bool(objects.all("pods"))


def random_name(pauses=1):
    return operator_model(with_random_name, always=[one_pod], recoverable=[has_pod], pauses=pauses)


def fixed_name(pauses=1):
    return operator_model(with_fixed_name, always=[one_pod], recoverable=[has_pod], pauses=pauses)


def old_list(lagging=1):
    return operator_model(with_old_list, always=[one_pod], pauses=0, lagging=lagging)


def two_steps(pauses=1):
    return operator_model(in_two_steps, recoverable=[has_pod], pauses=pauses)


def deleted_pod():
    return operator_model(with_fixed_name, always=[one_pod], recoverable=[has_pod], changes=[("DELETE", f"{PODS}/web")])


def wrong_setup():
    return operator_model(with_fixed_name, setup=[("POST", "/api/v1/pots", {})])


@pytest.mark.parametrize(
    ("model", "settings", "property_"),
    [
        (random_name, {}, "one_pod"),
        (random_name, {"pauses": 0}, None),
        (fixed_name, {"pauses": 2}, None),
        (old_list, {}, "one_pod"),
        (old_list, {"lagging": 0}, None),
        (two_steps, {}, "has_pod"),
        (two_steps, {"pauses": 0}, None),
        (deleted_pod, {}, None),
    ],
)
def test_operators(model, settings, property_):
    found = explore(model, **settings)
    assert (found.verdict.value, found.property) == ("violated" if property_ else "holds", property_), found.text


def test_errors_name_the_request():
    with pytest.raises(InvalidInput, match="POST /api/v1/pots: expected success in the setup, got 404"):
        explore(wrong_setup)


def named(name, **fields):
    return {"metadata": {"name": name}, **fields}


def explored(reconcile, **arguments):
    scenario = OwnScenario("test.py:model", Verdict.HOLDS, build=lambda: operator_model(reconcile, **arguments), list_files=list)
    return explore_scenario("test", scenario, Limits())


def collector(*order):
    """Deletes the pods without a ConfigMap of their name, after listing both in this order."""

    def reconcile(request):
        lists = {path: {each["metadata"]["name"] for each in request("GET", path)[1]["items"]} for path in order}
        for name in sorted(lists[PODS] - lists[MAPS]):
            request("DELETE", f"{PODS}/{name}")

    return reconcile


def pods_stay(objects):
    return not any("deletionTimestamp" in each["metadata"] for each in objects.all("pods"))


DATABASE = [("POST", MAPS, named("web")), ("POST", PODS, named("web", spec=SPEC | {"nodeName": "n"}))]


@pytest.mark.parametrize(("order", "verdict"), [((MAPS, PODS), "violated"), ((PODS, MAPS), "holds")])
def test_the_user_acts_between_two_reads(order, verdict):
    assert explored(collector(*order), always=[pods_stay], changes=DATABASE, replicas=1, pauses=0).verdict.value == verdict


@pytest.mark.parametrize(("pauses", "verdict"), [(1, "violated"), (0, "holds")])
def test_another_replica_acts_between_two_reads_of_a_paused_leader(pauses, verdict):
    def reconcile(request):
        has_map, has_pod = (request("GET", f"{path}/web")[0] == 200 for path in (MAPS, PODS))
        if not has_map:
            for change in [("DELETE", f"{PODS}/web")] if has_pod else DATABASE:
                request(*change)

    found = explored(reconcile, always=[pods_stay], pauses=pauses)
    assert found.verdict.value == verdict
    assert pauses or found.details["bounds"]["pauses"]["dropped"]


def for_a_moment(request):
    if request("GET", f"{MAPS}/done")[0] == 404:
        request("POST", PODS, named("web", spec=SPEC))
        request("DELETE", f"{PODS}/web")
        request("POST", MAPS, named("done"))


def test_a_state_between_two_writes_violates_a_rule_but_is_no_recovery():
    assert explored(for_a_moment, always=[lambda objects: not has_pod(objects)], pauses=0).verdict.value == "violated"
    assert explored(for_a_moment, recoverable=[has_pod], pauses=0).details["steps"] == 0


def test_a_change_may_be_possible_for_a_moment_only():
    label = ("PATCH", f"{PODS}/web", {"metadata": {"labels": {"a": "b"}}})
    assert explored(for_a_moment, always=[one_pod], changes=[label], pauses=0).verdict.value == "holds"


VERSIONS = [{"name": "v1", "served": True, "storage": True, "schema": {"openAPIV3Schema": {"type": "object"}}}]
NAMES = {"kind": "Shop", "plural": "shops", "shortNames": ["sh"]}
SHOP = {"group": "example.com", "scope": "Cluster", "names": NAMES, "versions": VERSIONS}
DEFINE = ("POST", "/apis/apiextensions.k8s.io/v1/customresourcedefinitions", named("shops.example.com", spec=SHOP))
OPEN = ("POST", "/apis/example.com/v1/shops", named("first", apiVersion="example.com/v1", kind="Shop"))


@pytest.mark.parametrize("kind", ["pod", "Pod", "po", "pods.v1.", "PODS"])
def test_kinds_are_named_as_for_kubectl(kind):
    assert explored(with_fixed_name, always=[lambda objects: not objects.all(kind)]).verdict.value == "violated"


@pytest.mark.parametrize(
    ("kind", "definer"),
    [("shops.example.com", "setup"), ("Shop", "changes"), ("sh", "operator"), ("shops.v1.example.com", "setup")],
)
def test_custom_kinds(kind, definer):
    def reconcile(request):
        for change in [DEFINE] * (definer == "operator") + [OPEN]:
            request(*change)

    arguments = {} if definer == "operator" else {definer: [DEFINE]}
    found = explored(reconcile, always=[lambda objects: not objects.all(kind)], **arguments)
    assert (found.verdict.value, "creates Shop first" in str(found.details["evidence"])) == ("violated", True)


def test_rules_get_copies_and_names_of_their_own():
    def empties(objects):
        return all(each.clear() is None for each in objects.all("pods"))

    found = explored(with_fixed_name, always=[empties, lambda _: True, lambda objects: not any(objects.all("pods"))])
    assert found.property == "<lambda>_2"


def sending(*change):
    return lambda request: request(*change)


def remembering():
    created = []

    def reconcile(request):
        if not created:
            created.append(request("POST", PODS, named("web", spec=SPEC)))

    return reconcile


def waiting(request):
    while request("GET", f"{MAPS}/ready")[0] == 404:
        pass


def catching(request):
    with suppress(BaseException):
        request("POST", PODS, {"metadata": {"generateName": "web-"}, "spec": SPEC})


def test_an_operator_may_catch_everything():
    assert explored(catching, always=[one_pod]).property == "one_pod"


@pytest.mark.parametrize(
    ("reconcile", "arguments", "problem"),
    [
        (with_fixed_name, {"always": [lambda objects: not objects.all("pots")]}, "got 'pots', did you mean pods"),
        (with_fixed_name, {"always": [lambda objects: not objects.all("bindings")]}, "expected a built-in kind"),
        (with_fixed_name, {"always": one_pod}, "always: expected a list of functions"),
        (with_fixed_name, {"replicas": 0}, "replicas: expected a whole number of at least 1, got 0"),
        (with_fixed_name, {"setup": ("POST", MAPS, {})}, r"setup\[0\]: expected \(method, path\)"),
        (with_fixed_name, {"changes": [("POST", MAPS, named("Web"))]}, "accepts the change, got 422: ConfigMap"),
        (with_fixed_name, {"changes": [("DELETE", f"{PODS}/wep")]}, 'in some state, got 404: pods "wep" not found'),
        (with_fixed_name, {"changes": [("PATCH", f"{PODS}/web", {"spec": {"hostname": "a"}})]}, "in some state, got 422"),
        (lambda _: None, {}, "it has sent none"),
        (sending("get", PODS), {}, "expected one of the methods GET, .* got 'get'"),
        (sending("GET", f"{PODS}?watch=true"), {}, "got a watch"),
        (sending("POST", MAPS, {"a": {1}}), {}, "expected a value of JSON"),
        (sending("GET", PODS), {}, "expected that the operator or the user changes an object"),
        (sending("GET", "/api/v1/pots"), {"changes": DATABASE}, "GET /api/v1/pots: .* can succeed in some state, got 404"),
        (sending("GET", "/api/v1/namespaces/defualt/pods"), {"changes": DATABASE}, "expected a namespace .* got defualt"),
        (sending("POST", PODS, named("web")), {}, "can succeed in some state, got 422"),
        (sending("POST", "/api/v1/namespaces/kube-system/pods", named("web", spec=SPEC)), {}, "got 403: .* service account"),
        (lambda request: request("POST", MAPS, named(f"a{uuid4()}")), {}, "expected the same requests .* another object"),
        (remembering(), {}, "expected the same requests .* then no further request"),
        (waiting, {}, "expected a pass of at most 199 requests"),
    ],
)
def test_mistakes_are_errors(reconcile, arguments, problem):
    with pytest.raises(InvalidInput, match=problem) as error:
        explored(reconcile, **{"always": [one_pod], "pauses": 0, **arguments})
    assert "\n" not in str(error.value)


@pytest.mark.parametrize(
    ("reconcile", "rules", "problem"),
    [
        ("1 / 0", "always=[bool]", "own.py:2: ZeroDivisionError"),
        ("request('POST', *NEW)", "always=[lambda objects: iter(objects.all('pods'))]", "expected .* True or False"),
        ("request('POST', *NEW)", "recoverable=[lambda objects: objects.all('pods')]", "expected .* True or False"),
    ],
)
def test_errors_in_functions_of_the_user(tmp_path, reconcile, rules, problem):
    lines = ["import kubeproof", f"def reconcile(request): {reconcile}", f"NEW = {DATABASE[0][1:]}"]
    (tmp_path / "own.py").write_text("\n".join([*lines, f"def model(): return kubeproof.operator_model(reconcile, {rules})"]))
    with pytest.raises(InvalidInput, match=problem):
        explore(tmp_path / "own.py")


def test_without_rules_nothing_holds():
    assert explored(with_fixed_name).verdict.value == "unknown"


def histories(reconcile, changes, made=()):
    """The oracle: the objects after each request, in every order of the changes and one pass, on a new server each time."""
    server = Alone(lambda: "2026-01-01T00:00:00Z", Random(1))
    server.handle(create("/api/v1/namespaces/default/serviceaccounts", named("default")))
    left, waits = list(changes), list(made)

    def serve(*change):
        response = server.handle(send(*change).to_request())
        return response.code, json.loads(json.dumps(response.body))

    def request(*change):
        for _ in range(waits.pop(0)):
            serve(*left.pop(0))
        return serve(*change)

    try:
        reconcile(request)
    except IndexError:
        for count in range(len(left) + 1):
            yield from histories(reconcile, changes, (*made, count))
    yield frozenset((path, each["metadata"]["name"]) for path in (MAPS, PODS) for each in serve("GET", path)[1]["items"])


def test_every_interleaving_with_the_user_is_explored():
    def reconcile(request):
        if request("POST", MAPS, named("once"))[0] == 201:
            counts = [len(request("GET", path)[1]["items"]) for path in (MAPS, PODS, MAPS)]
            request("POST", MAPS, named("".join(map(str, counts))))

    def note(objects):
        kinds = (MAPS, "configmaps"), (PODS, "pods")
        found.add(frozenset((path, each["metadata"]["name"]) for path, kind in kinds for each in objects.all(kind)))
        return True

    def results(states):
        return {name for each in states for _, name in each if name.isdigit()}

    found, changes = set(), [*DATABASE, ("DELETE", f"{MAPS}/web")]
    assert explored(reconcile, always=[note], changes=changes, pauses=0).verdict.value == "holds"
    expected = set(histories(reconcile, changes))
    assert expected <= found
    assert results(found) == results(expected) >= {"101", "112", "211"}


@pytest.mark.parametrize(("reconcile", "pods"), [(with_random_name, 2), (with_fixed_name, 1)])
def test_the_reference_alone_agrees(reconcile, pods):
    """Another pass runs between the list and the write of the first one."""
    server = Alone(lambda: "2026-01-01T00:00:00Z", Random(1))
    server.handle(create("/api/v1/namespaces/default/serviceaccounts", {"metadata": {"name": "default"}}))

    def request(method, path, value=None):
        answer = server.handle(send(method, path, value).to_request())
        return answer.code, json.loads(json.dumps(answer.body))

    def interrupted(method, path, value=None):
        if method == "POST":
            reconcile(request)
        return request(method, path, value)

    reconcile(interrupted)
    assert len(request("GET", PODS)[1]["items"]) == pods
