"""The default test of responses: which scripts it sends, what they may touch, and what its recording shows."""

import gzip
import json
import signal
import subprocess
import tomllib

import pytest
from click.testing import CliRunner

import kubeproof
from kubeproof.conformance.check import check_file
from kubeproof.conformance.cli.main import cli
from kubeproof.conformance.conform import responses
from kubeproof.conformance.record.kubernetes import cleanup, runner
from kubeproof.conformance.record.kubernetes.client import Client, HttpResponse
from kubeproof.conformance.record.kubernetes.inert import EXCLUSIONS, NOTHING, make_inert
from kubeproof.conformance.record.kubernetes.kubeconfig import read_kubeconfig
from kubeproof.conformance.record.kubernetes.obstacles import avoid_obstacles
from kubeproof.conformance.record.kubernetes.profile import Server, add_answers, make_questions
from kubeproof.conformance.record.kubernetes.reach import confine, needs_whole_cluster
from kubeproof.conformance.record.kubernetes.record import record as record_story
from kubeproof.conformance.record.kubernetes.record import record_scripts
from kubeproof.conformance.record.kubernetes.story import Line, RequestScript, Step, read_request_scripts
from kubeproof.conformance.run.limits import Limits
from kubeproof.conformance.systems.kubernetes.recorded_responses.apiserver.api import Script
from tests.conformance.serve.server import PROGRAM, served
from tests.sampling import sample_first
from tests.timing import TIMEOUT_S, wait_until

pytest.importorskip("uvicorn")
pytest.importorskip("cryptography")

OWN = "/api/v1/namespaces/story"
MERGE = {"Content-Type": "application/merge-patch+json"}
CLASSES = "/apis/scheduling.k8s.io/v1/priorityclasses"
BINDINGS = "/apis/admissionregistration.k8s.io/v1/validatingadmissionpolicybindings"


def make_script(theme, *requests):
    requests = ({"method": "POST", "path": "/api/v1/namespaces", "body": {"metadata": {"name": "story"}}}, *requests)
    lines = [Line(i + 2, Step(i, **request), {"i": i} | request) for i, request in enumerate(requests)]
    return RequestScript("story", {}, Script(theme, theme, "story"), lines)


def post(path, name, **fields):
    return {"method": "POST", "path": path, "body": {"metadata": {"name": name}, **fields}}


EVERYDAY = make_script("everyday", post(f"{OWN}/configmaps", "a"))
"""A recording that starts with this theme counts as the recorder's own choice."""
MAPS = make_script(
    "maps",
    post(f"{OWN}/configmaps", "a"),
    post(f"{OWN}/configmaps", "b"),
    post(f"{OWN}/configmaps", "c"),
    {"method": "PATCH", "path": f"{OWN}/configmaps/{{{{2:metadata/name}}}}", "headers": MERGE, "body": {"data": {"x": "1"}}},
)
PRIORITY = make_script("priority", post(CLASSES, "story-high", value=5))


@pytest.fixture(scope="module")
def server(tmp_path_factory):
    with served(tmp_path_factory.mktemp("server"), "--api-only", "--authorization", "RBAC") as running:
        yield running


@pytest.fixture
def record(server, tmp_path, monkeypatch):
    monkeypatch.setattr(cleanup, "CONTROLLER_S", 0)
    monkeypatch.setattr(responses, "select_scripts", lambda: ([MAPS, MAPS, PRIORITY], {}))

    def run(*, allows_workloads=False):
        out = tmp_path / "answers.ndjson"
        responses.record_shipped_scripts(str(server.kubeconfig), str(out), None, allows_workloads=allows_workloads)
        return out

    return run


def list_themes(outcome):
    return {row["name"]: row["support"] for row in outcome.themes}


def list_names(server, path):
    with server.client() as client:
        return [each["metadata"]["name"] for each in server.send(client, "GET", path)[1]["items"]]


def test_each_theme_is_sent_or_named():
    scripts, unsent = responses.select_scripts()
    themes = {path.name.rpartition("-")[0] for path in responses.SHIPPED.iterdir()}
    assert {script.identity.theme for script in scripts} == (themes | {"everyday"}) - unsent.keys()
    assert unsent.keys() == {"expired", "watch-too-old", "policy-params"}


@pytest.mark.parametrize(
    ("request_", "is_needed"),
    [
        (post(f"{OWN}/configmaps", "a"), False),
        (post(f"{CLASSES}?dryRun=All", "story-a"), True),
        (post(CLASSES, "story-a"), True),
        (post(f"{OWN}/services", "a", spec={"ports": [{"nodePort": 30001}]}), True),
    ],
)
def test_the_requests_tell_whether_a_script_needs_the_whole_cluster(request_, is_needed):
    assert needs_whole_cluster(make_script("x", request_)) is is_needed


@pytest.mark.parametrize(
    "request_",
    [
        {"method": "DELETE", "path": "/api/v1/namespaces/default?dryRun=All"},
        post(CLASSES, "foreign", description="story"),
        post(CLASSES, "story-a", globalDefault=True),
        post(BINDINGS, "story-a", spec={"policyName": "story-a"}),
        {"method": "GET", "path": "/api/v1/nodes", "headers": {"Impersonate-User": "stranger"}},
        {"method": "GET", "path": "/metrics", "headers": {"Impersonate-User": "stranger"}},
    ],
)
def test_a_request_that_concerns_others_is_not_sent(request_):
    assert ["skipped" in line.shown for line in confine(make_script("x", request_)).lines] == [False, True]


def test_nothing_runs_or_is_provisioned_on_a_whole_cluster():
    claim = {"accessModes": ["ReadWriteOnce"], "resources": {"requests": {"storage": "1Gi"}}}
    script = make_script(
        "x",
        post(f"{OWN}/pods", "a", spec={"containers": [], "nodeName": "n1"}),
        post(f"{OWN}/persistentvolumeclaims", "a", spec=claim),
        post(f"{OWN}/services", "a", spec={"type": "LoadBalancer"}),
    )
    pod, claimed, service = (line.shown["body"]["spec"] for line in make_inert(script).lines[1:])
    assert (pod["schedulerName"], pod["nodeName"], claimed["storageClassName"]) == (NOTHING, "story-n1", NOTHING)
    assert NOTHING in service["loadBalancerClass"]


def test_volumes_and_nodes_attract_nothing_of_others():
    status = {"addresses": [{"address": "10.9.0.1"}]}
    script = make_script(
        "x",
        post("/api/v1/persistentvolumes", "story-a", spec={"claimRef": {"namespace": "x", "name": "y"}}),
        post("/api/v1/nodes/story-a", "story-a", spec={"podCIDR": "10.5.0.0/24"}, status=status) | {"method": "PUT"},
    )
    volume, node = (line.step.body for line in make_inert(script).lines[1:])
    assert volume["spec"] == {"storageClassName": "story-none", "claimRef": {"namespace": "story-x", "name": "y"}}
    assert (node["metadata"]["labels"], node["spec"]) == (EXCLUSIONS, {"podCIDR": "198.18.0.0/24"})
    assert node["status"]["addresses"] == [{"address": "198.18.0.1"}]


def test_no_shipped_script_gives_rights_to_a_user_that_may_exist():
    scripts = responses.select_scripts()[0]
    bodies = [(script.namespace, line.step.body) for script in scripts for line in script.lines if "bindings" in line.step.path]
    subjects = [(namespace, subject) for namespace, body in bodies for subject in (body or {}).get("subjects", ())]
    is_own = [namespace in subject["name"] for namespace, subject in subjects if subject["kind"] != "ServiceAccount"]
    assert {*is_own} == {True}


def test_a_user_is_renamed_wherever_a_script_names_it():
    review = {"spec": {"user": "ann", "groups": ["system:masters"]}, "rules": [{"resourceNames": ["ann"]}]}
    script = make_script(
        "x",
        post(f"{OWN}/rolebindings", "ann", subjects=[{"kind": "User", "name": "ann"}]),
        {"method": "POST", "path": "/reviews", "headers": {"Impersonate-User": "ann"}, "body": review},
    )
    _, binding, sent = (line.step for line in confine(script).lines)
    assert binding.body == {"metadata": {"name": "ann"}, "subjects": [{"kind": "User", "name": "story-ann"}]}
    assert sent.headers == {"Impersonate-User": "story-ann"}
    assert sent.body == json.loads(json.dumps(review).replace("ann", "story-ann"))


def test_the_reference_conforms_in_each_theme(server, record):
    before = list_names(server, CLASSES)
    out = record()
    outcome = kubeproof.check(out)
    assert (outcome.verdict, list_themes(outcome)) == ("holds", {"maps": "conforms", "priority": "conforms"})
    assert list_names(server, CLASSES) == before
    assert [len(script.lines) for script in read_request_scripts(str(out))] == [5, 5, 2]


def test_a_shipped_script_that_is_sent_alone_touches_no_object_of_the_cluster(server, tmp_path, monkeypatch):
    monkeypatch.setattr(cleanup, "CONTROLLER_S", 0)
    out = tmp_path / "answers.ndjson"
    record_story(str(server.kubeconfig), str(responses.SHIPPED / "priority-1.ndjson.gz"), str(out))
    skipped = [(line["method"], line["path"]) for line in map(json.loads, out.read_text().splitlines()) if "skipped" in line]
    assert skipped == [("DELETE", f"{CLASSES}/system-node-critical")]
    assert kubeproof.check(out).verdict == "holds"


def test_a_cluster_with_workloads_gets_no_cluster_wide_objects(record, monkeypatch):
    workload = {"kind": "Deployment", "metadata": {"name": "web", "namespace": "shop"}}
    monkeypatch.setattr(responses, "list_user_workloads", lambda _: iter([workload]))
    outcome = kubeproof.check(record())
    assert list_themes(outcome) == {"maps": "conforms", "priority": "unknown"}
    assert (outcome.verdict, "shop/web" in outcome.text) == ("unknown", True)
    assert list_themes(kubeproof.check(record(allows_workloads=True)))["priority"] == "conforms"


def test_a_difference_has_its_shortest_requests_and_can_be_accepted(record, tmp_path, monkeypatch):
    send = Client.send

    def lose_data(client, method, path, *arguments):
        response = send(client, method, path, *arguments)
        if method == "PATCH" and response.code == 200:
            response.body.pop("data", None)
        return response

    monkeypatch.setattr(Client, "send", lose_data)
    out = record()
    outcome = kubeproof.check(out, accepted=tmp_path / "accepted.toml", update_accepted=True)
    assert (outcome.verdict, list_themes(outcome)) == ("violated", {"maps": "differs", "priority": "conforms"})
    [violation] = check_file(str(out), None, Limits()).details["violations"]
    namespace, creation, patch = (item["what"] for item in violation["evidence"] if not item["file"])
    assert ('"name":"story"' in namespace, '"name":"b"' in creation, patch.startswith("PATCH")) == (True, True, True)
    assert kubeproof.check(out, accepted=tmp_path / "accepted.toml").verdict == "holds"


def send_with_fault(server, tmp_path, monkeypatch, scripts, change, patience_s=0):
    """Return a trace of some scripts, in which `change` has made each response from the method, the path and the right one."""
    send = Client.send
    monkeypatch.setattr(cleanup, "CONTROLLER_S", 0)
    monkeypatch.setattr(runner, "PATIENT_CATCH_UP_S", patience_s)
    monkeypatch.setattr(Client, "send", lambda client, *request: change(*request[:2], send(client, *request)))
    trace = tmp_path / "answers.ndjson"
    record_scripts(read_kubeconfig(str(server.kubeconfig)), scripts, str(trace), {})
    return trace


@pytest.mark.parametrize("others", [[], [PRIORITY]], ids=["alone", "with another script"])
@pytest.mark.parametrize(("version", "verdict"), [("", "unknown"), ("{{1:metadata/resourceVersion}}", "violated")])
def test_a_difference_that_does_not_recur_is_no_pass(server, tmp_path, monkeypatch, version, verdict, others):
    """With a stale version, it is a lost update."""
    patch = {"method": "PATCH", "path": f"{OWN}/configmaps/a", "headers": MERGE}
    last = patch | {"body": {"metadata": {"resourceVersion": version} if version else {}, "data": {"x": "2"}}}
    script = make_script("x", post(f"{OWN}/configmaps", "a"), patch | {"body": {"data": {"x": "1"}}}, last)
    patched = []

    def repeat_first_response(method, _path, response):
        patched.extend([response] * (method == "PATCH"))
        return patched[0] if method == "PATCH" and len(patched) == 2 else response

    trace = send_with_fault(server, tmp_path, monkeypatch, [script, *others], repeat_first_response)
    assert kubeproof.check(trace).verdict == verdict


WATCH = {"method": "GET", "path": f"{OWN}/configmaps?watch=1&timeoutSeconds=1&resourceVersion={{{{0:metadata/resourceVersion}}}}"}


@pytest.mark.parametrize(("lost", "verdict"), [(-1, "holds"), (0, "unknown")])
def test_a_slow_watch_may_lack_only_its_last_events(server, tmp_path, monkeypatch, lost, verdict):
    script = make_script("x", post(f"{OWN}/configmaps", "a"), post(f"{OWN}/configmaps", "b"), WATCH)
    timeouts = []

    def lose_event_once(_method, path, response):
        if "watch=1" in path:
            timeouts.extend(runner.TIMEOUT.findall(path))
            if len(timeouts) == 1:
                del response.body[lost]
        return response

    trace = send_with_fault(server, tmp_path, monkeypatch, [script], lose_event_once, patience_s=0.6)
    assert (kubeproof.check(trace).verdict, timeouts) == (verdict, ["1", "2"])


@pytest.mark.parametrize(
    ("plural", "verdict"), [("resourcequotas", "holds"), ("limitranges", "unknown"), ("serviceaccounts", "unknown")]
)
def test_admission_may_lag_behind_only_what_it_reads_from_a_cache(server, tmp_path, monkeypatch, plural, verdict):
    script = make_script("x", post(f"{OWN}/{plural}", "a"), post(f"{OWN}/configmaps", "a"))
    refusals = [HttpResponse(403, {"kind": "Status", "reason": "Forbidden", "code": 403})]

    def refuse_once(_method, path, response):
        return refusals.pop() if refusals and path.endswith("configmaps") else response

    assert kubeproof.check(send_with_fault(server, tmp_path, monkeypatch, [script], refuse_once)).verdict == verdict


def test_a_server_that_carries_out_dry_runs_gets_none_outside_the_namespace(server, tmp_path, monkeypatch):
    script = make_script("x", post(f"{CLASSES}?dryRun=All", "story-a", value=1), post(CLASSES, "foreign", value=1))
    before = list_names(server, "/api/v1/namespaces")
    send = Client.send
    paths = []

    def forget_dry_run(client, method, path, *arguments):
        paths.append(path)
        return send(client, method, path.removesuffix("?dryRun=All"), *arguments)

    monkeypatch.setattr(Client, "send", forget_dry_run)
    outcome = kubeproof.check(send_with_fault(server, tmp_path, monkeypatch, [script], lambda _method, _path, right: right))
    assert (outcome.verdict, "carries out dry runs" in outcome.text) == ("unknown", True)
    assert not [path for path in paths if CLASSES in path]
    assert list_names(server, "/api/v1/namespaces") == before


@pytest.mark.parametrize(("dropped", "unknown"), [("", []), ("Impersonate-User", ["impersonated"]), ("Authorization", ["token"])])
def test_a_proxy_that_drops_an_identity_hides_only_the_requests_that_need_it(server, tmp_path, monkeypatch, dropped, unknown):
    reading = {"method": "GET", "path": f"{OWN}/secrets"}
    token = {"method": "POST", "path": f"{OWN}/serviceaccounts/robot/token", "body": {"spec": {}}}
    question = {"user": "story-reader", "resourceAttributes": {"namespace": "story", "verb": "get", "resource": "pods"}}
    scripts = [
        EVERYDAY,
        make_script("impersonated", reading | {"headers": {"Impersonate-User": "story-reader"}}),
        make_script(
            "token",
            post(f"{OWN}/serviceaccounts", "robot"),
            token,
            reading | {"headers": {"Authorization": "Bearer {{2:status/token}}"}},
        ),
        make_script(
            "review", {"method": "POST", "path": "/apis/authorization.k8s.io/v1/subjectaccessreviews", "body": {"spec": question}}
        ),
    ]
    send = Client.send

    def drop_header(client, method, path, headers, *body):
        return send(client, method, path, {name: value for name, value in headers.items() if name != dropped}, *body)

    monkeypatch.setattr(Client, "send", drop_header)
    outcome = kubeproof.check(send_with_fault(server, tmp_path, monkeypatch, scripts, lambda _method, _path, right: right))
    assert outcome.verdict == "holds", outcome.text
    assert [theme for theme, result in list_themes(outcome).items() if result != "conforms"] == unknown


def post_service(name="a", **spec):
    return post(f"{OWN}/services", name, spec={"type": "NodePort", "ports": [{"port": 80}]} | spec)


@pytest.mark.parametrize("spec", [{"ports": [{"port": 80, "nodePort": 30001}]}, {"clusterIP": "10.96.0.100"}])
def test_an_address_of_another_service_raises_no_alarm(server, tmp_path, monkeypatch, spec):
    services = "/api/v1/namespaces/default/services"
    scripts = [EVERYDAY, make_script("x", post_service(**spec), post_service("b"))]
    with server.client() as client:
        assert server.send(client, "POST", services, post_service(**spec)["body"])[0] == 201
    try:
        outcome = kubeproof.check(send_with_fault(server, tmp_path, monkeypatch, scripts, lambda _method, _path, right: right))
    finally:
        with server.client() as client:
            assert server.send(client, "DELETE", f"{services}/a")[0] == 200
    assert (outcome.verdict, list_themes(outcome)) == ("holds", {"x": "unknown", "everyday": "conforms"})


PLAIN = Server("v1.36.3", has_controllers=False, service_prefix=runner.SERVICE_PREFIX)
BOTH_FAMILIES = {make_questions([]).lines[-1].step.i: HttpResponse(201, {"spec": {"ipFamilies": ["IPv4", "IPv6"]}})}
POLICY = post(BINDINGS.replace("policybindings", "policies"), "story-a", spec={"paramKind": {"kind": "ConfigMap"}})


@pytest.mark.parametrize(
    ("request_", "special"),
    [
        (post_service(ipFamilyPolicy="RequireDualStack"), add_answers(PLAIN, BOTH_FAMILIES)),
        (post_service(), PLAIN._replace(prefers_ipv6=True)),
        (post_service(""), PLAIN._replace(version="v1.34.3")),
        (POLICY, PLAIN._replace(has_controllers=True)),
    ],
)
def test_a_request_is_omitted_only_for_a_server_with_its_obstacle(request_, special):
    scripts = [make_script("x", request_, post(f"{OWN}/configmaps", "a"))]
    assert avoid_obstacles(scripts, PLAIN) == (scripts, {})
    [script], reasons = avoid_obstacles(scripts, special)
    assert (["skipped" in line.shown for line in script.lines], [*reasons]) == ([False, True, False], ["x"])


def change_recording(server, tmp_path, monkeypatch, scripts, change):
    """Return the outcome of a recording of a whole cluster, whose lines `change` has edited."""
    trace = send_with_fault(server, tmp_path, monkeypatch, scripts, lambda _method, _path, right: right)
    header, *lines = map(json.loads, trace.read_text().splitlines())
    change(lines)
    trace.write_text("\n".join(map(json.dumps, [header | {"controllers": True}, *lines])))
    return kubeproof.check(trace)


@pytest.mark.parametrize("others", [[], [MAPS]], ids=["alone", "with another script"])
def test_what_a_controller_hides_in_a_chosen_script_is_not_checked(server, tmp_path, monkeypatch, others):
    """A controller restores the finalizer that an update has removed, so the claim outlives its deletion."""
    claims = f"{OWN}/persistentvolumeclaims"
    creation = post(claims, "a", spec={"accessModes": ["ReadWriteOnce"], "resources": {"requests": {"storage": "1Gi"}}})
    update = creation | {"method": "PUT", "path": f"{claims}/a"}
    script = make_script("x", creation, update, *({"method": method, "path": f"{claims}/a"} for method in ("DELETE", "GET")))

    def keep_claim(lines):
        lines[0]["script"] = {"name": "x", "theme": "x", "namespace": "story"}
        lines[3]["answer"]["metadata"] |= {"deletionTimestamp": "<time>", "finalizers": ["kubernetes.io/pvc-protection"]}
        lines[4] |= {"code": 200, "answer": lines[3]["answer"]}

    outcome = change_recording(server, tmp_path, monkeypatch, [script, *others], keep_claim)
    assert (outcome.verdict, list_themes(outcome)["x"]) == ("unknown", "unknown")


@pytest.mark.parametrize(("is_short", "support"), [(False, "conforms"), (True, "differs")])
def test_the_root_ca_hides_no_page(server, tmp_path, monkeypatch, is_short, support):
    """The script creates it in place of a controller, and the recording then omits that request."""
    maps = f"{OWN}/configmaps"
    pages = [{"method": "GET", "path": f"{maps}?limit=2{more}"} for more in ("", "&continue={{5:metadata/continue}}")]
    script = make_script("x", *(post(maps, name) for name in ("kube-root-ca.crt", "m", "n", "o")), *pages)

    def change(lines):
        lines[0]["script"] = {"name": "x", "theme": "x", "namespace": "story"}
        lines[1]["skipped"] = "a controller does that"
        if is_short:
            del lines[-1]["answer"]["items"][0]

    assert list_themes(change_recording(server, tmp_path, monkeypatch, [script], change)) == {"x": support}


@pytest.mark.parametrize(("number", "verdict"), [(2, "unknown"), (3, "violated")], ids=["create", "get"])
def test_the_usage_of_a_quota_forbids_no_read(server, tmp_path, monkeypatch, number, verdict):
    read = {"method": "GET", "path": f"{OWN}/secrets/a"}
    script = make_script("x", post(f"{OWN}/resourcequotas", "a"), post(f"{OWN}/secrets", "a"), read)
    refusal = {"code": 403, "answer": {"kind": "Status", "reason": "Forbidden", "code": 403}}
    assert (
        change_recording(server, tmp_path, monkeypatch, [script], lambda lines: lines[number].update(refusal)).verdict == verdict
    )


@pytest.mark.parametrize(("number", "version", "verdict"), [(21, "v900", "holds"), (22, "v1", "violated")])
def test_a_version_that_a_controller_may_have_written_orders_no_other(tmp_path, number, version, verdict):
    """An eviction writes a budget and then a pod. The budget's controller may write again before the script reads both."""
    text = gzip.decompress((responses.SHIPPED / "eviction-1.ndjson.gz").read_bytes()).decode()
    header, *lines = map(json.loads, text.replace('"n1"', '"eviction-1-n1"').splitlines()[:24])
    lines[number]["answer"]["metadata"]["resourceVersion"] = version
    (tmp_path / "trace").write_text("\n".join(map(json.dumps, [header | {"controllers": True, "requests": 23}, *lines])))
    assert kubeproof.check(tmp_path / "trace").verdict == verdict


def test_the_status_of_a_budget_decides_why_an_eviction_is_refused(server, tmp_path, monkeypatch):
    running = {"status": {"phase": "Running", "conditions": [{"type": "Ready", "status": "True"}]}}
    script = make_script(
        "x",
        post(f"{OWN}/serviceaccounts", "default"),
        post(f"{OWN}/pods", "a", spec={"containers": [{"name": "a", "image": "a"}], "schedulerName": NOTHING}),
        {"method": "PATCH", "path": f"{OWN}/pods/a/status", "headers": MERGE, "body": running},
        post("/apis/policy/v1/namespaces/story/poddisruptionbudgets", "a", spec={"selector": {}, "maxUnavailable": 0}),
        post(f"{OWN}/pods/a/eviction", "a", apiVersion="policy/v1", kind="Eviction"),
    )
    outcome = change_recording(
        server, tmp_path, monkeypatch, [script], lambda lines: lines[-1]["answer"]["details"].pop("retryAfterSeconds")
    )
    assert outcome.verdict == "unknown"


@pytest.mark.parametrize(("version", "support"), [("", "absent"), ("&resourceVersion=1", "differs")])
def test_only_a_watch_from_no_version_may_wait_in_vain_for_the_cache(tmp_path, version, support):
    status = {"kind": "Status", "code": 504, "details": {"causes": [{"field": "", "reason": "ResourceVersionTooLarge"}]}}
    path = f"/api/v1/namespaces/default/pods?watch=1{version}"
    lines = [
        {"format": "kubernetes-answers", "version": 1, "of": "api"},
        {"i": 0, "method": "GET", "path": path, "code": 200, "answer": [{"type": "ERROR", "object": status}]},
    ]
    (tmp_path / "trace").write_text("\n".join(map(json.dumps, lines)))
    assert support in [row["support"] for row in kubeproof.check(tmp_path / "trace").features]


def test_an_administrator_of_a_cloud_conforms_and_keeps_its_assertion(server, tmp_path, monkeypatch):
    rights = {"spec": {"nonResourceAttributes": {"verb": "get", "path": "/x"}}}
    script = make_script(
        "x",
        {"method": "POST", "path": "/apis/authentication.k8s.io/v1/selfsubjectreviews", "body": {}},
        {"method": "POST", "path": "/apis/authorization.k8s.io/v1/selfsubjectaccessreviews", "body": rights},
    )

    def change_user(_method, path, response):
        if "selfsubjectreviews" in path:
            response.body["status"]["userInfo"] |= {"groups": ["system:authenticated"], "extra": {"assertion": ["s3cret"]}}
        if "selfsubjectaccessreviews" in path:
            response.body["status"]["reason"] = 'RBAC: allowed by ClusterRoleBinding "admins"'
        return response

    trace = send_with_fault(server, tmp_path, monkeypatch, [script], change_user)
    assert (kubeproof.check(trace).verdict, "s3cret" in trace.read_text()) == ("holds", False)


def test_an_accepted_file_of_the_everyday_requests_knows_no_other_absence(server, tmp_path, monkeypatch):
    scripts = [make_script("everyday", post(f"{OWN}/configmaps", "a")), make_script("other", post(f"{OWN}/secrets", "a"))]
    trace = send_with_fault(
        server, tmp_path, monkeypatch, scripts, lambda _, path, response: HttpResponse(404) if "secrets" in path else response
    )
    accepted = tmp_path / "accepted.toml"
    accepted.write_text("absent = []\nabsent_in_themes = []")
    assert kubeproof.check(trace, accepted=accepted).verdict == "unknown"
    accepted.write_text("absent = []")
    assert kubeproof.check(trace, accepted=accepted, update_accepted=True).verdict == "holds"
    assert tomllib.loads(accepted.read_text()) == {"absent": [], "absent_in_themes": ["secrets"]}


@pytest.mark.parametrize(("theme", "support"), [("everyday", "differs"), ("other", "unknown")])
def test_a_conflict_that_a_controller_may_have_caused_does_not_conform(server, tmp_path, monkeypatch, theme, support):
    """The everyday requests give controllers no reason for one."""
    quotas = f"{OWN}/resourcequotas"
    update = {"metadata": {"name": "a", "resourceVersion": "{{1:metadata/resourceVersion}}"}}
    script = make_script(theme, post(quotas, "a"), {"method": "PUT", "path": f"{quotas}/a", "body": update})
    conflict = HttpResponse(409, {"kind": "Status", "reason": "Conflict", "code": 409})
    trace = send_with_fault(
        server,
        tmp_path,
        monkeypatch,
        [script, MAPS],
        lambda method, path, right: conflict if path.endswith("quotas/a") and method == "PUT" else right,
    )
    header, *lines = trace.read_text().splitlines()
    trace.write_text("\n".join([json.dumps(json.loads(header) | {"controllers": True}), *lines]))
    assert list_themes(kubeproof.check(trace)) == {theme: support, "maps": "conforms"}


@pytest.mark.parametrize(("spec", "differs"), [({}, False), ({"podCIDR": "198.18.0.0/24"}, True)])
def test_an_allocated_pod_cidr_may_make_the_update_of_a_node_invalid(tmp_path, spec, differs):
    node = {"metadata": {"name": "a"}, "spec": spec}
    lines = [
        {"format": "kubernetes-answers", "version": 1, "of": "api", "controllers": True},
        {"i": 0, "method": "POST", "path": "/api/v1/nodes", "body": node, "code": 201},
        {"i": 1, "method": "PUT", "path": "/api/v1/nodes/a", "body": node, "code": 422},
    ]
    (tmp_path / "trace").write_text("\n".join(map(json.dumps, lines)))
    features = {row["name"]: row["support"] for row in kubeproof.check(tmp_path / "trace").features}
    assert features["nodes: update"] == ("differs" if differs else "unknown")


@pytest.mark.parametrize(("scheduler", "verdict"), [(NOTHING, "violated"), ("default-scheduler", "holds")])
def test_controllers_hide_the_status_only_of_a_pod_that_can_run(server, tmp_path, monkeypatch, scheduler, verdict):
    monkeypatch.setattr(cleanup, "CONTROLLER_S", 0)
    script = make_script(
        "status",
        post(f"{OWN}/serviceaccounts", "default"),
        post(f"{OWN}/pods", "a", spec={"containers": [{"name": "a", "image": "a"}], "schedulerName": scheduler}),
        {"method": "PATCH", "path": f"{OWN}/pods/a/status", "headers": MERGE, "body": {"status": {"message": "m"}}},
    )
    trace = tmp_path / "answers.ndjson"
    record_scripts(read_kubeconfig(str(server.kubeconfig)), [script], str(trace), {})
    header, *lines = map(json.loads, trace.read_text().splitlines())
    del lines[-1]["answer"]["status"]["qosClass"]
    trace.write_text("\n".join(map(json.dumps, [header | {"controllers": True}, *lines])))
    assert kubeproof.check(trace).verdict == verdict


@pytest.mark.long
@pytest.mark.parametrize("stride", sample_first([4, 1]), ids=["every fourth script", "all scripts"])
def test_the_whole_default_holds_on_the_reference(tmp_path, monkeypatch, stride):
    scripts, unsent = responses.select_scripts()
    monkeypatch.setattr(responses, "select_scripts", lambda: (scripts[::stride], {**unsent}))
    collections = ("/api/v1/namespaces", "/apis/apiextensions.k8s.io/v1/customresourcedefinitions", "/api/v1/nodes", CLASSES)
    out = tmp_path / "answers.ndjson"
    with served(tmp_path, "--api-only", "--authorization", "RBAC") as server:
        before = [list_names(server, path) for path in collections]
        words = ["record", "kubernetes-answers", "--kubeconfig", str(server.kubeconfig), "--out", str(out)]
        done = CliRunner().invoke(cli, words, standalone_mode=False, catch_exceptions=False)
        assert not done.return_value, done.output
        assert [list_names(server, path) for path in collections] == before
        server.process.kill()  # It has warned of the fields that it only stores.
        server.process.wait()
    outcome = kubeproof.check(out)
    assert outcome.verdict == "holds", outcome.text
    unchecked = {theme for theme, support in list_themes(outcome).items() if support != "conforms"}
    assert unchecked == unsent.keys()


@pytest.mark.long
def test_a_terminated_default_run_leaves_nothing(server, tmp_path):
    collections = ("/api/v1/namespaces", "/api/v1/configmaps", "/api/v1/pods", "/api/v1/nodes", CLASSES)
    before = [list_names(server, path) for path in collections]
    command = [PROGRAM, "record", "kubernetes-answers", "--kubeconfig", server.kubeconfig, "--out", tmp_path / "out"]
    with subprocess.Popen(command, stdout=subprocess.PIPE, stderr=subprocess.PIPE) as process:
        wait_until(lambda: list_names(server, "/api/v1/pods"))
        process.send_signal(signal.SIGTERM)
        process.communicate(timeout=TIMEOUT_S)
    assert (process.returncode, [list_names(server, path) for path in collections]) == (130, before)
