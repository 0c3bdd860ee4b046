"""An event in an unusual form, or in another file of the same run, is checked or keeps the input from passing."""

import json
from pathlib import Path

import pytest

from kubeproof.conformance.check import check_file
from kubeproof.conformance.check.grouping import group_paths
from kubeproof.conformance.run.limits import Limits
from tests.conformance.check.test_skipped import ELECTED, HISTORY, TWO_LEADERS
from tests.conformance.systems.jepsen.test_jepsen import LOG

pytestmark = pytest.mark.fast

START = {"node": "a", "fact": "start", "entries": [{"term": 1}]}
SETTINGS = {"node": "a", "hooks": {"fact": "on"}}
RESPONSE = {
    "header": {"cluster_id": 1, "revision": 5},
    "kvs": [{"key": "YQ==", "create_revision": 2, "mod_revision": 2, "version": 1}],
}
RESPONSES = 2 * (json.dumps(RESPONSE) + "\n")


@pytest.mark.parametrize(
    ("text", "verdict"),
    [
        pytest.param(ELECTED + json.dumps(START, indent=2) + "\n", "unknown", id="indented fact"),
        pytest.param("saved {\r\n  node: 'a',\r\n  fact: 'start'\r\n}\r\n" + ELECTED, "unknown", id="fact of console.log"),
        pytest.param(json.dumps(SETTINGS, indent=2) + "\n" + ELECTED, "holds", id="indented settings"),
        pytest.param(RESPONSES, "holds", id="responses"),
        pytest.param(RESPONSES + json.dumps(RESPONSE, indent=2) + "\n", "unknown", id="indented response"),
        pytest.param(TWO_LEADERS.rstrip() + " caller=raft.go:7", "violated", id="text after the last fact"),
        pytest.param(ELECTED + json.dumps(START)[:-2], "holds", id="cut last fact"),
        pytest.param(HISTORY + "{:process :reader :type :invoke :f :read}", "invalid", id="named client"),
        pytest.param(HISTORY + "{:process :clock :type :info :f :bump}", "holds", id="named note"),
        pytest.param(HISTORY + "{:process :nemesis :type :invoke :f :kill}", "holds", id="nemesis"),
        pytest.param(LOG.format(1) + "INFO  jepsen.util - :reader\t:ok\t:read\t3\n", "unknown", id="logged client"),
        pytest.param(LOG.format(1) + "INFO  jepsen.util - :nemesis\t:invoke\t:kill\tnil\n", "holds", id="logged nemesis"),
    ],
)
def test_only_what_is_no_event_is_skipped(tmp_path: Path, text: str, verdict: str) -> None:
    (path := tmp_path / "trace").write_text(text)
    result = check_file(str(path), None, Limits())
    assert result.verdict == verdict, result.message


def starts(nodes: str, voters: str = "") -> str:
    return "".join(json.dumps({"node": node, "fact": "start", "voters": [*voters]}) + "\n" for node in nodes)


@pytest.mark.parametrize(
    ("files", "are_compared"),
    [
        ({"1.log": starts("ab"), "2.log": starts("cd")}, True),
        ({"1.log": starts("ab", "abc"), "2.log": starts("c")}, True),
        ({"1.log": starts("ab", "ab"), "2.log": starts("cd", "cd")}, False),
        ({"1.log": starts("ab"), "2.log": starts("ab")}, False),
        ({"raft.log.gz": starts("ab"), "raft.log": starts("ab")}, False),
        ({"raft.log.2.gz": starts("ab"), "raft.log": starts("ab")}, True),
        ({"raft.log.1": starts("ab"), "raft.log": starts("ab")}, True),
        ({"raft-2026-01-02T03-04-05.000.log": starts("ab"), "raft.log": starts("ab")}, True),
    ],
)
def test_facts_that_may_be_of_one_run_are_compared(tmp_path: Path, files: dict[str, str], are_compared: bool) -> None:
    for name, text in files.items():
        (tmp_path / name).write_text(text)
    _, last = group_paths([str(tmp_path / name) for name in files], Limits())
    assert bool(last.candidates) == are_compared
