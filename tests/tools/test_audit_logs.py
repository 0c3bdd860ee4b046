"""The plans from which the audit logs of traces/specifications/ can be recorded again."""

import gzip
import json

import pytest

from kubeproof.conformance.check.coverage.claims import FOLDER
from tools.audit_logs.recorder import conceal_tokens
from tools.audit_logs.scenario import list_names, load_scenario
from tools.audit_logs.two_leaders.scripts import SCRIPTS


def test_each_plan_can_be_read_and_has_its_recording():
    for name in list_names():
        assert load_scenario(name).steps
        assert (FOLDER / f"audit/{name}.log.gz").exists()


@pytest.mark.parametrize("name", SCRIPTS)
def test_both_leaders_write_after_the_takeover(name):
    events = map(json.loads, gzip.decompress((FOLDER / f"audit/two-leaders-{name}.log.gz").read_bytes()).splitlines())
    writes = [
        (event["sourceIPs"][0], event["objectRef"]["resource"]) for event in events if event["responseStatus"]["code"] < 300
    ]
    takeover = writes.index(("127.0.0.3", "leases"))
    assert {address for address, resource in writes[takeover:] if resource != "leases"} >= {"127.0.0.2", "127.0.0.3"}


def test_tokens_are_replaced_consistently():
    first, second = b"ZXlK" + b"a" * 200, b"ZXlK" + b"b" * 200
    assert conceal_tokens(b'"%s" "%s" "%s"' % (first, second, first)) == b'"dG9rZW4tMQ==" "dG9rZW4tMg==" "dG9rZW4tMQ=="'


def test_no_recording_has_a_token():
    logs = {path.name: gzip.decompress(path.read_bytes()) for path in FOLDER.glob("audit/*.gz")}
    assert "tokens.log.gz" in logs
    assert [name for name, log in logs.items() if conceal_tokens(log) != log] == []
