"""A field that a foreign format lacks is unknown. It is not 0, false or nil."""

import json

import pytest

from kubeproof.conformance.check import check_file
from kubeproof.conformance.run.limits import Limits

WRITE_AND_READ = """{:process 0 :type :invoke :f :write :value 1}
{:process 0 :type :ok :f :write :value 1}
{:process 0 :type :invoke :f :read}
{:process 0 :type :ok :f :read :value 1}
{:process 0 :type :invoke :f :read}
"""
HEADER = {"cluster_id": 1, "revision": 5}


def get_twice(**fields):
    first = {"key": "YQ==", "create_revision": 2, "mod_revision": 5, "version": 2}
    return "".join(json.dumps({"header": HEADER, "kvs": [pair]}) + "\n" for pair in (first, {"key": "YQ==", **fields}))


CASES = {
    "read of nil": (WRITE_AND_READ + "{:process 0 :type :ok :f :read :value nil}", "violated"),
    "read without a value": (WRITE_AND_READ + "{:process 0 :type :ok :f :read}", "holds"),
    "other version": (get_twice(mod_revision=5, create_revision=2, version=3), "violated"),
    "no version": (get_twice(mod_revision=5), "holds"),
    "no revision": (get_twice(), "invalid"),
    "no hashes": (json.dumps([{"Endpoint": name, "HashKV": {"header": HEADER}} for name in "ab"]), "invalid"),
}


@pytest.mark.parametrize(("text", "verdict"), CASES.values(), ids=CASES)
def test_only_recorded_fields_are_compared(tmp_path, text, verdict):
    (tmp_path / "input").write_text(text)
    assert check_file(str(tmp_path / "input"), None, Limits()).verdict == verdict
