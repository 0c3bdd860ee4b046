"""The fields that the API server rejects. The tables in validation/ also run on a real kube-apiserver, which is their oracle.

A table has a `kind`, a valid `object`, and cases. A case is merged into the part of the object `at` a path, after `with`. Its key
has the rejected fields below that path with their reasons, or is `valid`. With `update`, the object is created first, and the
case is an update of it or of that subresource. `!repeat [3, x]` is a list of three items.
"""

import re
from pathlib import Path

import pytest
import yaml

from tests.impl.apiserver.client import causes, in_default
from tests.impl.syncs import KINDS, edit


class Loader(yaml.SafeLoader):
    def repeat(self, node):
        count, item = self.construct_sequence(node, deep=True)
        return [item] * count


Loader.add_constructor("!repeat", Loader.repeat)


def list_cases():
    for path in sorted(Path(__file__).with_name("validation").glob("*.yaml")):
        for number, table in enumerate(yaml.load(path.read_text(), Loader), 1):
            for case in table["cases"]:
                [(expected, change)] = case.items()
                name = f"{path.stem}-{number}"
                yield pytest.param(name, table, change, expected, id=f"{name} {expected}")


def merge_at(value, steps, change):
    """Return a value with a change in a part of it. A number among the steps stands for the only item of a list."""
    if not steps:
        return edit(value or {}, **change)
    step, *rest = steps
    if step.isdecimal():
        return [merge_at(value and value[0], rest, change)]
    value = value or {}
    return value | {step: merge_at(value.get(step), rest, change)}


@pytest.fixture(scope="module", autouse=True)
def create_account(send):
    send("POST", in_default("serviceaccounts"), {"metadata": {"name": "default"}})


@pytest.mark.essential
@pytest.mark.parametrize(("name", "table", "change", "expected"), [*list_cases()])
def test_the_causes_of_a_rejection(send, name, table, change, expected):
    kind, at = KINDS[table["kind"]], table.get("at", "")
    path, steps = kind.resource.path("default" if kind.is_namespaced else ""), re.findall(r"\w+", at)
    value = merge_at({"metadata": {"name": name}} | table.get("object", {}), steps, table.get("with", {}))
    method = "POST"
    if "update" in table:
        send("POST", path, value)
        method, path = "PUT", f"{path}/{name}/{table['update']}".removesuffix("/object")
        value = send("GET", path)[1]
        if table["update"] == "status":
            value = send("PUT", path, merge_at(value, steps, table.get("with", {})))[1]
    code, body = send(method, f"{path}?dryRun=All", merge_at(value, steps, change))
    assert code in (200, 201, 422), body
    found = causes(body) if code == 422 else ()
    rejected = {f"{field.removeprefix(at)} {reason.removeprefix('FieldValue')}".lstrip(". ") for field, reason in found}
    assert rejected == {*expected.split("; ")} - {"valid"}
