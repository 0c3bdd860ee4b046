"""Recorded responses of partial servers: what is absent, how differences rank, and the file that accepts them."""

import json
import tomllib
from copy import deepcopy

import pytest

import kubeproof
from kubeproof.conformance.run.settings.acceptance import accept_keys
from kubeproof.conformance.systems.kubernetes.recorded_responses.apiserver.comparison import Comparison
from tests.commands import run
from tests.conformance.systems.kubernetes.recorded_responses.apiserver.test_api import A1, LINES, MAPS, check, config_map

CREATE, WATCH, PATCH = LINES[:3]
GET = {"method": "GET", "path": f"{MAPS}/a", "code": 200, "answer": A1}
STALE = {"metadata": {"name": "a", "resourceVersion": "{{0:metadata/resourceVersion}}"}, "data": {"x": "3"}}
A3 = config_map("a", "v3", "<uid 1>", x="3")
LOST_UPDATE = {"method": "PUT", "path": f"{MAPS}/a", "body": STALE, "code": 200, "answer": A3}
SECRETS = MAPS.replace("configmaps", "secrets")


def edit_metadata(lines, **fields):
    lines = deepcopy(lines)
    for line in lines:
        line["answer"]["metadata"] |= fields
    return lines


def list_features(result):
    return {row["name"]: row["support"] for row in result.details["features"]}


@pytest.mark.parametrize(
    ("lines", "absent"),
    [
        ([PATCH | {"code": 415, "answer": None}], "configmaps: merge patch"),
        ([{"method": "DELETE", "path": MAPS, "body": {}, "code": 405}], "configmaps: deletecollection"),
        ([WATCH | {"code": 405}, {"close": "w", "code": 200, "answer": []}], "configmaps: watch"),
        ([WATCH, {"close": "w", "code": 200, "answer": [], "ended": True}], "configmaps: watch"),
        ([{"method": "GET", "path": SECRETS, "code": 404}, {"method": "GET", "path": f"{SECRETS}/a", "code": 404}], "secrets"),
        ([{"method": "GET", "path": "/api/v1", "code": 404}], "discovery"),
    ],
)
def test_what_is_absent_changes_nothing_and_does_not_conform(tmp_path, lines, absent):
    result = check(tmp_path / "x", [CREATE, *lines, GET])
    assert result.verdict == "holds", result.message
    assert list_features(result) == {"configmaps: create": "conforms", "configmaps: get": "conforms", absent: "absent"}


def test_a_server_that_serves_nothing_does_not_hold(tmp_path):
    assert check(tmp_path / "x", [CREATE | {"code": 404, "answer": None}]).verdict == "unknown"


@pytest.mark.parametrize("line", [GET | {"code": 404}, PATCH | {"code": 415}], ids=["lost object", "verb that has worked"])
def test_a_failure_of_what_is_served_is_wrong(tmp_path, line):
    assert check(tmp_path / "x", [CREATE, PATCH, line | {"answer": None}]).verdict == "violated"


def test_opaque_versions_are_an_absence(tmp_path):
    result = check(tmp_path / "x", edit_metadata([CREATE, GET], resourceVersion="abc"))
    assert (result.verdict, list_features(result)["numeric resourceVersions"]) == ("holds", "absent")


def test_each_cause_stands_once_and_the_worst_first(tmp_path):
    lines = edit_metadata([CREATE, PATCH, LOST_UPDATE, GET | {"answer": A3}], creationTimestamp="<microtime>", namespace="other")
    lost, wrong, form = check(tmp_path / "x", lines).details["violations"]
    assert "a lost update" in lost["sentence"]
    assert "metadata.namespace" in wrong["message"]
    assert "metadata.creationTimestamp" in form["message"]


def test_a_wrongly_rejected_write_is_not_reported_again_by_reads(tmp_path):
    result = check(tmp_path / "x", [CREATE, PATCH | {"code": 500, "answer": None}, GET])
    assert len(result.details["violations"]) == 1
    assert list_features(result)["configmaps: get"] == "unknown"


def test_controllers_explain_a_default_account_but_no_lost_update(tmp_path):
    account = {
        "method": "POST",
        "path": MAPS.replace("configmaps", "serviceaccounts"),
        "body": {"metadata": {"name": "default"}},
        "code": 409,
        "answer": {"reason": "AlreadyExists"},
    }
    assert check(tmp_path / "x", [CREATE, account, PATCH]).verdict == "holds"
    assert check(tmp_path / "x", [CREATE, account, PATCH, LOST_UPDATE]).verdict == "violated"


@pytest.mark.essential
def test_accepted_differences_are_a_ratchet(tmp_path):
    trace = tmp_path / "x"
    file = tmp_path / "accepted.toml"
    key = "same_answers: precision of times"
    lines = edit_metadata([CREATE, PATCH, LOST_UPDATE], creationTimestamp="<microtime>")
    check(trace, lines[:2])
    assert kubeproof.check(trace, accepted=file, update_accepted=True).verdict == "violated"
    assert [*tomllib.loads(file.read_text())] == [key, "absent"]
    assert kubeproof.check(trace, accepted=file).properties == {"no_new_difference": "holds"}

    file.write_text(f'"{key}" = "mine"\n"bind_once: pods" = "not checked here"\n')
    check(trace, lines)
    outcome = kubeproof.check(trace, accepted=file, update_accepted=True)
    assert outcome.properties == {"same_answers": "violated"}
    assert outcome.accepted_differences["new"] == ["same_answers: configmaps update gets 200 for 409"]
    assert tomllib.loads(file.read_text())[key] == "mine"

    check(trace, [CREATE, PATCH, LOST_UPDATE])
    outcome = kubeproof.check(trace, accepted=file)
    assert (outcome.verdict, outcome.accepted_differences["gone"]) == ("holds", [key])
    assert "WARNING  1 difference that you accept did not occur" in outcome.text
    kubeproof.check(trace, accepted=file, update_accepted=True)
    assert [*tomllib.loads(file.read_text())] == ["bind_once: pods", "same_answers: configmaps update gets 200 for 409", "absent"]


def test_a_feature_may_not_become_absent_unnoticed(tmp_path):
    trace = tmp_path / "x"
    file = tmp_path / "accepted.toml"
    check(trace, [CREATE, PATCH])
    assert kubeproof.check(trace, accepted=file, update_accepted=True).verdict == "holds"
    check(trace, [CREATE, PATCH | {"code": 415, "answer": None}])
    outcome = kubeproof.check(trace, accepted=file, update_accepted=True)
    assert outcome.verdict == "unknown"
    assert "no longer served: configmaps: merge patch" in outcome.text
    assert kubeproof.check(trace, accepted=file).verdict == "holds"


def test_a_violation_that_ends_its_check_is_not_accepted(tmp_path):
    operations = ("invoke", "write", 1), ("ok", "write", 1), ("invoke", "read", "nil"), ("ok", "read", 2)
    history = tmp_path / "history.edn"
    history.write_text("".join(f"{{:process 0, :type :{type_}, :f :{f}, :value {value}}}\n" for type_, f, value in operations))
    outcome = kubeproof.check(history, accepted=tmp_path / "a.toml", update_accepted=True)
    assert (outcome.verdict, outcome.accepted_differences["new"]) == ("violated", [])
    assert "cannot accept this kind of violation" in " ".join(outcome.text.split())


def test_a_difference_of_one_input_is_not_gone_for_another(tmp_path):
    check(tmp_path / "x", [CREATE, PATCH, LOST_UPDATE])
    check(tmp_path / "y", [CREATE])
    (tmp_path / "a.toml").write_text('"same_answers: configmaps update gets 200 for 409" = ""')
    (tmp_path / "kubeproof.toml").write_text('[[check]]\nfiles = ["x", "y"]\naccepted = "a.toml"')
    done = run(["verify", "--json"], tmp_path)
    assert done.returncode == 0, done.stdout
    assert [json.loads(line)["accepted_differences"]["gone"] for line in done.stdout.splitlines()] == [[], []]


@pytest.mark.parametrize(
    ("text", "problem"),
    [
        (None, "found none"),
        ("a", "not valid TOML"),
        ("\na = 1", ":2: a: expected a"),
        ("absent = [1]", ":1: absent: expected a list"),
    ],
)
def test_a_bad_file_of_differences_is_invalid(tmp_path, text, problem):
    if text:
        (tmp_path / "a.toml").write_text(text)
    with pytest.raises(kubeproof.InvalidInput, match=problem):
        kubeproof.check("x", accepted=tmp_path / "a.toml")


def mark(theme, lines):
    return [
        lines[0] | {"i": 0, "script": {"name": theme, "theme": theme}},
        *(line | {"i": i} for i, line in enumerate(lines[1:], 1)),
    ]


def collect(path, lines, keys=()):
    with accept_keys(keys) as acceptance:
        return check(path, lines).verdict, acceptance


def test_the_responses_after_an_accepted_write_are_compared(tmp_path):
    rejected = [CREATE, PATCH | {"code": 500, "answer": None}]
    _, first = collect(tmp_path / "x", [*rejected, GET])
    assert collect(tmp_path / "x", [*rejected, GET], first.found)[0] == "holds"
    assert collect(tmp_path / "x", [*rejected, GET | {"code": 403, "answer": None}], first.found)[0] == "violated"


def test_an_accepted_status_covers_one_request_of_one_theme(tmp_path):
    failed = GET | {"code": 500, "answer": None}
    wide = "same_answers: configmaps get gets 500 for 200"
    key = f"{wide} at request 1 in the theme a"
    verdict, acceptance = collect(tmp_path / "x", mark("a", [CREATE, failed, GET]), [wide])
    assert (verdict, acceptance.too_wide) == ("violated", {wide: [key]})
    assert collect(tmp_path / "x", mark("a", [CREATE, failed, GET]), [key])[0] == "holds"
    assert collect(tmp_path / "x", mark("a", [CREATE, failed, failed]), [key])[0] == "violated"
    assert collect(tmp_path / "x", [*mark("a", [CREATE, failed]), *mark("b", [CREATE, failed])], [key])[0] == "violated"
    for theme, tested in (("a", {key}), ("b", set())):
        assert collect(tmp_path / "x", mark(theme, [CREATE, GET]), [key])[1].tested == tested


def test_a_healthy_theme_does_not_vouch_for_one_that_was_not_compared(tmp_path):
    unserved = mark("a", [{"method": "GET", "path": SECRETS, "code": 404}])
    assert check(tmp_path / "x", [*unserved, *mark("b", [CREATE])]).verdict == "unknown"
    assert check(tmp_path / "x", [*mark("everyday", [CREATE]), *unserved]).verdict == "holds"


def test_the_items_after_a_missing_one_are_compared():
    first, second = ({"metadata": {"name": name}, "data": name} for name in "ab")
    differences = Comparison().iter_differences([first, second], [second | {"data": "c"}], "items")
    assert [difference.field for difference in differences] == ["items[0]", "items[1].data"]
