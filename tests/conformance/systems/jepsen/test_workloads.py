"""Histories as testers have them: other workloads, JSON, and store folders."""

import json
from pathlib import Path

import pytest

from kubeproof.conformance.check import check_file
from kubeproof.conformance.histories.known import MODELS
from kubeproof.conformance.run.limits import Limits
from tests.conformance.systems.jepsen.test_jepsen import TXN, checked, entries

WRITE = ("write", "[0 [nil 7]]", "ok", "[0 [1 7]]")
ACQUIRE, RELEASE = ("acquire", "nil", "ok", "nil"), ("release", "nil", "ok", "nil")


@pytest.mark.parametrize(
    ("before", "last", "right", "wrong"),
    [
        ([WRITE], ("read", "[0 [nil nil]]"), "[0 [1 7]]", "[0 [2 7]]"),
        ([WRITE], ("read", "[0 [nil nil]]"), "[0 [nil 7]]", "[0 [1 8]]"),
        ([WRITE], ("read", "[0 nil]"), "[0 [1 nil]]", "[0 [0 nil]]"),
        ([WRITE], ("cas", "[0 [nil [7 8]]]"), "[0 [2 [7 8]]]", "[0 [1 [7 8]]]"),
        ([WRITE, ("write", "[0 [nil 8]]", "info", ":timeout")], ("write", "[0 [nil 9]]"), "[0 [3 9]]", "[0 [4 9]]"),
        ([("write", "[nil 7]", "ok", "[1 7]")], ("read", "[nil nil]"), "[1 7]", "[0 7]"),
        ([("write", "[0 1]", "ok", "[0 1]")], ("read", "0"), "1", "2"),
        ([("write", "1", "ok", "1")], ("read", "{}"), "1", "2"),
        ([("write", "[0 1]", "ok", "[0 1]"), ("write", "[1 2]", "ok", "[1 2]")], ("read", "{}"), "[0 1]", "[0 2]"),
        ([("write", "[0 1]", "ok", "[0 1]")], ("cas", "{}"), "[0 [1 2]]", "[0 [2 3]]"),
        (
            [("acquire", "[:a nil]", "ok", "[:a nil]"), ("acquire", "[:b nil]", "ok", "[:b nil]")],
            ("release", "{}"),
            "[:a nil]",
            "[:c nil]",
        ),
    ],
)
def test_the_last_response(
    tmp_path: Path, before: list[tuple[str, str, str, str]], last: tuple[str, str], right: str, wrong: str
) -> None:
    for value, verdict in ((right, "holds"), (wrong, "violated")):
        result = checked(tmp_path, entries(*before, (last[0], last[1].format(value), "ok", value)))
        assert result.verdict == verdict, result.message


@pytest.mark.parametrize(
    ("operations", "verdict"),
    [
        ([ACQUIRE, RELEASE, ACQUIRE], "holds"),
        ([ACQUIRE, ("release", "nil", "info", "nil"), ACQUIRE], "holds"),
        ([ACQUIRE, ("release", "nil", "fail", "nil"), ACQUIRE], "violated"),
        ([("acquire", '"n1"', "ok", '"n1"'), ("acquire", '"n2"', "ok", '"n2"')], "invalid"),
        ([("write", "[0 [nil 7]]", "ok", "[0 [nil 7]]"), ("read", "[0 [nil nil]]", "ok", "[0 [nil nil]]")], "unknown"),
        ([("write", "[0 [nil 7]]", "ok", "[0 [1 8]]")], "invalid"),
        ([("write", "[0 [nil 7]]", "ok", '[0 ["1" 7]]')], "invalid"),
    ],
)
def test_verdicts(tmp_path: Path, operations: list[tuple[str, str, str, str]], verdict: str) -> None:
    assert checked(tmp_path, entries(*operations)).verdict == verdict


def test_transactions_need_no_function_and_name_their_isolation_level(tmp_path: Path) -> None:
    for value, verdict in (("[5]", "holds"), ("[]", "violated")):
        result = checked(tmp_path, TXN.format(value).replace(":f :txn", ""))
        assert (result.verdict, result.details["isolation"]) == (verdict, "strict-serializable")
        assert "Elle" in result.message


def test_json_and_indented_edn(tmp_path: Path) -> None:
    for read, verdict in ((1, "holds"), (True, "violated")):
        rows = [("nemesis", "info", "start", {}), (0, "invoke", "write", ["k", 1]), (0, "ok", "write", ["k", 1])]
        rows += [(1, "invoke", "read", ["k", None]), (1, "ok", "read", ["k", read])]
        history = [dict(zip(("process", "type", "f", "value"), each, strict=True)) for each in rows]
        for text in (json.dumps(history), json.dumps(history, indent=2), "\n".join(map(json.dumps, history))):
            result = checked(tmp_path, text)
            assert (result.verdict, result.details["format"]) == (verdict, "jepsen-json")
            assert checked(tmp_path, text[:-1]).verdict == "invalid"
    assert result.details["line"] == 4
    assert checked(tmp_path, entries(ACQUIRE, ACQUIRE).replace(" :type", "\n :type")).verdict == "violated"


@pytest.mark.parametrize(
    ("name", "text", "verdict"),
    [
        pytest.param("history.edn", entries(ACQUIRE, RELEASE), "holds", id="another pass"),
        pytest.param("history.edn", entries(ACQUIRE, RELEASE).replace(":value", ":result"), "unknown", id="an unread key"),
        pytest.param("jepsen.log", "crashed\n", "unknown", id="no history"),
    ],
)
def test_a_test_that_passes_does_not_vouch_for_another(tmp_path: Path, name: str, text: str, verdict: str) -> None:
    for path, content in (("lock/1/history.edn", entries(ACQUIRE, RELEASE)), (f"lock/2/{name}", text)):
        (tmp_path / path).parent.mkdir(parents=True)
        (tmp_path / path).write_text(content)
    (tmp_path / "latest").symlink_to("lock/2")
    result = check_file(str(tmp_path), None, Limits())
    assert result.verdict == verdict, result.message


def test_a_store_is_as_bad_as_its_worst_test(tmp_path: Path) -> None:
    def stored(name: str, *operations: tuple[str, str, str, str]) -> None:
        (tmp_path / "lock" / name).mkdir(parents=True)
        (tmp_path / "lock" / name / "history.edn").write_text(entries(*operations))

    stored("3", ACQUIRE, RELEASE)
    stored("3/independent", RELEASE)
    (tmp_path / "lock/3/results.edn").write_text("{:valid? true}")
    (tmp_path / "latest").symlink_to("lock/3")
    result = check_file(str(tmp_path), None, Limits())
    assert (result.verdict, result.message) == ("holds", "checked lock/3/history.edn")
    stored("1", ("acquire", "nil", "info", "nil"))
    assert check_file(str(tmp_path), None, Limits()).verdict == "unknown"
    stored("2", ACQUIRE, ACQUIRE)
    result = check_file(str(tmp_path), None, Limits())
    assert (result.verdict, result.message.endswith("in lock/2/history.edn")) == ("violated", True)
    assert check_file(str(tmp_path / "latest"), None, Limits()).verdict == "holds"
    assert check_file(str(tmp_path / "latest"), None, Limits(), model=MODELS["register"]).verdict == "invalid"


@pytest.mark.parametrize(
    ("text", "quoted"),
    [
        (TXN.format("[5 6]"), "[[:append 1 5] [:r 1 [5 6]]] by process 0"),
        (entries(("txn", "[[:r :x nil]]", "ok", '[[:r :x ["a" true]]]')), '[[:r :x ["a" true]]] by process 0'),
        (entries(("txn", "[[:w 1 2]]", "ok", "[[:w 1 3]]")), "of :txn [[:w 1 2]] (line 1), got [[:w 1 3]]"),
        (entries(ACQUIRE, ("txn", "[[:add 1 #{2 b}]]", "info", "nil")), "got :txn [[:add 1 #{2 b}]];"),
        (entries(("read", "nil", "ok", "{:a [1 nil], :b 2}")), "--initial-value '{:a [1 nil], :b 2}'"),
        (entries(("read", "[0 nil]", "ok", "[0 :a 1]")), "got [0 :a 1]"),
        (entries(ACQUIRE) + '{:process [1 "a"], :type :ok, :f :read}', 'expected a number, got [1 "a"]'),
    ],
)
def test_messages_quote_values_as_the_history_has_them(tmp_path: Path, text: str, quoted: str) -> None:
    assert quoted in checked(tmp_path, text).message
