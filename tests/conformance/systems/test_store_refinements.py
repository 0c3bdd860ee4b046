"""Explored steps of etcd's store, leases, watches and backups are steps of their specifications; those of bugs are not."""

from collections import Counter
from collections.abc import Mapping, Sequence
from functools import cache
from typing import NamedTuple

import pytest

from kubeproof.conformance.explore.plain import generate_successors, make_initial_state
from kubeproof.conformance.refinement.judge import find_ghost_guards
from kubeproof.conformance.refinement.maps import RefinementMap
from kubeproof.conformance.scenarios.refine import Refinement, refine
from kubeproof.conformance.scenarios.scenario import BUGS, FULL, QUICK, list_shipped, load
from kubeproof.conformance.systems.backup.refinement import BACKUP
from kubeproof.conformance.systems.lease.refinement.lease import BY_COMPONENT, LEASE
from kubeproof.conformance.systems.store.refinement import MVCC
from kubeproof.conformance.systems.watch.refinement.watch import WATCH
from kubeproof.models.backup import backup
from kubeproof.models.lease import lease
from kubeproof.models.logic.specification import Specification
from kubeproof.models.mvcc import mvcc
from kubeproof.models.watch import watch
from tests.conformance.refinement.steps import explored
from tests.sampling import sample


def named(group: str, systems: Sequence[str] = ("backup", "lease", "store", "watch")) -> list[str]:
    return [path.stem for path in list_shipped(group) if path.stem.partition("-")[0] in systems]


class System(NamedTuple):
    """Each quick scenario has more steps than `steps_min`, and those in `covering` together use all `actions`."""

    mapping: RefinementMap
    specification: Specification
    actions: Mapping[str, object]
    steps_min: int
    covering: Sequence[str]


SYSTEMS = {
    "backup": System(BACKUP, backup, backup.actions, 1000, named(QUICK, ["backup"])),
    "lease": System(LEASE, lease, BY_COMPONENT.actions, 300, ("lease-checkpoint", "lease-lock", "lease-restart", "lease-revoke")),
    "store": System(MVCC, mvcc, mvcc.actions, 300, ("store-crash-keys", "store-txn")),
    "watch": System(WATCH, watch, watch.actions, 200, ("watch-filters", "watch-future", "watch-progress", "watch-restart")),
}

REFUSED = {
    **dict.fromkeys(named(BUGS, ["backup"]), "restore.bump_exceeds_lost"),
    "backup-not-marked": "compact_revision",
    "lease-checkpoint-not-cleared": "ensure_leadership.checkpoint_is_cleared",
    "lease-checkpointed-while-renewed": "renew.no_checkpoint_meanwhile",
    "lease-expired-renewed": "renew.not_expired",
    "lease-fast-keep-alive": "renew.applied_revocations",
    "lease-granted-not-found": "answer_not_found.applied_grants",
    "lease-renewed-after-revoke": "ensure_leadership.quorum_confirms",
    "lease-revocation-forwarded": "revoke_expired.proposed_in_own_term",
    "lease-stale-leader-renews": "ensure_leadership.quorum_confirms",
    "lease-stale-leader-revokes": "propose_expired.leadership_is_ensured",
    "store-compaction-forgotten": "restart.scheduled_compaction",
    "store-consistent-index-apart": "stored_revision",
    "store-lease-revoked-apart": "stored_record",
    "store-lone-tombstone": "compact_remove_tombstone.before_compact_revision",
    "store-ranges-dropped": "changed",
    "store-second-change-compacted": "txn_put.once_in_transaction",
    "store-two-changes": "txn_put.once_in_transaction",
    "store-tombstone-compacted": "compact_remove_tombstone.before_compact_revision",
    "watch-future-revision": "min_revision",
    "watch-progress-not-synchronised": "send_progress.synced",
    "watch-snapshot-missed": "synced",
    "watch-starved": "sync_nothing.not_compacted",
    "watch-told-twice": "min_revision",
}
"""Why each bug is rejected: the guard of an action that fails, or the symbol to which the step gives a wrong value."""

HARMLESS = {
    "lease-lock-no-fencing": "leases are as they should be: that their clients have stopped is promised nowhere",
    "store-checkpoint-lost": "it is the leases of another specification, lease.py",
    "store-put-cannot-be-applied": "a member that has died does nothing wrong any more",
    "store-unknown-sort-target": "a member that has died does nothing wrong any more",
    "watch-event-duplicated": "a response is a set of events, so none is in it twice",
    "watch-future-progress": "the client has got everything up to there, as it wants nothing",
    "watch-progress-silenced": "nothing says that progress is told",
}
"""The bugs of which each step up to the violation is allowed, with the reason."""


def system_of(scenario: str) -> System:
    return SYSTEMS[scenario.partition("-")[0]]


@cache
def judged(name: str) -> Refinement:
    return refine(system_of(name).mapping, *explored(load(name).model()))


@pytest.mark.parametrize("name", sample(named(QUICK), quick=["watch-progress"]))
def test_every_local_step_is_one_of_the_specification(name: str) -> None:
    assert judged(name).refused == []
    assert judged(name).judged > system_of(name).steps_min


@pytest.mark.slow  # `kubeproof verify` checks that its scenarios take every action
@pytest.mark.parametrize("system", SYSTEMS)
def test_every_action_is_used(system: str) -> None:
    used: Counter[str] = sum((judged(name).actions for name in SYSTEMS[system].covering), Counter())
    # Only the documented bugs take an action that breaks a hypothesis.
    faults = {name for name, action in SYSTEMS[system].specification.actions.items() if action.violates}
    assert set(used) == set(SYSTEMS[system].actions) - faults


@pytest.mark.parametrize("system", SYSTEMS)
def test_a_mapping_says_what_it_omits(system: str) -> None:
    mapping = SYSTEMS[system].mapping
    for other in ("two-phase-commit", "watch-future" if system == "store" else "store-crash"):
        assert mapping.leaves_out(load(other).model()) == [f"other systems than {system}"]
    assert not any(mapping.leaves_out(load(name).model()) for group in (QUICK, FULL) for name in named(group, [system]))


@pytest.mark.parametrize("system", SYSTEMS)
def test_no_guard_reads_a_history_variable(system: str) -> None:
    assert not any(map(find_ghost_guards, SYSTEMS[system].specification.actions.values()))


@pytest.mark.parametrize("name", named(FULL))
def test_big_scenarios_can_be_made(name: str) -> None:
    scenario = load(name)
    assert scenario.get_pinned_count()
    model = scenario.model()
    assert list(generate_successors(model, make_initial_state(model)))


def test_every_bug_is_refused_or_harmless() -> None:
    assert sorted((*REFUSED, *HARMLESS)) == named(BUGS)


@pytest.mark.parametrize("name", sample(named(BUGS), quick=["watch-event-duplicated"]))
def test_a_bug_is_refused_for_the_reason_that_its_scenario_gives(name: str) -> None:
    bug = load(name).bug
    assert bug is not None
    expected = {system_of(name).specification.name: REFUSED[name]} if name in REFUSED else {}
    assert bug.refused_by == expected
    reasons = {each.why.reason for each in judged(name).refused}
    if name in HARMLESS or name.startswith("backup-"):
        assert reasons == set(expected.values())
    else:  # the steps behind a wrong one may be rejected for other reasons
        assert REFUSED[name] in reasons
