"""What all controllers have in common."""

import pytest

from kubeproof.impl.controllers import all_controllers
from kubeproof.impl.controllers.role_aggregation import ROLE_AGGREGATION
from tests.impl.syncs import (
    sync,
)

OTHER_KEYS = ("generic-garbage-collector", "persistent-volume-binder", "tokens-controller", "endpoint-controller")
KEYED = [each for each in (*all_controllers(), ROLE_AGGREGATION) if each.name not in OTHER_KEYS and not each.starts]


@pytest.mark.parametrize("controller", KEYED, ids=lambda controller: controller.flag_name or controller.name)
def test_the_key_of_a_deleted_object_is_dropped(controller):
    done = sync(controller)
    assert (done.requests, done.memory, done.after_s, done.has_failed) == ([], None, None, False)
