"""Changes of a cluster and its cloud, with what cloud-controller-manager has done about them."""

from tests.impl.real import CLOUD_THEMES, check_trace, for_each_trace


@for_each_trace("controllers", lambda name: name.startswith(CLOUD_THEMES))
def test_the_writes_are_those_of_cloud_controller_manager(path):
    check_trace(path)
