"""What a client is told is compared with what etcd has stored, in the form in which the API shows that."""

import pytest

from kubeproof.conformance.systems.kubernetes.simulation.commits import is_same


@pytest.mark.parametrize(("shown", "expected"), [("2", True), ("1", False)])
def test_a_daemon_set_shows_the_generation_of_its_template_as_an_annotation(shown, expected):
    type_ = {"apiVersion": "apps/v1", "kind": "DaemonSet"}
    stored = {**type_, "metadata": {"name": "agent"}, "spec": {"templateGeneration": 2}}
    annotations = {"deprecated.daemonset.template.generation": shown}
    told = {**type_, "metadata": {"name": "agent", "annotations": annotations}, "spec": {}}
    assert is_same(told, stored) is expected
