"""The plans from which the audit logs of traces/specifications/ can be recorded again."""

import gzip

from kubeproof.conformance.check.coverage.claims import FOLDER
from tools.audit_logs.recorder import conceal_tokens
from tools.audit_logs.scenario import list_names, load_scenario


def test_each_plan_can_be_read_and_has_its_recording():
    for name in list_names():
        assert load_scenario(name).steps
        assert (FOLDER / f"audit/{name}.log.gz").exists()


def test_tokens_are_replaced_consistently():
    first, second = b"ZXlK" + b"a" * 200, b"ZXlK" + b"b" * 200
    assert conceal_tokens(b'"%s" "%s" "%s"' % (first, second, first)) == b'"dG9rZW4tMQ==" "dG9rZW4tMg==" "dG9rZW4tMQ=="'


def test_no_recording_has_a_token():
    logs = {path.name: gzip.decompress(path.read_bytes()) for path in FOLDER.glob("audit/*.gz")}
    assert "tokens.log.gz" in logs
    assert [name for name, log in logs.items() if conceal_tokens(log) != log] == []
