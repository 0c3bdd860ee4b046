"""Changes of a cluster and its cloud, with what cloud-controller-manager has done about them."""

import pytest

from tests.impl.real import CLOUD_THEMES, check_trace, for_each_trace


@pytest.mark.essential
@for_each_trace("controllers", lambda name: name.startswith(CLOUD_THEMES))
def test_the_writes_are_those_of_cloud_controller_manager(path):
    check_trace(path)
