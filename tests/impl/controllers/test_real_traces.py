"""Steps of a user, with the writes of kube-controller-manager and the objects at which it has converged."""

import pytest

from tests.impl.real import CLOUD_THEMES, check_trace, for_each_trace


@pytest.mark.essential
@for_each_trace("controllers", lambda name: not name.startswith(CLOUD_THEMES))
def test_the_writes_are_those_of_kube_controller_manager(path):
    check_trace(path)
