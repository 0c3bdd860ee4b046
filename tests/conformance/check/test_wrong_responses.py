"""The problem of a client history cites responses, and tells a value without a writer from a stale one."""

import pytest

from kubeproof.conformance.check import check_file
from kubeproof.conformance.histories.judged import (
    ASK_FOR_LINEARIZABLE,
    CORRECT_LOGGING,
    LOG_ALL_WRITES,
    LOG_AS_INFO,
    LOG_ONE_TYPE,
)
from kubeproof.conformance.histories.known import MODELS
from kubeproof.conformance.histories.model import Register
from kubeproof.conformance.run.limits import Limits
from tests.conformance.check.screens import diagnose

READ = ("read", "nil", "ok", "3")


def check(tmp_path, operations, model=None, initial_value=None):
    """Check operations that follow each other. Each is a function, its argument, its outcome and its result."""
    lines = [
        f"{{:process {process}, :type :{kind}, :f :{function}, :value {value}}}\n"
        for process, (function, sent, outcome, returned) in enumerate(operations)
        for kind, value in (("invoke", sent), (outcome, returned))
    ]
    (tmp_path / "history.edn").write_text("".join(lines))
    return check_file(str(tmp_path / "history.edn"), None, Limits(), model=model, initial_value=initial_value)


def write(value, outcome="ok", function="write"):
    return function, value, outcome, value


@pytest.mark.parametrize(
    ("operations", "lines", "advice"),
    [
        ([write(3, "fail"), READ], [4, 2], LOG_AS_INFO),
        ([write(1), write("[1 3]", "fail", "cas"), write("[1 1]", "info", "cas"), READ], [8, 4], LOG_AS_INFO),
        ([write(1), write("[1 3]", "fail", "cas"), READ], [6, 4], LOG_AS_INFO),
        ([write(3, "fail"), write("[3 4]", "ok", "cas")], [4, 2], LOG_AS_INFO),
        ([write("[[:append 1 3]]", "fail", "txn"), ("txn", "[[:r 1 nil]]", "ok", "[[:r 1 [3]]]")], [4, 2], LOG_AS_INFO),
        ([write("[1 [nil 3]]", "fail"), ("read", "[1 [nil nil]]", "ok", "[1 [1 3]]")], [4, 2], LOG_AS_INFO),
        ([write('"3"'), READ], [4, 1], LOG_ONE_TYPE),
        ([write(3.0), READ], [4, 1], LOG_ONE_TYPE),
        ([write(":a"), ("read", "nil", "ok", '"a"')], [4, 1], LOG_ONE_TYPE),
        ([write('[1 "3"]'), ("read", "[2 nil]", "ok", "[2 3]")], [4], LOG_ALL_WRITES),
        ([write(1), READ], [4], LOG_ALL_WRITES),
        ([READ, write(3, "fail")], [2], LOG_ALL_WRITES),
        ([write("[1 3]", "fail"), ("read", "[2 nil]", "ok", "[2 3]")], [4], LOG_ALL_WRITES),
        ([write(3, "fail"), write("[1 3]"), ("read", "[2 nil]", "ok", "[2 3]")], [6], LOG_ALL_WRITES),
        ([write(3), write(3, "fail"), write(4), READ], [8, 6, 2], ASK_FOR_LINEARIZABLE),
        ([write(3), ("read", "nil", "ok", "nil")], [4, 2], ASK_FOR_LINEARIZABLE),
        ([write("nil", "ok", "acquire")] * 2, [4, 2], CORRECT_LOGGING),
    ],
)
def test_the_places_and_the_fix_fit_the_origin_of_the_value(tmp_path, operations, lines, advice):
    result = check(tmp_path, operations)
    [problem] = diagnose(result).problems
    assert [place.line for place in problem.places] == lines
    assert ":type :ok" in problem.places[0].quote
    assert problem.fixes[0].what == advice
    assert result.details.line == lines[0] - 1


@pytest.mark.parametrize(
    ("operations", "assumed"),
    [
        ([READ], "unknown"),
        ([READ, write(3)], "violated"),
        ([("read", "[1 nil]", "ok", "[1 3]"), ("read", "[2 nil]", "ok", "[2 3]")], "unknown"),
        ([write("[3 4]", "ok", "cas")], "unknown"),
        ([("txn", "[[:r 1 nil]]", "ok", "[[:r 1 3]]")], "unknown"),
    ],
)
def test_a_register_may_start_with_a_value(tmp_path, operations, assumed):
    result = check(tmp_path, operations)
    assert result.verdict == assumed
    assert "--initial-value 3" in str(diagnose(result).problems)
    verdicts = [check(tmp_path, operations, initial_value=value).verdict for value in ("3", "nil", "4", "3.0", "[3")]
    assert verdicts == ["holds", "violated", "violated", "violated", "invalid"]


def test_no_initial_value_excuses_a_read_after_a_write(tmp_path):
    result = check(tmp_path, [write(1), READ])
    assert result.verdict == "violated"
    assert "--initial-value" not in str(diagnose(result).problems)


@pytest.mark.parametrize("model", [None, MODELS["transactions"]], ids=["inferred", "named"])
@pytest.mark.parametrize(("value", "verdict"), [("1", "holds"), ("nil", "violated")])
def test_transactions_may_be_called_reads_and_writes(tmp_path, model, value, verdict):
    read = "read", "[[:r 1 nil] [:r 2 nil]]", "ok", f"[[:r 1 {value}] [:r 2 nil]]"
    assert check(tmp_path, [write("[[:w 1 1]]"), read, write("[[:w 2 1]]", function="txn")], model).verdict == verdict


def test_an_aborted_read_names_its_key_and_value(tmp_path):
    [problem] = diagnose(check(tmp_path, [write("[1 3]", "fail"), ("read", "[1 nil]", "ok", "[1 3]")])).problems
    assert problem.sentence == "process 1 reads 3 from key 1, which only a failed operation has written"


def test_a_custom_model_may_have_values_that_nobody_wrote(tmp_path):
    class Preset(Register):
        initial = 3

    [problem] = diagnose(check(tmp_path, [write(1), READ], Preset())).problems
    assert problem.sentence == "read() -> 3 by process 1 cannot be linearized"
