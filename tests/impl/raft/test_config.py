"""The limits of Config.validate in etcd-io/raft."""

import pytest

from kubeproof.impl.raft.config import Config, ReadOnlyOption
from kubeproof.impl.raft.storage import MemoryStorage

LEAST = {"id": 1, "election_tick": 2, "heartbeat_tick": 1, "max_inflight_msgs": 1, "max_inflight_bytes": 9, "max_size_per_msg": 9}


@pytest.mark.parametrize(
    ("wrong", "error"),
    [
        ({"id": 0}, "none as id"),
        ({"id": 2**64 - 1}, "local target"),
        ({"heartbeat_tick": 0}, "heartbeat tick must"),
        ({"election_tick": 1}, "election tick must"),
        ({"max_inflight_msgs": 0}, "inflight messages"),
        ({"max_inflight_bytes": 8}, "inflight bytes"),
        ({"read_only_option": ReadOnlyOption.ReadOnlyLeaseBased}, "CheckQuorum"),
    ],
)
def test_one_step_beyond_a_limit_is_rejected(wrong, error):
    valid = LEAST | {"storage": MemoryStorage(), "draw_election_timeout": lambda ticks: ticks}
    Config(**valid)
    with pytest.raises(ValueError, match=error):
        Config(**valid | wrong)
