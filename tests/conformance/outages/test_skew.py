"""The version skew policy, with the examples of its page as the oracle."""

import json

import pytest

from kubeproof.conformance.outages.describing import format_description
from kubeproof.conformance.outages.inputs.reading import read_spec
from kubeproof.conformance.outages.skew import VERSION_SKEW, account_for_skew
from kubeproof.conformance.run.limits import Limits
from kubeproof.conformance.run.results.result import InvalidInput
from kubeproof.conformance.run.results.verdict import Verdict
from tests.commands import run
from tests.conformance.outages.clusters import BALANCER, MANAGER, SCHEDULER, check, check_spec, make_zones, read, write
from tests.conformance.outages.files import TALOS

SERVER = "kube-apiserver"
SHARED = BALANCER | {"used-by": [MANAGER, SCHEDULER]}


@pytest.mark.parametrize(
    ("servers", "component", "supported"),
    [
        ((35, 35), MANAGER, [34, 35]),
        ((35, 35), SCHEDULER, [34, 35]),
        ((35, 34), MANAGER, [34]),
        ((35, 35), "kubelet", [32, 33, 34, 35]),
        ((35, 34), "kubelet", [32, 33, 34]),
        ((27, 27), "kubelet", [25, 26, 27]),
        ((28, 28), "kubelet", [25, 26, 27, 28]),
        ((35, 33), "kubelet", []),
    ],
)
def test_the_supported_versions_are_those_of_the_policy(tmp_path, servers, component, supported):
    newest, oldest = servers

    def is_supported(minor):
        versions = {f"{SERVER} on cp-1": f"1.{newest}", component: f"1.{minor}"}
        return not account_for_skew(read(tmp_path, release=f"1.{oldest}", versions=versions, endpoint=SHARED).plane).findings

    assert [*filter(is_supported, range(newest - 4, newest + 2))] == supported


def test_a_newer_manager_may_use_its_own_server_but_no_balancer(tmp_path):
    keys = {"versions": {"cp-1": "1.35"}, "failures": ["machine"]}
    (local,) = check(tmp_path, **keys)
    assert local.details.properties[VERSION_SKEW] is Verdict.HOLDS
    assert local.details.versions == ["1.34", "1.35"]
    (balanced,) = check(tmp_path, endpoint=SHARED, **keys)
    assert balanced.property == VERSION_SKEW
    assert f"{MANAGER} 1.35 on cp-1 can reach {SERVER} 1.34 on cp-2 and cp-3" in balanced.message


def test_the_kubelet_of_an_older_kubeadm_uses_the_balancer(tmp_path):
    (skew,) = account_for_skew(read(tmp_path, release="1.30", versions={"cp-1": "1.31"}).plane).findings
    assert f"run kubelet 1.30 on cp-1 for as long as {SERVER} is 1.30 on cp-2 and cp-3" in skew.message


def test_a_manager_has_the_defaults_of_its_own_version(tmp_path):
    plane = read(tmp_path, release="1.31", versions={"cp-1": "1.32"}).plane
    assert [own.timers.controllers.node_monitor_grace_period for own in plane.list_processes(MANAGER)] == [50, 40, 40]


@pytest.mark.parametrize(
    "versions", [{"cp-9": "1.35"}, {"etcd": "1.35"}, {f"{SERVER} on worker-1": "1.35"}, {"cp-1": "new"}, {"cp-1": 1.345}]
)
def test_a_wrong_entry_is_invalid(tmp_path, versions):
    with pytest.raises(InvalidInput, match=r"versions.*expected"):
        read(tmp_path, versions=versions)


@pytest.mark.parametrize("procedure", ["kubeadm-upgrade", "kubeadm", "cluster-api", "cluster-api-surge-0"])
@pytest.mark.parametrize(
    ("endpoint", "target", "verdict"),
    [(BALANCER, "1.35", Verdict.HOLDS), (SHARED, "1.35", Verdict.VIOLATED), (BALANCER, "1.36", Verdict.VIOLATED)],
)
def test_each_step_of_an_upgrade_is_checked(tmp_path, procedure, endpoint, target, verdict):
    upgrade = [{"run": f"{procedure} on cp-1", "to": target}]
    (result,) = check(tmp_path, endpoint=endpoint, failures=[], procedures={"upgrade": upgrade})
    assert result.details.properties[VERSION_SKEW] is verdict


def test_a_single_server_skips_no_version(tmp_path):
    upgrade = [{"run": "kubeadm-upgrade on cp-1", "to": "1.36"}]
    (result,) = check(tmp_path, zones=make_zones(1), failures=[], procedures={"upgrade": upgrade})
    assert f"{SERVER} on cp-1 goes from 1.34 to 1.36" in result.message


@pytest.mark.parametrize("verb", ["remove-backend", "stop", "lose"])
def test_a_server_that_no_client_reaches_may_stay_old(tmp_path, verb):
    upgrade = [
        {verb: "cp-3"},
        {"set-version": [f"{SERVER} on cp-1", f"{SERVER} on cp-2"], "to": "1.35"},
        {"set-version": f"{MANAGER} on cp-1", "to": "1.35"},
    ]
    results = check(tmp_path, endpoint=SHARED, failures=[], procedures={"without": upgrade, "with": upgrade[1:]})
    assert [result.details.properties[VERSION_SKEW] for result in results] == [Verdict.HOLDS, Verdict.VIOLATED]


def test_a_version_counts_only_once_it_runs(tmp_path):
    changes = [{"set-version": "cp-1", "to": version} for version in ("1.35", "1.36")]
    procedures = {"upgrade": [{"stop": "cp-1"}, *changes, {"start": "cp-1"}]}
    (result,) = check(tmp_path, zones=make_zones(1), failures=[], procedures=procedures)
    assert f"`start cp-1`, {SERVER} on cp-1 goes from 1.34 to 1.36" in result.message


@pytest.mark.parametrize(
    "steps",
    [
        [{"lose": "cp-3"}, {"run": "cluster-api on cp-1", "to": "1.36"}],
        [
            {"create": "cp-4"},
            {"run": "kubeadm-join on cp-4", "to": "1.33"},
            {"set-version": "cp-4", "to": "1.34"},
            {"add-backend": "cp-4"},
        ],
    ],
    ids=["it never joins", "it is no backend yet"],
)
def test_a_new_machine_breaks_nothing_before_clients_reach_it(tmp_path, steps):
    (result,) = check(tmp_path, failures=[], procedures={"join": steps})
    assert result.details.properties[VERSION_SKEW] is Verdict.HOLDS


@pytest.mark.parametrize(
    "keys", [{"versions": {"cp-1": "1.33"}}, {"procedures": {"upgrade": [{"run": "kubeadm-upgrade on cp-1", "to": "1.39"}]}}]
)
def test_a_version_needs_another_to_be_compared_with(tmp_path, keys):
    with pytest.raises(InvalidInput, match="expected `release`"):
        read(tmp_path, release=None, **keys)


def test_an_unknown_version_is_named(tmp_path):
    (result,) = check(tmp_path, versions={"cp-1": "1.35", "cp-2": "unknown"}, failures=["machine"])
    assert VERSION_SKEW in result.details.not_judged
    assert f"the skew of {SERVER} on cp-2" in result.details.not_modelled[0]


def test_an_accepted_failure_excuses_no_skew(tmp_path):
    (result,) = check(tmp_path, versions={"cp-1": "1.36"}, failures=["machine"], accept=["lose cp-1"])
    assert result.property == VERSION_SKEW


def test_a_coordinated_candidate_with_another_version_has_its_own_row(tmp_path):
    flags = {component: {"feature-gates": "CoordinatedLeaderElection=true"} for component in (SERVER, SCHEDULER)}
    spec = read(tmp_path, flags=flags, versions={f"{SCHEDULER} on cp-3": "1.33"}, failures=["machine"])
    assert [failure.name for failure in spec.list_failures(1)] == ["lose cp-1", "lose cp-3"]


def test_the_images_of_talos_have_versions(tmp_path):
    (tmp_path / "talos.yaml").write_text(TALOS.replace("  etcd:", '  scheduler: {image: "kube-scheduler:v1.36.0"}\n  etcd:'))
    (skew,) = account_for_skew(read(tmp_path, release=None, **{"from": ["talos.yaml"]}).plane).findings
    assert f"{SCHEDULER} 1.36" in skew.message


def write_dump(folder, kubelets, servers=()):
    items = []
    for number, version in enumerate(kubelets):
        labels = {"node-role.kubernetes.io/control-plane": "", "node-role.kubernetes.io/etcd": "true"}
        status = {"nodeInfo": {"kubeletVersion": version}}
        items.append({"apiVersion": "v1", "kind": "Node", "metadata": {"name": f"m{number}", "labels": labels}, "status": status})
    for number, version in enumerate(servers):
        for component in (SERVER, MANAGER, SCHEDULER):
            owner = {"apiVersion": "v1", "kind": "Node", "name": f"m{number}", "uid": "1", "controller": True}
            metadata = {"name": f"{component}-m{number}", "namespace": "kube-system", "ownerReferences": [owner]}
            spec = {"nodeName": f"m{number}", "containers": [{"name": component, "image": f"{component}:{version}"}]}
            items.append({"apiVersion": "v1", "kind": "Pod", "metadata": metadata, "spec": spec})
    (folder / "dump.json").write_text(json.dumps({"apiVersion": "v1", "kind": "List", "items": items}))
    (folder / "rest.yaml").write_text("endpoint: balancer\nfailures: [machine]\n")
    return [str(folder / "dump.json"), str(folder / "rest.yaml")]


@pytest.mark.parametrize(
    ("kubelets", "servers", "release", "verdict"),
    [
        (["v1.34.1"] * 3, ["v1.36.0", "v1.34.1", "v1.34.1"], None, Verdict.VIOLATED),
        (["v1.34.1"] * 3, ["v1.36.0", "v1.34.1", "v1.34.1"], "1.35", Verdict.VIOLATED),
        (["v1.34.1"] * 3, ["1.36.0", "v1.34.1", "v1.34.1"], None, Verdict.VIOLATED),
        (["v1.34.1"] * 3, ["v1.36.0", "latest", "v1.34.1"], None, Verdict.VIOLATED),
        (["v1.34.1"] * 3, ["v1.35.0", "v1.34.1", "v1.34.1"], None, Verdict.HOLDS),
        (["v1.34.1"] * 3, ["v1.35.0", "latest", "v1.34.1"], None, None),
        (["v1.34.1"] * 3, ["v1.34.2"] * 3, "1.36", None),
        (["v1.34.1", "v1.36.0", "v1.36.0"], [], None, None),
        (["v1.34.1+k3s1", "v1.36.0+k3s1", "v1.36.0+k3s1"], [], None, Verdict.VIOLATED),
    ],
)
def test_a_dump_and_its_description_have_the_version_of_each_process(tmp_path, kubelets, servers, release, verdict):
    dumped = read_spec(write_dump(tmp_path, kubelets, servers), Limits(), release)
    described = tmp_path / "described.yaml"
    described.write_text("\n".join(format_description(dumped)))
    for spec in (dumped, read_spec([str(described)], Limits(), release)):
        (result,) = check_spec(spec)
        assert result.details.properties.get(VERSION_SKEW) is verdict
        assert result.verdict is (verdict or Verdict.HOLDS)


def test_the_search_reports_a_skew(tmp_path):
    done = run(["explore", "failover", write(tmp_path, versions={"cp-1": "1.36"}), "--set", "fault=none", "delays=0"], tmp_path)
    assert done.returncode == 1
    assert "fix:  correct that in your files" in done.stdout
    assert "is 1.36 on cp-1 and 1.34 on cp-2 and cp-3" in " ".join(done.stdout.split())


@pytest.mark.parametrize(("join", "verdict"), [({}, Verdict.HOLDS), ({"to": "1.34"}, Verdict.VIOLATED)])
def test_a_machine_that_is_created_after_an_upgrade_has_the_new_version(tmp_path, join, verdict):
    upgrade = [{"set-version": target, "to": "1.35"} for target in ("control-plane", "workers")]
    steps = [*upgrade, {"create": "new"}, {"run": "kubeadm-join on new", **join}]
    [result] = check(tmp_path, failures=[], procedures={"own": steps})
    assert result.details.properties[VERSION_SKEW] is verdict
