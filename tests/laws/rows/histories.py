"""`check` for client histories, traces and recorded responses."""

import io
import json

from kubeproof.conformance.systems.election.trace.events import write_trace
from tests.conformance.systems.election.test_elector_traces import A, B, make_event, make_trace, make_write
from tests.conformance.systems.etcd import test_members as members
from tests.conformance.systems.etcd.histories import test_accepted as etcd
from tests.conformance.systems.etcd.histories import test_deposed as deposed
from tests.conformance.systems.etcd.histories.test_run import HEADER, START
from tests.conformance.systems.jepsen.test_workloads import ACQUIRE, RELEASE, entries
from tests.conformance.systems.kubernetes.recorded_responses.apiserver import test_partial as responses
from tests.conformance.systems.kubernetes.recorded_responses.apiserver.test_api import HEAD
from tests.conformance.systems.raft.facts import planted as facts
from tests.demands.table import Case
from tests.laws.table import ACCEPTED, KNOWN_FLAW, Adding, Excusing, Way, extend, place_files


def format_lines(*lines):
    return "".join(json.dumps(line) + "\n" for line in lines)


READS = {
    f"{guarantee} {number}": events
    for guarantee in ("serializable_revision", "lease_terms", "error_justified")
    for number, events in enumerate(etcd.MISTAKES[guarantee])
}
"""They write nothing, so they can occur in any order."""
AROUND_A_PAUSE = {
    "etcd#15247": deposed.KNOWN["a watch shows it"],
    "a lease of the pause ends": [*deposed.grant(4_000, 8, 10), *deposed.missing(11_060, 8)],
    "a long lease ends later": [*deposed.grant(20, 9, 100), *deposed.missing(14_000, 9)],
    "a wrong read": etcd.read_past(count=2),
}


def plant_reads(names):
    events = [event | {"time_ms": event["time_ms"] + 10 * at} for at, name in enumerate(names) for event in READS[name]]
    return Case("check run", files={"run": format_lines(HEADER, *START, *events)})


def plant_around_pause(names):
    events = sorted((event for name in names for event in AROUND_A_PAUSE[name]), key=lambda event: event["time_ms"])
    return Case("check run --json", files={"run": format_lines(HEADER, *START, *events)})


def list_terms(at):
    """Return what can follow when A becomes leader in this second."""
    return {
        "paused_leader": [
            make_event(at + 1, A, "signal", signal="SIGSTOP"),
            make_event(at + 30, A, "signal", signal="SIGCONT"),
            make_event(at + 45, A, "stopped"),
        ],
        "a late stop": [make_event(at + 20, A, "stopped")],
        "an early takeover": [make_event(at + 1, A, "stopped"), make_write(at + 10, B, B)],
        "an overlap within the precision": [
            make_write(at + 15.1, B, B),
            make_event(at + 15.1, B, "leading"),
            make_event(at + 15.9, A, "stopped"),
            make_event(at + 16, B, "stopped"),
        ],
    }


def plant_terms(names):
    events = []
    for number, name in enumerate(names):
        at = 100 * number
        events += [make_write(at, A, A), make_event(at, A, "leading"), *list_terms(at)[name]]
    file = io.BytesIO()
    write_trace(file, make_trace(*events, end_s=events[-1].time_ms / 1000 + 1))
    return Case("check run --json", files={"run": file.getvalue()})


WRONG_TERMS = [*list_terms(0)][1:]
WRONG_READS = {
    "500": {"code": 500, "answer": None},
    "403": {"code": 403, "answer": None},
    "500 again": {"code": 500, "answer": None},
    "other data": {"answer": responses.A1 | {"data": {"x": "9"}}},
}
THEMES = {
    "wrong": [responses.CREATE, responses.GET | WRONG_READS["500"]],
    "unserved": [{"method": "GET", "path": responses.SECRETS, "code": 404}],
    "created": [responses.CREATE],
    "read": [responses.CREATE, responses.GET],
}


def plant_responses(names):
    reads = [responses.GET | (wrong if name in names else {}) for name, wrong in WRONG_READS.items()]
    return Case("check api", files={"api": format_lines(HEAD, *responses.mark("reads", [responses.CREATE, *reads]))})


def place_themes(names, _):
    lines = [line for name in names for line in responses.mark(name, THEMES[name])]
    return Case("check api", files={"api": format_lines(HEAD, *lines)})


GROUPS = {
    "two leaders": facts.BUGS["two leaders"][1],
    "a lost vote": facts.BUGS["a lost vote"][1],
    "only a read": [facts.say(1, "read_request", id=1)],
    "a missing node": [facts.STARTS[0], *facts.elect(1, 1)[:1]],
    "idle": facts.STARTS,
    "elected": facts.ELECTED,
    "applied": facts.APPLIED,
}


def place_groups(names, placement):
    texts = {name: format_lines(*(fact | {"group": name} for fact in GROUPS[name])) for name in names}
    files = {
        f"{at}.log": text for at, text in enumerate(texts.values() if placement == "arguments" else ["".join(texts.values())])
    }
    return Case(f"check --merge {' '.join(files)}", files=files)


def _add_busy_group(case, _):
    """It shows that the program prints more than its starts."""
    return extend(case, files=place_groups(["elected"], "file").files)


CLUSTERS = {
    "diverged": [members.status(1, 9, 5, cluster=1), members.status(2, 9, 4, cluster=1)],
    "apart": [members.status(1, 9, 5, cluster=2), members.status(2, 8, 5, cluster=2)],
    "two": [members.status(member, 9, 5, cluster=3) for member in (1, 2)],
    "three": [members.status(member, 7, 4, cluster=4) for member in (1, 2, 3)],
}
LOCKS = {
    "two-holders.edn": entries(ACQUIRE, ACQUIRE),
    "unread.edn": entries(ACQUIRE, RELEASE).replace(":value", ":result"),
    "once.edn": entries(ACQUIRE, RELEASE),
    "twice.edn": entries(ACQUIRE, RELEASE, ACQUIRE, RELEASE),
}


def place_locks(names, placement):
    if placement != "store":
        return place_files("check", LOCKS)(names, placement)
    return Case("check store", files={f"store/lock/{at}/history.edn": LOCKS[name] for at, name in enumerate(names)})


EXCUSES = {
    "check --accepted: histories of etcd": Excusing(
        plant_reads, READS, READS, ACCEPTED, ("check/check.py: _settle_findings _is_accepted",), draws=8
    ),
    "check: a deposed leader of etcd": Excusing(
        plant_around_pause,
        ["etcd#15247"],
        AROUND_A_PAUSE,
        KNOWN_FLAW,
        ("systems/etcd/histories/deposed.py: list_excuses", "systems/etcd/histories/judge.py: _report_early_expiries"),
    ),
    "check --accepted: elections": Excusing(plant_terms, WRONG_TERMS[:2], WRONG_TERMS, ACCEPTED, draws=12),
    "check: hazards of elections": Excusing(
        plant_terms, ["paused_leader"], WRONG_TERMS[::-1], KNOWN_FLAW, ("systems/election/trace/checking.py: _excuse*2",)
    ),
    "check --accepted: recorded responses": Excusing(
        plant_responses,
        WRONG_READS,
        WRONG_READS,
        ACCEPTED,
        ("systems/kubernetes/recorded_responses/apiserver/themes.py: _account_for_themes",),
    ),
    "check: an idle group of Raft": Excusing(
        lambda names: place_groups(names, "file"),
        ["idle"],
        ["only a read", "two leaders"],
        Way(_add_busy_group),
        ("systems/raft/facts/judge.py: account_for_subject",),
    ),
}
ADDITIONS = {
    "check: groups of Raft": Adding(
        place_groups,
        ["two leaders", "a lost vote"],
        ["only a read", "a missing node"],
        ["elected", "applied"],
        ["file", "arguments"],
    ),
    "check: members of etcd": Adding(
        place_files("check", {name: format_lines(items) for name, items in CLUSTERS.items()}),
        ["diverged"],
        ["apart"],
        ["two", "three"],
        ["file", "arguments"],
    ),
    "check: histories of Jepsen": Adding(
        place_locks, ["two-holders.edn"], ["unread.edn"], ["once.edn", "twice.edn"], ["store", "arguments"]
    ),
    "check: recorded responses": Adding(place_themes, ["wrong"], ["unserved"], ["created", "read"], ["file"]),
}
