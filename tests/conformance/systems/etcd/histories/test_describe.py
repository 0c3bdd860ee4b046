"""The explanation of a violation names the keys of each request so that a terminal shows them."""

import pytest

from kubeproof.conformance.systems.etcd.histories.describe import describe_operation
from kubeproof.conformance.systems.etcd.histories.operations import (
    DELETE,
    PUT,
    RANGE,
    Answer,
    Delete,
    Operation,
    Put,
    Range,
    Request,
    Step,
    Txn,
    Value,
)
from tests.conformance.systems.etcd.histories.test_run import START, call, judged, resp


def describe_txn(*steps: Step) -> str:
    operation = Operation(Request("txn", txn=Txn(operations_on_success=[*steps])), 0, Answer(), 1)
    return describe_operation(operation).removesuffix(" by client 0")


@pytest.mark.parametrize(
    ("start", "end", "keys"),
    [
        ("a", "", "a"),
        ("\0", "", r"'\x00'"),
        ("a", "b", "'a' to 'b'"),
        ("\0", "b", r"'\x00' to 'b'"),
        ("", "b", "'' to 'b'"),
        ("a", "\0", "all keys from 'a'"),
        ("\0", "\0", "all keys"),
        ("", "\0", "all keys"),
    ],
)
def test_reads_and_deletions_name_their_whole_range(start, end, keys):
    assert describe_txn(Step(RANGE, range=Range(start, end))) == f"read {keys}"
    assert describe_txn(Step(DELETE, delete=Delete(start, end))) == f"delete {keys}"


def test_the_type_of_a_step_decides_among_the_requests_that_a_report_has():
    steps = [Step(type_, Range("r"), Put("p", Value("1")), Delete("d")) for type_ in (PUT, DELETE, RANGE)]
    assert describe_txn(*steps, Step("txn", txn=Txn())) == "put p = '1', delete d, read r, a nested transaction"


def test_a_wrong_read_of_all_keys_is_explained_as_such(tmp_path):
    result = judged(tmp_path / "run", [*START, *call(9, "Range", {"key": "\0", "range_end": "\0"}, resp=resp(2))])
    assert result.message.startswith("read all keys by client 0 at revision 2: ")
