"""Stored traces in the earlier vocabularies of the shipped specifications.

`simulate --spec` of commit 60857488 wrote the files in earlier/, so never write them anew. Each NDJSON file has one more line at
its end: a step that this commit rejected.
"""

import json
import os
from pathlib import Path

import pytest

from kubeproof.conformance.check import earlier
from kubeproof.conformance.check.specification import check_against
from kubeproof.conformance.run.limits import Limits

STORED = Path(__file__).with_name("earlier")
NOTICE = "checked in the earlier vocabulary"


def check(name, lines):
    """Check lines that come through a pipe."""
    reading, writing = os.pipe()
    with open(writing, "w") as pipe:
        pipe.writelines(f"{json.dumps(line)}\n" for line in lines)
    with open(reading):
        return check_against(name, [f"/dev/fd/{reading}"], None, Limits())


def read_lines(name):
    return [json.loads(line) for line in (STORED / f"{name}.ndjson").read_text().splitlines()]


@pytest.mark.parametrize("name", earlier.NAMES)
def test_a_stored_trace_holds_until_its_wrong_step(name):
    lines = read_lines(name)
    right = check(name, lines[:-1])
    wrong = check(name, lines)
    assert right.verdict == "holds"
    assert (wrong.verdict, wrong.details.line) == ("violated", len(lines))
    assert NOTICE in right.message
    assert NOTICE in wrong.message


def test_a_stored_itf_trace_holds():
    assert check_against("job", [str(STORED / "job.itf.json")], None, Limits()).verdict == "holds"


def test_a_trace_that_fits_both_vocabularies_is_told_where_the_current_one_rejects_it():
    assert "the current vocabulary rejects it at line 3" in check("filters", read_lines("filters")[:3]).message


def test_one_newer_name_selects_the_current_vocabulary():
    result = check("filters", [*read_lines("filters")[:3], {"initial": {"sent": []}}])
    assert (result.verdict, result.details.line) == ("violated", 3)
    assert NOTICE not in result.message


@pytest.mark.parametrize(
    ("newer", "guard"), [({}, "own_anti_affinity"), ({"by_namespace": [["b", "a"]]}, "namespaces_are_known")]
)
def test_a_newer_relation_excuses_no_step_of_an_earlier_trace(newer, guard):
    header = {"sorts": {"taint": ["t"]}, "initial": {"repels": [["b", "a", "zone"]], "near": [["n", "n", "zone"]], **newer}}
    result = check("filters", [header, *({"action": "assume", "args": {"p": pod, "n": "n"}} for pod in "ab")])
    assert result.verdict == "violated"
    assert guard in result.message
    assert NOTICE not in result.message


def test_a_trace_of_a_protocol_must_obey_the_guards_of_its_hypotheses(tmp_path):
    trace = tmp_path / "trace.ndjson"
    trace.write_text(
        "".join(f'{{"action": "{action}", "args": {{"n": 1}}}}\n' for action in ("start", "grant", "renew", "release"))
    )
    result = check_against("coordinated_election", [str(trace)], None, Limits())
    assert result.verdict == "violated"
    assert "work_has_stopped" in result.message
