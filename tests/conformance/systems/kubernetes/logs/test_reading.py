"""Ordinary logs as people paste them: the message is found anywhere, then its time, then its process."""

import json
import re
from datetime import UTC, datetime, timedelta

import pytest

from kubeproof.conformance.check import check_file
from kubeproof.conformance.run.limits import Limits
from kubeproof.conformance.run.results.verdict import Verdict
from kubeproof.conformance.systems.kubernetes.logs.readers.components.messages import PATTERNS
from tests.conformance.systems.kubernetes.logs.collectors import COLLECTORS, TOKYO, attributes, iso, otlp, sections
from tests.conformance.systems.kubernetes.logs.test_components import (
    ACQUIRES,
    ATTEMPTS,
    FAILS,
    cluster,
    etcd_3_4,
    klog,
    klog_json,
    violated,
    wins,
    zap,
)
from tests.conformance.systems.kubernetes.logs.test_exports import SOUND
from tests.sampling import sample_pairs
from tests.timing import expire_after

BEGIN = datetime(2025, 12, 22, 18, 30, tzinfo=UTC)
TWO_LEADERS = r"\S*cp-a.* believes it is leader 15.0 s after .*cp-b"


def at(second):
    return BEGIN + timedelta(seconds=second)


def rows(logs, logger):
    return sorted(
        ((at(second), pod, logger(at(second), text)) for pod, own in logs.items() for second, text in own), key=lambda row: row[0]
    )


def handover(end=55):
    return {"cp-a": [(0, ATTEMPTS), (1, ACQUIRES), (end, FAILS)], "cp-b": [(2, ATTEMPTS), (40, ACQUIRES)]}


def text(lines, logger=klog):
    return "".join(logger(at(second), line) + "\n" for second, line in lines)


def check(folder, files):
    """Check files beside a sound cluster of etcd, which would hold if they were not understood."""
    for name, content in ({f"etcd-{name}.log": text(own, zap) for name, own in cluster().items()} | files).items():
        (folder / name).parent.mkdir(parents=True, exist_ok=True)
        (folder / name).write_bytes(content if isinstance(content, bytes) else content.encode())
    return check_file(str(folder), None, Limits())


def sentences(result):
    return {each["what"]: each["time"] - BEGIN.timestamp() for each in result.details["incident"]["sentences"]}


def split_lock(line):
    message, _, lock = line.partition(" kube-system/")
    return message.capitalize(), f"kube-system/{lock.rstrip('.').removesuffix(': timeout')}"


LOGGERS = {
    "klog": klog,
    "klog as JSON": klog_json,
    "klog with fields": lambda time, line: klog(time, '"{}" lock="{}"'.format(*split_lock(line))),
    "zap's console": lambda time, line: '{}\tINFO\tsetup\t{}\t{{"lock": "{}"}}'.format(iso(time), *split_lock(line)),
    "zap's console with numbers": lambda time, line: f"{time.timestamp():.10e}\tINFO\t{line}",
    "logrus": lambda time, line: f'time="{time:%Y-%m-%dT%H:%M:%SZ}" level=info msg="{line}" subsys=klog',
    "logfmt": lambda time, line: 'level=info msg="{}" lock={} ts={}'.format(*split_lock(line), iso(time)),
    "slog as JSON": lambda time, line: json.dumps({"time": iso(time), "level": "INFO", "message": line}),
}


@pytest.mark.parametrize(("collector", "logger"), sample_pairs(COLLECTORS, LOGGERS))
def test_two_leaders_are_found_in_every_form(tmp_path, collector, logger):
    result = check(tmp_path, {"all": COLLECTORS[collector](rows(handover(), LOGGERS[logger]))})
    assert re.match(TWO_LEADERS, result.message)
    assert [time for what, time in sentences(result).items() if "does not give up" in what] == [55]


@pytest.mark.parametrize("collector", COLLECTORS)
def test_a_sound_handover_holds_in_every_form(tmp_path, collector):
    result = check(tmp_path, {"all": COLLECTORS[collector](rows(handover(25), klog))})
    assert (result.verdict, result.details["properties"]["one_active_leader"]) == (Verdict.HOLDS, "holds")


@pytest.mark.parametrize("collector", COLLECTORS)
@pytest.mark.parametrize("logger", [zap, pytest.param(etcd_3_4, marks=pytest.mark.slow)])
def test_two_leaders_of_etcd_are_found_in_every_form(tmp_path, collector, logger):
    (tmp_path / "all").write_text(COLLECTORS[collector](rows(cluster(wins(40, "a", 4), wins(41, "b", 4)), logger)))
    assert re.fullmatch(
        r"\S*cp-a\S* and \S*cp-b\S* are both leader of term 4", check_file(str(tmp_path / "all"), None, Limits()).message
    )


@pytest.mark.parametrize(
    "body",
    [
        lambda message, lock: {"body": {"stringValue": message}, "attributes": attributes({"lock": lock})},
        lambda message, lock: {"body": {"kvlistValue": {"values": attributes({"msg": message, "lock": lock})}}},
    ],
)
def test_opentelemetry_has_the_fields_of_a_message_apart(tmp_path, body):
    export = otlp(rows(handover(), lambda _, line: line), lambda line: body(*split_lock(line)))
    assert re.match(TWO_LEADERS, check(tmp_path, {"all": json.dumps(export)}).message)


@pytest.mark.parametrize("logger", LOGGERS)
def test_each_logger_alone(tmp_path, logger):
    result = check(tmp_path, {f"{pod}.log": text(own, LOGGERS[logger]) for pod, own in handover().items()})
    assert re.match(TWO_LEADERS, result.message)


@pytest.mark.parametrize(
    ("path", "name"),
    [
        ("{}/scheduler.log", "{}/scheduler"),
        ("{}/var/log/scheduler.log.1", "{}/scheduler"),
        ("namespaces/ns/pods/scheduler-{}/scheduler/scheduler/logs/current.log", "scheduler-{}"),
        ("kube-system_scheduler-{}_0a1b/scheduler/3.log.20251222-183000", "scheduler-{}"),
        ("kube-system_{}_0a1b/manager/0.log", "{}/manager"),
        ("kube-system/{}/logs.txt", "{}"),
        ("{}-10.0.0.1.log.2", "{}-10.0.0.1"),
    ],
)
def test_names_tell_processes_apart(tmp_path, path, name):
    result = check(tmp_path, {path.format(pod): text(own) for pod, own in handover().items()})
    assert re.match(f"{name.format('cp-a')} believes .* after {name.format('cp-b')} has", result.message)


@pytest.mark.parametrize(
    "heading",
    [
        "# {}",
        "### Logs of pod {}\n```",
        "{}:",
        "--- {} ---",
        "**{}.log**\r",
        "$ kubectl -n kube-system logs --tail 50 pod/{} -c scheduler | grep lease",
        "me@laptop:~$ kubectl logs -n kube-system -p {}",
        "[root@{} ~]# journalctl -u k3s -o cat",
        "root@{}:/# docker logs scheduler",
        "$ ssh {} sudo journalctl -u k3s -o cat",
        "$ cat {}/scheduler.log",
    ],
)
def test_headings_name_processes(tmp_path, heading):
    assert re.match(TWO_LEADERS, check(tmp_path, {"all": sections(heading)(rows(handover(), klog))}).message)


@pytest.mark.parametrize(
    ("first", "later"),
    [("", "x509-error:"), ("# cp-a", "# later"), ("# cp-a", "# after cp-b has started"), ("# cp-a", "  k8s-app:")],
)
def test_other_lines_do_not_divide_a_log(tmp_path, first, later):
    log = f"{first}\n{text([(1, ACQUIRES)])}{later}\n{text([(55, FAILS)])}"
    assert re.match(TWO_LEADERS, check(tmp_path, {"cp-a.log": log, "cp-b.log": text([(40, ACQUIRES)])}).message)


def test_a_label_says_more_than_a_heading(tmp_path):
    lines = COLLECTORS["RFC 3164"](rows(handover(), klog)).splitlines()
    log = "".join(f"# step-{number}\n{line}\n" for number, line in enumerate(lines))
    assert re.match(TWO_LEADERS, check(tmp_path, {"all": log}).message)


EXCERPTS = {"cp-a": [(1, ACQUIRES)], "cp-b": [(90, FAILS)], "cp-c": [(30, ACQUIRES), (50, FAILS)]}


@pytest.mark.parametrize("heading", ["# {}", "", "the next one", "$ kubectl logs deploy/scheduler"])
def test_excerpts_of_several_pods_are_not_joined_to_an_overlap(tmp_path, heading):
    result = check(tmp_path, {"all": sections(heading)(rows(EXCERPTS, klog))})
    assert result.verdict is not Verdict.VIOLATED
    assert not [what for what in sentences(result) if "does not give up" in what]
    if "{}" not in heading:
        assert (result.verdict, result.message.rpartition(": ")[2]) == (Verdict.UNKNOWN, "save each pod's log apart")


def test_two_files_with_the_same_heading_are_two_processes(tmp_path):
    result = check(tmp_path, {f"{pod}.log": f"# kube-scheduler\n{text(own)}" for pod, own in handover().items()})
    assert re.match(TWO_LEADERS, result.message)


def test_pids_decide_an_overlap_within_one_log(tmp_path):
    log = text(handover()["cp-a"]) + text(handover()["cp-b"]).replace("    1 ", "   22 ")
    assert violated(check(tmp_path, {"all": log})) == ["one_active_leader"]


def test_an_earlier_container_may_follow_in_the_same_file(tmp_path):
    log = text([(60, ATTEMPTS), (200, ACQUIRES), *handover()["cp-a"]])
    assert re.match(TWO_LEADERS, check(tmp_path, {"cp-a.log": log, "cp-b.log": text(handover()["cp-b"])}).message)


def test_machines_that_call_themselves_alike_are_told_apart(tmp_path):
    journal = COLLECTORS["journalctl -o short-iso"]
    result = check(tmp_path, {f"{pod}.log": journal(rows({"localhost": own}, klog)) for pod, own in handover().items()})
    assert re.match(TWO_LEADERS, result.message)


@pytest.mark.parametrize("form", ["h={}/m=00/PT1H.json", "scheduler.json.{}"])
def test_a_process_goes_on_in_its_next_file(tmp_path, form):
    lines = rows(handover(), klog)
    result = check(tmp_path, {form.format(18): COLLECTORS["AKS"](lines[:-1]), form.format(19): COLLECTORS["AKS"](lines[-1:])})
    assert re.match(TWO_LEADERS, result.message)


@pytest.mark.parametrize(
    "damage",
    [
        lambda log: log + "\0" * 300,
        lambda log: "\0" * 600_000 + log,
        lambda log: log.replace("\n", "\nI1222 18:30" + "\0" * 99),
        lambda log: log.replace("\n", "\r"),
        lambda log: log.replace("\n", "\r\n").encode("utf-16"),
        lambda log: log.encode("utf-8-sig"),
        lambda log: log.replace("\n", " " + "x" * 20_000 + "\n"),
    ],
)
def test_zeros_encodings_and_long_lines(tmp_path, damage):
    result = check(tmp_path, {f"{pod}/scheduler.log": damage(text(own)) for pod, own in handover().items()})
    assert re.match(TWO_LEADERS, result.message)


@pytest.mark.parametrize(
    ("first", "prefix", "second"),
    [
        ("utf-8", "", "utf-16-le"),
        ("utf-8", "", "utf-16-be"),
        ("utf-8", "\ufeff", "utf-16-le"),
        ("utf-8", "\ufeff", "utf-16-be"),
        ("utf-8", "✓ ", "utf-16-le"),
        ("utf-8", "", "utf-32"),
        ("utf-32-le", "", "utf-32-le"),
        ("utf-32-be", "", "utf-32-be"),
        ("utf-16", "", "utf-8"),
    ],
)
def test_a_log_with_a_line_in_another_encoding_is_named(tmp_path, first, prefix, second):
    logs = handover()
    *start, violation = logs["cp-a"]
    mixed = text(start).encode(first) + (prefix + text([violation])).encode(second)
    result = check(tmp_path, {"cp-a/scheduler.log": mixed, "cp-b/scheduler.log": text(logs["cp-b"])})
    assert result.verdict == "unknown"
    assert re.search(r"cp-a/scheduler\.log: .* UTF-16 after a byte order mark", result.message)


@pytest.mark.parametrize(
    ("title", "prefix", "indent"), [("", "", None), ("a title\n", "", None), ("", "stdout F ", None), ("", "", 4)]
)
def test_a_watch_whose_lines_end_with_carriage_returns_is_named(tmp_path, title, prefix, indent):
    def bind(version):
        metadata = {"name": "a", "namespace": "default", "uid": "u", "resourceVersion": str(version)}
        return {"apiVersion": "v1", "kind": "Pod", "metadata": metadata, "spec": {"nodeName": f"node-{version}"}}

    watch = "".join(prefix + json.dumps(bind(version), indent=indent) + "\n" for version in (1, 2))
    assert check(tmp_path, {"pods.json": title + watch.replace("\n", "\r\n")}).verdict == "violated"
    result = check(tmp_path, {"pods.json": title + watch.replace("\n", "\r")})
    assert result.verdict == "unknown"
    assert re.search(r"pods\.json: .* a carriage return alone", result.message)


@pytest.mark.parametrize(
    "content",
    [
        b"\x7fELF\2\1\1\0" + "A program may have\nmessages in UTF-16.\n".encode("utf-16-le"),
        ("\ufeff" + "═" * 40 + "\n").encode("utf-16-le"),
        b"pulling {1 of 2}\rpulling {2 of 2}\r\n",
    ],
)
def test_files_that_only_resemble_such_logs_are_no_gap(tmp_path, content):
    assert check(tmp_path, {"other": content}).verdict == "holds"


def test_a_file_is_read_from_its_title_on(tmp_path):
    filler = [(at(0), "cp-a", "x" * 1000)] * 600
    (tmp_path / "all").write_text(COLLECTORS["Datadog as CSV"]([*rows(handover(), klog), *filler]))
    assert re.match(TWO_LEADERS, check_file(str(tmp_path / "all"), None, Limits()).message)


@pytest.mark.parametrize(
    ("files", "why"),
    [
        ({"a.log": f"{FAILS}\n"}, r"a\.log:1 could not be checked, since it has no time"),
        ({"a.log": "\nb became leader at term 2\n"}, r"a\.log:2 could not be checked, since it has no time"),
        ({"a.log": "walpb: crc mismatch\n"}, "has no time"),
        ({"a.log": text([(1, "Successfully acquired lease")])}, "does not name its Lease"),
        ({"a.log": text([(1, "successfully\n  acquired lease kube-system/kcm")])}, "does not name its Lease"),
        ({"a.log": text([(1, "*** became leader at term 2")])}, "cut off or in an unknown format.*checking-traces"),
        ({"a.txt": "".join(f"{iso(time)}\t{line}\n" for time, _, line in rows(handover(), klog))}, "of either process"),
        ({"a.txt": text([(3, ACQUIRES), (1, ACQUIRES), (55, FAILS)])}, "of any of the processes"),
        ({"a.log": text([(55, FAILS)]), "b.log": text([(40, ACQUIRES)])}, "does not say since when"),
        ({f"{pod}.log": text(own) for pod, own in handover(3000).items()}, "two time zones"),
        (
            {"a.log.1": text([(1, ACQUIRES)], zap), "a.log": text([(3000, FAILS)], zap), "b": text([(9, ACQUIRES)], zap)},
            "between",
        ),
    ],
)
def test_what_cannot_be_placed_rules_out_holds(tmp_path, files, why):
    result = check(tmp_path, files)
    assert result.verdict is Verdict.UNKNOWN
    assert re.search(why, result.message)


@pytest.mark.parametrize("line", ["slow fdatasync", "expiration: failed to renew lease: lease_id=pki/issue/web"])
def test_other_lines_without_a_time_do_not(tmp_path, line):
    assert check(tmp_path, {"a.log": f"{line}\n"}).verdict is Verdict.HOLDS


@pytest.mark.parametrize(
    ("line", "expected"),
    [(FAILS, {"one_active_leader"}), ("b became leader at term 2", {"election_safety", "monotone_term", "one_vote_per_term"})],
)
def test_lines_without_a_time_leave_only_their_own_properties_open(tmp_path, line, expected):
    (tmp_path / "a.log").write_text(f"{line}\n")
    details = check_file(str(tmp_path), None, Limits()).details
    assert {*details["properties"], *details["not_judged"]} == expected


@pytest.mark.parametrize(
    ("second", "count"),
    [("n1 run-etcd[70]", 1), ("n1 bash[70]", 1), ("n1 bash[71]", 2), ("n2 bash[70]", 2), ("n1 etcd-events[70]", 2)],
)
def test_a_script_with_the_pid_of_a_program_is_that_program(tmp_path, second, count):
    lost = "tocommit(9) is out of range [lastIndex(3)]"
    result = check(tmp_path, {"journal": f"Dec 22 18:30:50 n1 etcd[70]: {lost}\nDec 22 18:30:50 {second}: panic: {lost}\n"})
    assert sum(" panics: " in each["what"] for each in result.details["incident"]["sentences"]) == count
    assert len(result.details["violations"]) == count


@pytest.mark.parametrize("host", ["10-2-146-{}", "4b1c2d3e{}", "10.0.0.{}"])
def test_the_name_of_a_machine_may_begin_with_a_digit(tmp_path, host):
    lines = [
        f"{time:%b %d %H:%M:%S} {host.format(ord(pod[-1]))} kube-scheduler[7]: {line}\n"
        for time, pod, line in rows(handover(), klog)
    ]
    message = check(tmp_path, {"syslog": "".join(lines)}).message
    assert re.match(f"{host.format(97)}/kube-scheduler believes .* after {host.format(98)}/kube-scheduler has", message)


def test_lost_audit_events_get_a_note(tmp_path):
    lost = text([(9, "Error in audit plugin 'webhook' affecting 1 audit events: timeout")])
    result = check(tmp_path, {"api.log": f'{lost}Impacted events:\n{iso(at(8))} AUDIT: id="7" stage="ResponseComplete"\n'})
    assert (result.verdict, result.message) == (Verdict.HOLDS, "api loses audit events, since its audit backend fails")
    assert result.details.subjects["process"].checked == 3


def test_a_recorded_event_in_json_is_no_watch(tmp_path):
    event = json.dumps({"ts": 1, "msg": "Event occurred", "object": {"name": "kcm"}, "type": "Normal"})
    result = check(tmp_path, {f"{pod}.log": f"{event}\n{text(own, klog_json)}" for pod, own in handover().items()})
    assert re.match(TWO_LEADERS, result.message)


@pytest.mark.parametrize("collector", ["aws logs tail", "aws", "AKS"])
def test_lines_among_audit_events_are_read(tmp_path, collector):
    events = [(at(0), "audit", json.dumps(event)) for event in SOUND]
    result = check(tmp_path, {"all": COLLECTORS[collector]([*events, *rows(handover(), klog)])})
    assert re.match(TWO_LEADERS, result.message)
    assert result.details["properties"]["cas_no_lost_update"] == "holds"


def paste(parts, *, has_headings=False):
    return "".join(f"### {name}\n" * has_headings + part for name, part in parts.items())


AUDIT = "".join(f"{json.dumps(event)}\n" for event in SOUND)
QUOTES = klog(at(3), 'Failed to update lock: {"kind":"Status","code":500}') + "\n"
WITH_PIDS = "".join(
    re.sub(r" +\d+ (?=\S+\.go)", f" {pid} ", text(own)) for pid, own in zip((11, 22), handover().values(), strict=True)
)
LONG_TEXT = f"{'other text ' * 30}\n" * 1000
MIXED = {
    "after": AUDIT + WITH_PIDS,
    "before": WITH_PIDS + AUDIT,
    "long before": WITH_PIDS + LONG_TEXT + AUDIT,
    "with an object": AUDIT + QUOTES + WITH_PIDS,
    "prefixed": "".join(f"{iso(at(0))} stdout F {line}" for line in AUDIT.splitlines(keepends=True)) + WITH_PIDS,
    "JSON": paste({"audit.log": AUDIT} | {pod: text(own, klog_json) for pod, own in handover().items()}, has_headings=True),
    "around": paste(
        {"cp-a": LONG_TEXT + text(handover()["cp-a"]), "audit.log": AUDIT, "cp-b": text(handover()["cp-b"])},
        has_headings=True,
    ),
}


@pytest.mark.parametrize("content", MIXED.values(), ids=MIXED)
@pytest.mark.parametrize("is_piped", [False, True])
def test_lines_pasted_to_an_audit_log_are_read(tmp_path, monkeypatch, content, is_piped):
    (tmp_path / "all").write_text(content)
    with open(tmp_path / "all") as file:
        monkeypatch.setattr("sys.stdin", file)
        result = check_file("-" if is_piped else file.name, None, Limits())
    assert "believes it is leader 15.0 s after" in result.message
    assert any("holds Lease kube-system/kcm" in line.what for line in result.details.evidence)
    assert result.details["properties"]["cas_no_lost_update"] == "holds"
    lines = content.splitlines()
    assert all("lease" in lines[each["line"] - 1] for each in result.details["violations"][0]["evidence"])


def test_an_event_in_a_message_is_not_taken_for_an_ordinary_line(tmp_path):
    (tmp_path / "all").write_text(AUDIT + json.dumps({"ts": 1, "msg": json.dumps(SOUND[0])}) + "\n")
    result = check_file(str(tmp_path / "all"), None, Limits())
    assert result.verdict is Verdict.HOLDS
    assert "skipped_lines" not in result.details


def test_an_export_with_other_logs_is_not_read_by_half(tmp_path, monkeypatch):
    events = [(at(0), "audit", json.dumps(event)) for event in SOUND]
    (tmp_path / "all").write_text(COLLECTORS["AKS"]([*events, *rows(handover(), klog)]))
    with open(tmp_path / "all") as file:
        monkeypatch.setattr("sys.stdin", file)
        result = check_file("-", None, Limits())
    assert result.verdict is Verdict.INVALID
    assert "expected a file" in result.message


def test_the_folders_of_the_recipe_for_aks(tmp_path):
    blob = "{}/resourceId=/SUBSCRIPTIONS/0/MANAGEDCLUSTERS/X/y=2025/m=12/d=22/h=18/m=00/PT1H.json"
    logs = {"kube-audit": [(at(0), "api", json.dumps(event)) for event in SOUND], "kube-scheduler": rows(handover(), klog)}
    result = check(tmp_path, {blob.format(name): COLLECTORS["AKS"](own) for name, own in logs.items()})
    assert re.match(TWO_LEADERS, result.message)
    assert (result.details["properties"]["cas_no_lost_update"], result.details["skipped_files"]) == ("holds", [])


def elect_in_json(second, term):
    messages = [("entering candidate state", {"node": {}, "term": term}), ("election won", {"term": term})]
    records = [{"@message": message, "@module": "nomad.raft", "@timestamp": iso(at(second)), **own} for message, own in messages]
    return "".join(f"{json.dumps(record)}\n" for record in records)


@pytest.mark.parametrize(
    ("files", "verdict"),
    [
        ({"a": elect_in_json(1, 2), "b": elect_in_json(9, 3)}, Verdict.HOLDS),
        ({"a": elect_in_json(1, 2), "b": elect_in_json(9, 2)}, Verdict.VIOLATED),
        ({"all": elect_in_json(1, 2) + elect_in_json(9, 2)}, Verdict.UNKNOWN),
    ],
)
def test_hashicorp_raft_in_json_names_no_server(tmp_path, files, verdict):
    assert check(tmp_path, files).verdict is verdict


def test_a_restart_of_hashicorp_raft_in_json_is_no_pause(tmp_path):
    start = {
        "@level": "info",
        "@message": "initial configuration",
        "@module": "nomad.raft",
        "@timestamp": iso(at(20)),
        "index": 1,
    }
    follows = {"@message": "entering follower state", "@module": "nomad.raft", "@timestamp": iso(at(20))}
    result = check(
        tmp_path, {"a": elect_in_json(1, 2) + f"{json.dumps(start)}\n{json.dumps(follows)}\n", "b": elect_in_json(9, 3)}
    )
    assert [what for what in sentences(result) if what.startswith("a ")] == ["a becomes leader of term 2", "a restarts"]


def local_klog(time, line):
    return klog(time.astimezone(TOKYO), line)


WITH_ZONE = f'time="{at(0).astimezone(TOKYO).isoformat()}" level=info msg="Starting k3s"\n'


@pytest.mark.parametrize(
    "files",
    [
        {"cp-a.log": WITH_ZONE + text(handover()["cp-a"], local_klog), "cp-b.log": text(handover()["cp-b"], local_klog)},
        {"cp-a.log": WITH_ZONE + text(handover()["cp-a"], local_klog), "cp-b.log": text(handover()["cp-b"])},
        {"all": COLLECTORS["aws logs tail"](rows(handover(), local_klog))},
        {"all": COLLECTORS["journalctl -o short-full"](rows(handover(), klog))},
    ],
    ids=["of another log", "beside a container", "of a collector", "of the reader of a journal"],
)
def test_times_are_in_one_zone(tmp_path, files):
    result = check(tmp_path, files)
    assert re.match(TWO_LEADERS, result.message)
    assert [time for what, time in sentences(result).items() if "does not give up" in what] == [55]


def test_a_panic_has_the_time_of_the_line_before(tmp_path):
    result = check(tmp_path, {"etcd.log": text([(50, "starting")]) + "panic: tocommit(9) is out of range [lastIndex(3)]\n"})
    assert violated(result) == ["durable_state"]
    assert sentences(result)["etcd has lost entries that it had acknowledged"] == 50


def test_no_pattern_looks_ahead_without_a_bound():
    """Such a pattern takes quadratic time on a line that repeats its beginning. At its end, it cannot fail."""
    assert [each.expression for each in PATTERNS if re.search(r"(?<!\\)(?:\.|\[\^[^\]]+\])[*+](?!\)$)", each.expression)] == []


def test_the_time_limit_stops_the_search_for_a_log(tmp_path):
    (tmp_path / "a.log").write_text("nothing\n" * 200_000)
    assert check_file(str(tmp_path), None, expire_after(checks=3)).verdict is Verdict.UNKNOWN
