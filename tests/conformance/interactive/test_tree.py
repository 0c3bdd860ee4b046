"""The fields of a model without a view of its own."""

import json
from typing import NamedTuple

import pytest

from kubeproof.conformance.interactive.views.tree import _list_branches


class Key(NamedTuple):
    namespace: str
    name: str


class Held(NamedTuple):
    value: object


def list_lines(branches, path=()):
    for branch in branches:
        yield "/".join((*path, branch.name)), branch.value
        yield from list_lines(branch.children, (*path, branch.name))


POD = json.dumps({"kind": "Pod", "metadata": {"name": "web"}}).encode()


@pytest.mark.parametrize(
    ("value", "lines"),
    [
        (None, {"value": "none"}),
        ((), {"value": "empty"}),
        (frozenset({2, 1}), {"value": "[1, 2]"}),
        (((Key("default", "web"), 3),), {"value": "{default web: 3}"}),
        ((("a", 1), ("a", 2)), {"value": "[[a, 1], [a, 2]]"}),
        (((1, "x"),), {"value": "[[1, x]]"}),
        ((Key("a", "b"),), {"value": "[Key(namespace: a, name: b)]"}),
        (Key("a", "b"), {"value": "Key(namespace: a, name: b)", "value/namespace": "a", "value/name": "b"}),
        (POD, {"value": "Pod web", "value/kind": "Pod", "value/metadata": "{name: web}"}),
        ('{"cut', {"value": '{"cut'}),
    ],
)
def test_a_value_is_shown_in_words(value, lines):
    assert dict(list_lines(_list_branches(Held(value)))) == lines


def test_a_stored_secret_is_hidden():
    secret = json.dumps({"kind": "Secret", "metadata": {"name": "db"}, "data": {"key": "aHVudGVyMg=="}})
    lines = dict(list_lines(_list_branches(Held(secret))))
    assert (lines["value"], lines["value/data"]) == ("Secret db", "{key: <hidden 1>}")
