"""Steps of a user, with the writes of kube-controller-manager and the objects at which it has converged."""

import pytest

from tests.impl.real import CLOUD_THEMES, check_trace, for_each_trace


@pytest.mark.essential
@for_each_trace("controllers", lambda name: not name.startswith(CLOUD_THEMES), every=2)
def test_the_writes_are_those_of_kube_controller_manager(path):
    """Half of each controller's traces are enough beside its own tests. `kubeproof verify --shipped` replays all."""
    check_trace(path)


@for_each_trace("controllers", lambda name: name.startswith("pvc-default-class"))
def test_a_claim_gets_a_default_class_that_is_created_later(path):
    check_trace(path)
