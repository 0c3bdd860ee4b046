"""A limit never makes a violated trace hold, and the violations before it survive."""

import json
from itertools import count

import pytest

from kubeproof.conformance.check import check_file
from kubeproof.conformance.run.limits import Limits
from kubeproof.conformance.systems.kubernetes.logs import check
from tests.conformance.systems.kubernetes.logs.test_hazards import overtake_last_finalizer


def make_log():
    lines = overtake_last_finalizer().lines
    event = next(line for line in lines if line["args"].get("kind") == "EVENT")
    return [{"kubeproof": "run", "version": 1, "system": "kubernetes", "source": "a cluster"}, *lines, event]


def make_history():
    lines = [{"kubeproof": "run", "version": 1, "system": "etcd", "source": "a cluster"}]
    for revision in (3, 2):
        request = {"member": "a", "op": "Put", "req": {"key": "aw==", "value": "dg=="}}
        lines.append({"action": "invoke", "actor": "client", "args": request})
        lines.append({"action": "return", "actor": "client", "args": {"resp": {"header": {"revision": revision}}}})
    return lines


@pytest.mark.parametrize("make_lines", [make_log, make_history])
def test_a_limit_at_any_moment(make_lines, tmp_path, monkeypatch):
    monkeypatch.setattr(check, "FACTS_PER_BLOCK", 4)
    path = tmp_path / "run.ndjson"
    path.write_text("".join(f"{json.dumps(line)}\n" for line in make_lines()))
    verdicts = []
    for ticks in count():
        result = check_file(str(path), None, Limits(ticks, clock=count().__next__))
        if not result.gaps:
            break
        verdicts.append(result.verdict)
    assert result.verdict == "violated", result.message
    assert set(verdicts) == {"unknown", "violated"}
