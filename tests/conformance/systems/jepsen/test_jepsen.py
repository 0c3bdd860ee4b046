"""Histories in the formats of Jepsen: how they are read, and what is rejected."""

from pathlib import Path

import pytest

from kubeproof.conformance.check import check_file
from kubeproof.conformance.run.limits import Limits
from kubeproof.conformance.run.results.result import Result
from kubeproof.conformance.systems.jepsen.check import ISOLATION

LOG = """INFO  jepsen.util - 0\t:invoke\t:write\t1
some other line
INFO  jepsen.util - :nemesis\t:info\t:start\tnil
INFO  jepsen.util - 1\t:invoke\t:cas\t[1 2]
INFO  jepsen.util - 0\t:ok\t:write\t1
INFO  jepsen.util - 1\t:info\t:cas\t:timed-out
INFO  jepsen.util - 2\t:invoke\t:read\tnil
INFO  jepsen.util - 2\t:ok\t:read\t{}
"""
KV = """{{:process 0, :type :invoke, :f :append, :key "a", :value "x"}}
{{:process 0, :type :ok, :f :append, :key "a", :value "x"}}
{{:process 1, :type :invoke, :f :get, :key "a", :value nil}}
{{:process 1, :type :ok, :f :get, :key "a", :value "{}"}}
"""
EDN = """[{{:process :nemesis, :type :info, :f :start, :value nil}}
 #jepsen.history.Op{{:index 1, :process 0, :type :invoke, :f :write, :value [7 1]}} ; a comment
 {{:process 0, :type :fail, :f :write, :value [7 1], :error "no leader"}}
 {{:process 1, :type :invoke, :f :read, :value [7 nil]}} {{:process 1, :type :ok, :f :read, :value [7 {}]}}]
"""
TXN = """{{:process 0 :type :invoke :f :txn :value [[:append 1 5] [:r 1 nil]]}}
{{:process 0 :type :ok :f :txn :value [[:append 1 5] [:r 1 {}]]}}
"""


def checked(tmp_path: Path, text: str) -> Result:
    path = tmp_path / "history"
    path.write_text(text)
    return check_file(str(path), None, Limits())


@pytest.mark.parametrize(
    ("text", "format_", "right", "wrong", "line"),
    [
        (LOG, "porcupine-etcd", ("1", "2"), ("3", "nil"), 7),
        (KV, "porcupine-kv", ("x",), ("", "xx"), 3),
        (EDN, "jepsen-edn", ("nil",), ("1",), 4),
        (TXN, "jepsen-edn", ("[5]",), ("[]", "[4 5]"), 1),
    ],
)
def test_histories(tmp_path: Path, text: str, format_: str, right: tuple[str, ...], wrong: tuple[str, ...], line: int) -> None:
    for value in right:
        result = checked(tmp_path, text.format(value))
        assert (result.verdict, result.message, result.details["format"]) == ("holds", ISOLATION if text is TXN else "", format_)
        assert result.details["properties"] == {"linearizable": "holds"}
    for value in wrong:
        result = checked(tmp_path, text.format(value))
        assert (result.verdict, result.property, result.details["line"]) == ("violated", "linearizable", line)


def entries(*operations: tuple[str, str, str, str]) -> str:
    """One operation after the other: its function, the value of its invocation, the type and the value of its completion."""
    return "".join(
        f"{{:process 0 :type :invoke :f :{f} :value {sent}}}\n{{:process 0 :type :{type_} :f :{f} :value {value}}}\n"
        for f, sent, type_, value in operations
    )


@pytest.mark.parametrize(
    ("written", "same", "other"),
    [
        ("1", "1N", "true"),
        ("0", "0", "false"),
        ("1", "+1", "1.0"),
        (":a", ":a", '"a"'),
        ('"a"', '"a"', "a"),
        ("#{1 2}", "#{2 1}", "[1 2]"),
        ("{:a [1]}", "{:a (1)}", "{:a [true]}"),
    ],
)
def test_values_are_compared_as_in_edn(tmp_path: Path, written: str, same: str, other: str) -> None:
    for read, verdict in ((same, "holds"), (other, "violated")):
        assert checked(tmp_path, entries(("write", written, "ok", written), ("read", "nil", "ok", read))).verdict == verdict


@pytest.mark.parametrize(
    ("operations", "verdict", "message"),
    [
        ([("write", "1", "ok", "1"), ("write", "2", "ok", "2")], "unknown", "no response that could be wrong"),
        ([("write", "1", "ok", "1"), ("read", "nil", "info", "nil")], "unknown", "no response that could be wrong"),
        ([("txn", "[[:w 1 2]]", "ok", "[[:w 1 2]]")], "unknown", "no response that could be wrong"),
        ([("cas", "[1 2]", "info", ":timeout")], "unknown", "no successful operation"),
        ([("write", "1", "fail", "1")], "invalid", "did not fail"),
        ([("write", "1", "ok", "1"), ("cas", "[1 2]", "ok", "[1 2]")], "holds", ""),
    ],
)
def test_holds_needs_something_that_could_be_wrong(
    tmp_path: Path, operations: list[tuple[str, str, str, str]], verdict: str, message: str
) -> None:
    result = checked(tmp_path, entries(*operations))
    assert (result.verdict, message in result.message) == (verdict, True), result.message


@pytest.mark.parametrize(
    ("text", "message"),
    [
        (entries(("write", "1", "ok", "2")), ":2: :value: expected the completion of :write 1 (line 1), got 2"),
        (entries(("read", "[1 nil]", "ok", "[2 nil]")), ":2: :value: expected the completion of :read"),
        ("INFO jepsen.util - 0 :invoke :read nil\nINFO jepsen.util - 1 :ok :read 1\n", ":2: expected an invocation by process 1"),
        ("INFO jepsen.util - 0 :invoke :read [\n", ":1: expected ], got )"),
        ("{:process 0, :type :invoke, :f :dequeue}\n", ":1: expected operations of one of the models register, "),
        ("{:process 0, :type :done, :f :read}\n", ":1: :type: expected one of :invoke, :ok, :fail, :info, got :done"),
        ("{:process 0, :type :invoke, :f :read\n", ":1: expected } before the end of the file"),
        ("{:process 0, :type :invoke, :f :read}\n" + "[" * 200_000, ":2: expected at most 100 nested collections"),
        ('{:process 0, :type :invoke, :f :get, :key "a", :value nil}\n3\n', ":2: expected a map with :process, :type and :f"),
    ],
)
def test_what_no_recorder_writes(tmp_path: Path, text: str, message: str) -> None:
    result = checked(tmp_path, text)
    assert result.verdict == "invalid"
    assert message in result.message


@pytest.mark.parametrize(("value", "verdict"), [(1, "holds"), (2, "violated")])
def test_history_txt(tmp_path: Path, value: int, verdict: str) -> None:
    entries = ["0 :invoke :write 1", ":nemesis :info :start nil", "0 :ok :write 1", "1 :invoke :read nil", f"1 :ok :read {value}"]
    (tmp_path / "history.txt").write_text("\n".join(entries).replace(" ", "\t"))
    assert check_file(str(tmp_path / "history.txt"), None, Limits()).verdict == verdict
