"""The changes that make a wrong trace from a recording."""

import json

import msgspec
import pytest

from kubeproof.conformance.check.coverage.edits import Change, NotApplicable, apply_changes

TEXT = '{"n": 1, "kind": "a"}\n{"n": 2, "kind": "b", "m": {"x.y": [1, 2]}}\n{"n": 3, "kind": "a"}\n{"n": 4, "kind": "a"}\n'


def edit(*changes, text=TEXT):
    return [json.loads(line) for line in apply_changes(text, msgspec.convert(changes, list[Change])).splitlines()]


@pytest.mark.parametrize(
    ("changes", "numbers"),
    [
        ([{"line": 2, "drop": True}], [1, 3, 4]),
        ([{"lines": [2, 3], "drop": True}], [1, 4]),
        ([{"where": {"kind": "a"}, "drop": True}], [2]),
        ([{"where": {"m": None}, "drop": True}], [2]),
        ([{"where": {"m[x.y].1": 2}, "drop": True}], [1, 3, 4]),
        ([{"where": {"kind": "a"}, "nth": 2, "drop": True}], [1, 2, 4]),
        ([{"where": {"kind": "a"}, "nth": -1, "drop": True}], [1, 2, 3]),
        ([{"lines": [2, 4], "where": {"kind": "a"}, "nth": 1, "end": True}], [1, 2, 3]),
        ([{"line": 3, "end": True, "drop": True}], [1, 2]),
        ([{"lines": [1, 2], "move_after": 3}], [3, 1, 2, 4]),
        ([{"line": 4, "move_after": 0}], [4, 1, 2, 3]),
        ([{"line": 1, "copy_after": 2, "set": {"n": 9}, "end": True}], [1, 2, 9]),
        ([{"replace": {"3": "7", "4": "8"}}], [1, 2, 7, 8]),
        ([{"line": 1, "drop": True}, {"line": 2, "copy_after": 2}, {"line": 3, "set": {"n": 9}}], [2, 2, 9, 4]),
    ],
)
def test_a_change_selects_lines_by_their_numbers_in_the_recording(changes, numbers):
    assert [line["n"] for line in edit(*changes)] == numbers


def test_fields_are_set_and_removed_by_their_paths():
    line = edit({"line": 2, "set": {"m[x.y].0": None, "new.inner": 5}, "unset": ["kind", "m[x.y].1"]})[1]
    assert line == {"n": 2, "m": {"x.y": [None]}, "new": {"inner": 5}}


def test_other_lines_keep_their_bytes():
    text = 'no JSON\n{"n":  1}\n{"n":  2}\n'
    assert apply_changes(text, [Change(where={"n": 2}, set={"n": 3})]) == 'no JSON\n{"n":  1}\n{"n":3}\n'


@pytest.mark.parametrize(
    ("change", "problem"),
    [
        ({"line": 5, "drop": True}, "no line is selected"),
        ({"where": {"kind": "a"}, "nth": 4, "drop": True}, "no line is selected"),
        ({"where": {"kind": "a"}, "nth": -4, "drop": True}, "no line is selected"),
        ({"line": 1, "replace": {"b": "c"}}, "no selected line has the text 'b'"),
        ({"line": 1, "unset": ["m"]}, "a selected line has no m"),
        ({"line": 2, "set": {"m[x.y].2": 0}}, "a selected line has no m"),
        ({"line": 1, "move_after": 7}, "there is no line 7"),
    ],
)
def test_a_change_that_does_not_fit_is_an_error(change, problem):
    with pytest.raises(NotApplicable, match=f"change 1: {problem}"):
        edit(change)
