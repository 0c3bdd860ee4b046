"""The examples of `kubeproof record etcd --help` that no page of the manual runs."""

import pytest

from tests.guides.terminal import needs

pytestmark = [pytest.mark.long, pytest.mark.xdist_group("processes"), needs("etcd")]


def test_recorded_responses_hold_apart_from_the_known_bugs(terminal):
    """The manual names these two for Debian's etcd. So many requests reach the quota and raise each alarm."""
    terminal.write("known.toml", '"same_answers: etcd#13084" = ""\n"same_answers: etcd#22134" = ""\n')
    terminal.run("kubeproof record etcd --out answers.ndjson --format etcd-answers --operations 500")
    assert '"ACTIVATE"' in terminal.read("answers.ndjson")
    assert terminal.run("kubeproof check answers.ndjson --accepted known.toml").startswith("HOLDS")


def test_a_scenario_is_recorded(terminal):
    terminal.run("kubeproof record etcd --out case.ndjson --scenario two-changes-open-range")
    assert '"Txn"' in (terminal.folder / "case.ndjson").read_text()
