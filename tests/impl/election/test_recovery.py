"""Recovery and the write gate of client-go v0.38: what its own tests (leaderelection_recovery_test.go) ask for, as steps."""

from typing import Any

import pytest

from kubeproof.impl.election import LeaseEvent, Options, Phase, Signal, lease_step, works
from tests.impl.election.world import CANCELLED, STARTED, STOPPED, World

TIMES: dict[str, Any] = {"lease_duration": 15, "renew_deadline": 10, "retry_period": 2}


def leader(**settings: Any) -> World:
    world = World({"a": Options(**TIMES, recovery=True, write_gate=True, **settings), "b": Options(**TIMES)})
    world.start("a")
    world.run(4)
    assert world.guarded() == ["a"]
    return world


def kinds(world: World) -> list[Any]:
    return [each.kind for each in world.callbacks if each.identity == "a" and each.kind in (STARTED, STOPPED, CANCELLED)]


def test_the_gate_opens_again_after_an_outage() -> None:
    world = leader()
    world.run(14, cut=["a"])
    assert world["a"].phase in (Phase.RECOVER, Phase.RECOVER_WAIT)
    assert (world["a"].guarded, works(world["a"])) == (True, False)
    assert kinds(world) == [STARTED, STOPPED]
    world.run(12)
    assert world.guarded() == ["a"]
    assert works(world["a"])
    world.run(14, cut=["a"])
    world.do("a", Signal.CANCEL)
    assert kinds(world) == [STARTED, STOPPED, STOPPED, CANCELLED]
    assert world["a"].phase is Phase.STOPPED


def test_a_lease_that_has_changed_hands_is_never_taken_back() -> None:
    world = leader()
    world.start("b")
    world.run(30, cut=["a"])
    assert world.guarded() == ["b"]
    world.run(12)
    assert world["a"].phase is Phase.STOPPED
    assert (world.guarded(), world.holder) == (["b"], "b")
    assert kinds(world) == [STARTED, STOPPED, CANCELLED]


def test_a_deleted_lease_is_not_created_again() -> None:
    world = leader()
    deleted = lease_step(world.lease, LeaseEvent.DELETE)
    assert deleted is not None
    world.lease = deleted[0]
    world.run(3)
    assert world["a"].phase is Phase.STOPPED
    assert world.holder is None


@pytest.mark.parametrize("release", [False, True])
def test_the_recovery_deadline_ends_the_run(release: bool) -> None:
    world = leader(recovery_deadline=5, release_on_cancel=release)
    world.run(12 + 4, cut=["a"])
    assert world["a"].phase in (Phase.RECOVER, Phase.RECOVER_WAIT)
    world.run(2 + 10 * release, cut=["a"])
    assert world["a"].phase is Phase.STOPPED
    assert kinds(world) == [STARTED, STOPPED, CANCELLED]


def test_the_gate_is_closed_before_a_release_only_with_recovery() -> None:
    for recovery in (True, False):
        options = Options(**TIMES, recovery=recovery, write_gate=True, release_on_cancel=True, slow_drain=True)
        world = World({"a": options})
        world.start("a")
        world.do("a", Signal.CANCEL)
        assert world["a"].phase is Phase.RELEASE
        assert works(world["a"]) is not recovery
        world.exchange("a")
        assert world.holder == ""
        assert world["a"].working
        assert not works(world["a"])


@pytest.mark.parametrize(
    ("settings", "text"), [({"recovery_deadline": 1}, "needs recovery"), ({"recovery_deadline": -1}, "negative")]
)
def test_deadlines_that_are_rejected(settings: dict[str, Any], text: str) -> None:
    with pytest.raises(ValueError, match=text):
        Options(**settings)


def test_recovery_and_the_gate_are_off_by_default() -> None:
    assert (Options().recovery, Options().recovery_deadline, Options().write_gate) == (False, 0, False)
