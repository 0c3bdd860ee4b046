"""A diagnosis names the cause, its line and a fix, and says what a pass depends on."""

import json

import pytest

from tests.conformance.manifests import builders
from tests.conformance.manifests.explanations import shops


def diagnose(folder, objects, event="install", *options):
    [result] = shops.explored(folder, objects, "--event", event, *options)
    return result["diagnosis"]


def make_containers(**fields):
    return [{"name": "main", "image": "shop:1", **fields}]


def share_claim(mode, replicas=2):
    claim = builders.namespaced("PersistentVolumeClaim", "files", accessModes=[mode], resources={"requests": {"storage": "1Gi"}})
    volumes = [{"name": "files", "persistentVolumeClaim": {"claimName": "files"}}]
    return [shops.workload(replicas=replicas, volumes=volumes, **builders.spread("web")), claim, shops.service()]


def test_a_shared_claim_is_the_one_cause_of_pending_pods_and_their_outage(tmp_path):
    file = shops.saved(tmp_path, share_claim("ReadWriteOnce"))
    options = "--event", "node_loss", "--event", "install", "--nodes", 2, "--jobs", 1, "--no-suggestions"
    text = shops.kubeproof("manifests", file, *options)[1]
    assert text.count("VIOLATED") == 1
    assert "| claimName: files\n" in text
    assert "why:  the replicas share the ReadWriteOnce claim files, which only one node" in text
    assert "without these pods, Service web has no ready pod during the loss of a node" in text


def test_a_problem_without_a_tested_fix_has_an_untested_one(tmp_path):
    [problem] = diagnose(tmp_path, share_claim("ReadWriteOncePod"), "install", "--nodes", 1)["problems"]
    assert problem["fixes"][0]["what"].endswith("volumeClaimTemplates (not tested)")
    assert "no fix was found" in str(problem["notes"])
    assert "no fix was found" not in str(problem["why"])


def test_a_single_replica_shares_no_claim(tmp_path):
    [problem] = diagnose(tmp_path, share_claim("ReadWriteOncePod", 1), "rollout", "--no-suggestions")["problems"]
    assert "share" not in str(problem["why"])


@pytest.mark.parametrize(
    ("pod", "quote"),
    [
        ({"containers": make_containers(resources={"limits": {"cpu": 250, "memory": "1Gi"}})}, "cpu: 250"),
        ({"containers": make_containers(resources={"limits": {"memory": "64m"}})}, "memory: 64m"),
        ({"schedulerName": "volcano"}, "schedulerName: volcano"),
    ],
)
def test_an_unmodelled_field_is_quoted_and_has_fixes(tmp_path, pod, quote):
    [problem] = diagnose(tmp_path, [shops.workload(**pod)])["problems"]
    assert problem["sentence"] == f"Deployment web cannot be checked with `{quote}`"
    assert (tmp_path / "shop.yaml").read_text().splitlines()[problem["places"][0]["line"] - 1].strip() == quote
    assert problem["fixes"][-1]["code"] == [
        'accept = [{ property = "unmodelled", object = "deployment/web", reason = "REASON" }]'
    ]


@pytest.mark.parametrize(
    ("key", "source"),
    [("flexVolume", {"driver": "a/b", "options": {"pw": "CANARY"}}), ("gitRepo", {"repository": "https://CANARY@example.com/a"})],
)
def test_the_contents_of_an_unmodelled_field_are_not_quoted(tmp_path, key, source):
    diagnosis = diagnose(tmp_path, [shops.workload(volumes=[{"name": "files", key: source}])])
    assert diagnosis["problems"][0]["places"][0]["quote"] == f"{key}:"
    assert "CANARY" not in str(diagnosis)


def test_an_unknown_owner_of_pods_has_a_short_sentence(tmp_path):
    cache = {"apiVersion": "example.com/v1", "kind": "Cache", "metadata": {"name": "a"}, "spec": {"replicas": 2}}
    [problem] = diagnose(tmp_path, [shops.workload(), cache])["problems"]
    assert (problem["sentence"], problem["places"][0]["quote"]) == ("Cache a is not explored", "kind: Cache")


@pytest.mark.parametrize(
    ("fields", "demand", "fewer"),
    [
        (builders.apart("web"), "the rollout of web needs 3 nodes (--nodes)", ("--nodes", 2)),
        (builders.apart("web", shops.ZONE), "the rollout of web needs 3 zones (--zones)", ("--zones", 2)),
        (builders.apart("web") | {"spec": {"strategy": builders.rolling(1, 1)}}, "web needs 2 nodes (--nodes)", ("--nodes", 1)),
        (
            {"containers": make_containers(ports=[{"containerPort": 80, "hostPort": 80}])},
            "the rollout of web needs 3 nodes (--nodes)",
            ("--nodes", 2),
        ),
    ],
)
def test_the_scope_has_the_size_below_which_a_rollout_fails(tmp_path, fields, demand, fewer):
    objects = [shops.workload(**fields)]
    assert diagnose(tmp_path, objects, "rollout")["scope"][0].endswith(f"; {demand}")
    assert "rollout_ends" in diagnose(tmp_path, objects, "rollout", "--no-suggestions", *fewer)["problems"][0]["ids"]


def test_a_rollout_to_another_host_port_needs_no_further_node(tmp_path):
    old, new = (
        [shops.workload(containers=make_containers(ports=[{"containerPort": 80, "hostPort": port}]))] for port in (80, 81)
    )
    deployed = tmp_path / "old.json"
    deployed.write_text(json.dumps(old[0]))
    assert diagnose(tmp_path, new, "rollout", "--from", deployed)["scope"][0].endswith("; web needs 2 nodes (--nodes)")


@pytest.mark.parametrize("mention", [{}, {"args": ["--health=:9001"]}, {"livenessProbe": {"tcpSocket": {"port": 9001}}}])
def test_an_undeclared_port_of_a_probe_is_suspect_only_if_nothing_else_has_it(tmp_path, mention):
    containers = make_containers(ports=[{"containerPort": 9000}], readinessProbe={"grpc": {"port": 9001}}, **mention)
    diagnosis = diagnose(tmp_path, [shops.workload(containers=containers)])
    assert ("problems" in diagnosis) == (not mention)
    assert "uses port 9001, but its pods declare only 9000" in str(diagnosis["scope" if mention else "problems"])


def test_a_missing_key_has_the_nearest_one_first_and_no_value(tmp_path):
    secret = {"apiVersion": "v1", "kind": "Secret", "metadata": {"name": "db"}, "stringData": {"A": "CANARY", "USER": "CANARY"}}
    env = [{"name": "USER", "valueFrom": {"secretKeyRef": {"name": "db", "key": "user"}}}]
    text = str(diagnose(tmp_path, [shops.workload(containers=make_containers(env=env)), secret]))
    assert "Secret db has no key user (it has USER and A)" in text
    assert "CANARY" not in text


@pytest.mark.parametrize(("volumes", "names"), [([], "none"), ([{"name": "temp", "emptyDir": {}}], "temp")])
def test_a_mount_says_where_its_volume_was_sought(tmp_path, volumes, names):
    containers = make_containers(volumeMounts=[{"name": "tmp", "mountPath": "/tmp"}])
    [problem] = diagnose(tmp_path, [shops.workload(containers=containers, volumes=volumes)])["problems"]
    assert problem["sentence"].endswith(f"""Not found: "tmp" among the pod's `volumes` (it has {names})""")
