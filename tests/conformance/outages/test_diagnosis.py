"""Each cause has one block, which points at the line that a user has to change."""

from pathlib import Path

import pytest

from kubeproof.conformance.cli.help import find_entries
from kubeproof.conformance.cli.manual import read_entries
from kubeproof.conformance.outages.advice.changes import describe_readiness_check
from kubeproof.conformance.outages.inputs.lines import conceal_words
from kubeproof.conformance.outages.inputs.reading import KEYS, read_spec
from kubeproof.conformance.report.screen import format_table
from kubeproof.conformance.run.limits import Limits
from kubeproof.conformance.run.results.result import InvalidInput
from tests.conformance.outages import files
from tests.conformance.outages.clusters import check, check_spec, diagnose, format_results, make_workload, read, tolerate

ZONES = "zones: {a: {control-plane: 3, workers: 2}}"
SILENT = "failures: [silent-machine]"
SERVER = "  server m{0} 10.0.0.{0}:6443 check"
HAPROXY = "\n".join(["listen api", "  bind *:6443", "  mode tcp", *map(SERVER.format, (1, 2, 3))])
KUBEADM = """apiVersion: kubeadm.k8s.io/v1beta3
kind: ClusterConfiguration
scheduler:
  extraArgs: {leader-elect-lease-duration: 90s, tls-private-key-file: hunter2}
"""


@pytest.fixture(autouse=True)
def _enter_folder(tmp_path, monkeypatch):
    monkeypatch.chdir(tmp_path)


def check_lines(*lines):
    Path("cluster.yaml").write_text("\n".join(lines))
    return check_spec(read_spec(["cluster.yaml"], Limits()))


def test_failures_with_one_cause_share_a_block_and_each_fix_stands_once(screen):
    zones = ["zones:", "  b: {control-plane: 1}", "  a: {control-plane: 2}"]
    endpoint = ["endpoint:", "  check: {every: 2s}", "  closes-connections: false  # as by default"]
    results = check_lines(*zones, *endpoint, "failures: [silent-machine, zone]", "require: {api-writes: 30s}")
    quorum, connections = diagnose(results).problems
    assert [(place.line, place.quote) for place in quorum.places] == [(3, zones[2])]
    assert [(place.line, place.quote) for place in connections.places] == [(6, "  closes-connections: false")]
    assert (quorum.sentence[-6:], connections.why[1][-6:]) == ("zone a", "zone b")
    assert quorum.fixes[0].what.endswith('"cp-1 goes silent"')
    assert format_results(results).count("shutdown-sessions") == 1
    assert all("shutdown-sessions" in format_results([result]) for result in results)
    screen(quorum.sentence, quorum.fixes[0].what, connections.why[1])


@pytest.mark.parametrize(
    ("setting", "limit", "expected"),
    [
        ("endpoint: {check: {every: 2s}}", "api-writes: 30s", ("cluster.yaml", 2, "endpoint: {check: {every: 2s}}")),
        ("endpoint: single", "leader: 1h", ("cluster.yaml", 2, "endpoint: single")),
        ("endpoint:\n  kind: balancer\n  machines: [lb]", "leader: 1h", ("cluster.yaml", 4, "  machines: [lb]")),
        ("endpoint: vip", "api-writes: 60s", ("cluster.yaml", 2, "endpoint: vip")),
        ("from: [haproxy.cfg]", "api-writes: 30s", ("haproxy.cfg", 4, SERVER.format(1))),
        (
            "from: [kubeadm.yaml]\nendpoint: balancer",
            "leader: 40s",
            ("kubeadm.yaml", 4, "  extraArgs: {leader-elect-lease-duration: 90s, ..."),
        ),
        ("flags: {etcd: {odd: hunter2}}", "leader: 1h", ("cluster.yaml", 2, "flags: {etcd: {odd: ...}}")),
        ("versions: {worker-1: 1.29}\nrelease: 1.34", "leader: 1h", ("cluster.yaml", 2, "versions: {worker-1: 1.29}")),
    ],
)
def test_the_first_place_is_the_line_to_change(setting, limit, expected):
    Path("haproxy.cfg").write_text(HAPROXY)
    Path("kubeadm.yaml").write_text(KUBEADM)
    place = diagnose(check_lines(ZONES, setting, SILENT, f"require: {{{limit}}}")).problems[0].places[0]
    assert (place.file, place.line, place.quote) == expected


def test_each_kind_of_failure_has_a_clause(screen, tmp_path):
    kinds = ["process", "disk-stall", "slow-disk 1s", "slow-link 1s", "returning-member"]
    specs = read(tmp_path), read(tmp_path, failures=kinds)
    clauses = {failure.clause for spec in specs for failure in spec.list_failures(1)}
    assert [clause for clause in clauses if '"' in clause] == []  # Only the names that a user has chosen are quoted.
    screen(*sorted(clauses))


def test_a_warning_does_not_repeat_the_fix_for_its_line():
    problems = diagnose(check_lines("zones: {a: {control-plane: 2}}", "endpoint: single", SILENT)).problems
    assert [problem.heading.word for problem in problems if problem.fixes] == ["violated"]


def test_a_long_toleration_is_found_in_the_workload(tmp_path):
    results = check(tmp_path, [make_workload(tolerations=tolerate(900))], failures=["worker"], require={"pods-replaced": "3m"})
    [problem] = diagnose(results).problems
    assert Path(problem.places[0].file).name == "workloads.json"


def test_the_advice_for_an_address_without_timers_gives_a_verdict():
    others = ZONES, SILENT, "require: {api-writes: 60s}"
    diagnosis = diagnose(check_lines("endpoint: vip", *others))
    assert diagnosis.tables[0].rows[1][1] == "unknown"
    [result] = check_lines(diagnosis.problems[0].fixes[0].what.split("`")[1], *others)
    assert result.verdict == "holds"


@pytest.mark.parametrize(
    ("setting", "fact"),
    [
        ("etcd: {external: {a: 4}}", "even"),
        ("endpoint: {backends: [cp-1, cp-2]}", "cp-3"),
        ("endpoint: {check: {path: none}}", "health check"),
        ("flags: {kube-controller-manager: {pod-eviction-timeout: 1m}}", "pod-eviction-timeout"),
    ],
)
def test_what_looks_like_a_mistake_is_a_warning(screen, setting, fact):
    [result] = check_lines(ZONES, setting, "failures: [worker]")
    [problem] = diagnose([result]).problems
    assert (result.verdict, problem.heading.word, problem.places[0].quote) == ("holds", "warning", setting)
    screen(problem.sentence, match=fact)


@pytest.mark.parametrize(
    ("line", "quote"),
    [
        ("k3s --election-timeout=5000 --token=1234 --x=5", "... --election-timeout=5000 ..."),
        ("server -t 1234 postgres://me:1234@db", "server ..."),
        ("- --etcd-servers=https://e1:2379,http://[::1]:2379", "- --etcd-servers=https://e1:2379,http://[::1]:2379"),
        ("etcd-servers: https://root:1234@e1:2379", "etcd-servers: ..."),
        ("etcd-servers: https://root:12,34@e1:2379", "etcd-servers: ..."),
        ("etcd-servers: https://e1:2379/hunter2", "etcd-servers: ..."),
        ("odd: https://hunter2:443", "odd: ..."),
        ("advert_int 1 ! the pin is 1234", "advert_int 1"),
        ("advert_int 1 authentication { auth_pass 1111 }", "advert_int 1 ..."),
        ("{odd: 1234, election-timeout: 5000}", "{odd: ..., election-timeout: 5000}"),
    ],
)
def test_a_quote_has_only_harmless_words(line, quote):
    assert conceal_words(line, {"election-timeout"}) == quote


@pytest.mark.parametrize("name", files.ALL)
def test_no_line_of_any_tool_is_quoted_with_its_secret(name):
    assert [line for line in files.ALL[name].splitlines() if files.SECRET in conceal_words(line, ())] == []


def test_columns_that_do_not_fit_continue_in_another_table(tmp_path):
    tables = diagnose(check(tmp_path, [*map(make_workload, ("shop", "billing", "search"))], failures=["worker"])).tables
    assert max(len(line) for table in tables for line in format_table(table)) <= 100
    assert sum(len(table.rows[0]) - 1 for table in tables) == 6


@pytest.mark.parametrize("setting", ["node-endpoint: single", "node-endpoint: {kind: balancer, check: {path: none}}"])
def test_nodes_that_are_cut_off_permanently_get_one_warning(screen, setting):
    results = check_lines(ZONES, setting, "failures: [machine, silent-machine, worker]")
    diagnosis = diagnose(results)
    [problem] = diagnosis.problems
    assert {result.verdict for result in results} == {"holds"}
    assert (problem.heading.word, problem.places[0].quote) == ("warning", setting)
    assert "all" not in diagnosis.passed[0].split()
    screen(problem.sentence, match="^4 .* permanently .* cp-1$")
    screen(problem.why[-1], match="cp-1 goes silent")


def test_a_warning_stands_before_a_hazard_that_every_cluster_has():
    problems = diagnose(check_lines(ZONES, "node-endpoint: single", "failures: [member-replacement, machine]")).problems
    assert [problem.heading.word for problem in problems] == ["warning", "hazard"]


def test_nodes_whose_proxy_recovers_get_no_warning():
    assert diagnose(check_lines(ZONES, "node-endpoint: local", "failures: [machine, silent-machine, worker]")).problems == ()


@pytest.mark.parametrize(
    ("setting", "fix"),
    [
        ("flags: {etcd: {election-timeout: 200, heartbeat-interval: 40}}", "--election-timeout=1000"),
        ("flags: {kube-scheduler: {leader-elect-renew-deadline: 2s, leader-elect-retry-period: 1s}}", "the default renew"),
        ("endpoint: {check: {path: /readyz, timeout: 1s}}", "a timeout of 2 s"),
    ],
)
def test_a_timeout_that_is_too_short_for_a_latency_is_blamed(setting, fix):
    failures = "failures: [slow-link 200ms]"
    [problem] = diagnose(check_lines(ZONES, setting, failures)).problems
    assert problem.places[0].quote == setting
    assert fix in problem.fixes[0].what
    assert diagnose(check_lines(ZONES, failures)).problems == ()


def test_no_timeout_is_advised_with_which_a_failure_misses_a_further_limit():
    setting = "flags: {kube-scheduler: &a {leader-elect-lease-duration: 3s, leader-elect-renew-deadline: 2s,"
    setting += " leader-elect-retry-period: 1s}, kube-controller-manager: *a}"
    results = check_lines(
        ZONES, setting, "failures: [slow-link 200ms, silent-machine]", "require: {api-writes: 20s, leader: 20s}"
    )
    text = format_results(results)
    assert "bring the latency down" in text
    assert "the default renew" not in text


@pytest.mark.parametrize("kinds", ["machine, member-replacement", "member-replacement, machine"])
def test_a_setting_that_also_spoils_a_procedure_has_one_block_and_so_have_the_risks(screen, kinds):
    setting = "flags: {kube-apiserver: {etcd-servers: 'https://cp-2:2379'}}"
    results = check_lines(ZONES, setting, f"failures: [{kinds}]", "require: {api-writes: 90s}")
    violation, hazard = diagnose(results).problems
    assert [place.quote for place in violation.places] == [setting]
    for reason in violation.why[-1], hazard.why[1]:
        screen(reason, match="member cp-2")


def test_a_warning_does_not_repeat_a_violation():
    [problem] = diagnose(check_lines(ZONES, "endpoint: {check: {path: none}}", SILENT)).problems
    assert problem.heading.word == "violated"


def test_a_long_table_keeps_the_failing_rows_and_a_note_has_all():
    results = check_lines(ZONES, "endpoint: single", "failures: [process, machine, silent-machine]")
    diagnosis = diagnose(results)
    [table] = diagnosis.tables
    assert {"lose cp-1", "cp-1 goes silent"} <= {row[0] for row in table.rows}
    assert len(table.rows) <= 5
    assert [row[0] for row in diagnosis.notes[0].table.rows[1:]] == [result.details.failure for result in results]


def test_replicas_without_an_election_are_not_said_to_use_leases(screen):
    [problem] = diagnose(check_lines(ZONES, "flags: {kube-scheduler: {leader-elect: false}}", "failures: [worker]")).problems
    [reason] = problem.why
    assert "lease" not in reason.lower()
    screen(reason, match="^3 .*kube-scheduler .* cp-1, cp-2 and cp-3")


@pytest.mark.parametrize(
    ("flags", "message"),
    [
        ("kube-scheduler: {leader-elect-lease-duration: 15s, leader-elect-renew-deadline: 20s}", "deadline of .*15s and 20s"),
        ("kube-scheduler: {leader-elect-lease-duration: 40s, leader-elect-retry-period: 9s}", "period of .*10s and 9s"),
        ("etcd: {heartbeat-interval: 300}", "interval of .*1000 and 300"),
    ],
)
def test_timers_in_conflict_are_both_shown(flags, message):
    with pytest.raises(InvalidInput, match=message):
        check_lines(ZONES, f"flags: {{{flags}}}")


def test_help_explains_the_keys_and_values_of_a_description():
    entries = [*read_entries("generated/keys.md")]
    words = [*KEYS, "vip", "vrrp", "endpoint.closes-connections", "endpoint.check.every", "slow-disk", "add-learner", "pod-start"]
    assert [word for word in words if not find_entries(word, entries)] == []


def test_the_stuck_clients_of_talos_are_one_problem(screen, tmp_path):
    results = check(tmp_path, zones={"a": {"control-plane": 3}}, distribution="talos", endpoint="etcd-session")
    address, clients = [problem for problem in diagnose(results).problems if not problem.is_common]
    screen(address.why[0], match="address")
    screen(*clients.why, match="leader permanently")


@pytest.mark.parametrize("has_balancer", [True, False])
def test_a_script_that_keepalived_ignores_is_not_asked_for_again(screen, tmp_path, has_balancer):
    owner = files.KEEPALIVED.replace("fall 2", "weight -2").replace("priority 100", "priority 255")
    (tmp_path / "lb.conf").write_text(owner + files.HAPROXY if has_balancer else owner)
    results = check(tmp_path, zones={"a": {"control-plane": 3}}, endpoint=None, **{"from": ["lb.conf"]})
    problem = diagnose(results).problems[0]
    [fix] = problem.fixes
    assert (fix.is_tested, problem.places[0].quote) == (True, "  weight -2")
    screen(fix.what, match="weight.* 255")


@pytest.mark.parametrize(
    ("text", "subject"),
    [
        (HAPROXY, "/readyz"),
        (files.HAPROXY.replace("httpchk", "httpchk\n  option ssl-hello-chk"), "lb.conf:16"),
        (files.HAPROXY.replace("default-server check ", "default-server "), "`check`"),
        (files.KEEPALIVED.replace("-sfk", "-sk"), "--fail"),
    ],
    ids=["absent", "replaced", "unused", "never-fails"],
)
def test_a_check_that_has_no_effect_is_repaired_and_not_asked_for_again(screen, tmp_path, text, subject):
    (tmp_path / "lb.conf").write_text(text)
    results = check(tmp_path, zones={"a": {"control-plane": 3}}, endpoint=None, **{"from": ["lb.conf"]})
    fixes = [each.what for problem in diagnose(results).problems for each in problem.fixes]
    assert (text is HAPROXY) == any("let the endpoint check" in what for what in fixes)
    screen(*fixes, match=subject)


@pytest.mark.parametrize("options", ["check", "check check-ssl verify none"])
def test_a_repaired_check_uses_tls(tmp_path, options):
    servers = "".join(f"  server cp-{number} 192.0.2.{number}:6443 {options}\n" for number in (1, 2, 3))
    (tmp_path / "lb.conf").write_text(
        f"listen api\n  bind :6443\n  option httpchk GET /readyz\n  option ssl-hello-chk\n{servers}"
    )
    spec = read(tmp_path, zones={"a": {"control-plane": 3}}, endpoint=None, **{"from": ["lb.conf"]})
    assert ("add `check-ssl verify none`" in describe_readiness_check(spec)) == (options == "check")


def test_a_fix_names_each_drawback_once(tmp_path):
    results = check(tmp_path, release="1.19", zones={"a": {"control-plane": 1}}, endpoint="single")
    [fix] = diagnose(results).problems[0].fixes
    assert fix.drawback.count("pay for more machines") == 1
