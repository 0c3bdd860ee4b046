"""Long runs on the reference: what they find, how they explain it, and how a failure is shrunk."""

from collections.abc import Callable, Mapping
from unittest import mock

import pytest
from msgspec import structs

from kubeproof.conformance.nodes.long_runs import stalls
from kubeproof.conformance.nodes.long_runs.authority import NAMED_TARGET
from kubeproof.conformance.nodes.long_runs.calm import FIRST_LABEL, Calm
from kubeproof.conformance.nodes.long_runs.cluster import Cluster
from kubeproof.conformance.nodes.long_runs.features import SLOW_THREADS, Features, draw_features
from kubeproof.conformance.nodes.long_runs.hazards import HAZARDS, find_hazard
from kubeproof.conformance.nodes.long_runs.members import Library, Membership, Outcome, View
from kubeproof.conformance.nodes.long_runs.properties import SENTENCES, Failed, Failure, Origin, Record
from kubeproof.conformance.nodes.long_runs.reference import ReferenceMember, create_reference
from kubeproof.conformance.nodes.long_runs.run import Case, Run, draw_run, repeat_run
from kubeproof.conformance.nodes.long_runs.shrinking import Shrinker, cut_case
from kubeproof.conformance.nodes.long_runs.steps import Packet, Step
from kubeproof.conformance.nodes.long_runs.storm import Move
from kubeproof.conformance.nodes.long_runs.story import describe_step
from kubeproof.conformance.nodes.long_runs.trials import _protect_leader
from kubeproof.conformance.nodes.node import Entry, Event, Observed, Progress, Role
from kubeproof.conformance.nodes.programs import ETCD, HASHICORP
from kubeproof.conformance.nodes.protocol import Message, Option, Result
from kubeproof.conformance.run.disk.unfinished import PACKAGE
from kubeproof.conformance.run.limits import Limits
from kubeproof.conformance.run.results.result import InvalidInput

Edit = Callable[[Event | Message, Outcome], Outcome]


def find(key: str, given: Mapping[str, Option], library: Library | None = None, runs: int = 150) -> tuple[Run, str]:
    """Return the first run with a failure whose key starts like this, and the whole key."""
    library = library or create_reference()
    for seed in range(runs):
        run = draw_run(library, draw_features(seed, library.options, given))
        for found in run.failures:
            if found.startswith(key):
                return run, found
    raise AssertionError(f"no run has {key}")


def edit_reference(edit: Edit, ignores: Callable[[Event | Message], bool] = lambda _: False) -> Library:
    """Return the reference with members that change their outcomes, and ignore some causes."""

    class Edited(ReferenceMember):
        def take(self, event: Event) -> Outcome:
            return (self._observe(), (), ()) if ignores(event) else edit(event, super().take(event))

        def receive(self, message: Message) -> Outcome:
            return (self._observe(), (), ()) if ignores(message) else edit(message, super().receive(message))

    return create_reference()._replace(members=[Edited() for _ in range(5)])


def keep(_: Event | Message, outcome: Outcome) -> Outcome:
    return outcome


def edit_views(change: Callable[[View], View]) -> Library:
    return edit_reference(lambda _, outcome: (change(outcome[0]), *outcome[1:]))


def ignore(*names: str) -> Library:
    return edit_reference(keep, lambda cause: (cause.name if isinstance(cause, Event) else cause.type) in names)


def run_calm(library: Library, trial: str, **options: Option) -> list[str]:
    """Return the keys of the failures of three voters that have had no storm."""
    features = Features(0, 3, {"step_down_on_removal": True, **options}, 1, (trial,))  # type: ignore[arg-type]
    return [*repeat_run(library, Case(features, [], has_calm=True)).failures]


def name_hazard(run: Run, key: str) -> str | None:
    hazard = find_hazard(HAZARDS[ETCD.name], run.failures[key][0], run.list_steps(key))
    return hazard.id if hazard else None


@pytest.fixture(scope="module")
def runs():
    library = create_reference()
    return [draw_run(library, draw_features(seed, library.options, {})) for seed in range(40)]


def test_a_joint_quorum_needs_both_majorities_and_no_learner() -> None:
    joint = Membership(frozenset({1, 2, 4}), frozenset({1, 2, 3}), frozenset({5}))
    assert [joint.is_quorum(group) for group in ({1, 2}, {1, 3, 4}, {1, 4, 5}, {1, 3, 5})] == [True, True, False, False]
    assert not Membership(frozenset()).is_quorum({1})


@pytest.mark.essential
def test_runs_without_a_bug_check_the_properties_and_meet_only_known_hazards(runs) -> None:
    assert [key for run in runs for key in run.failures if not name_hazard(run, key)] == []
    # The reference has no futures.
    assert SENTENCES.keys() - {name for run in runs for name in run.cluster.checked} == {
        "results_are_true",
        "requests_are_answered",
    }


def test_no_drawn_option_overrides_a_given_one() -> None:
    supported = create_reference().options
    for seed in range(20):
        options = draw_features(seed, supported, {"apply_while_writing": True}).options
        assert options["apply_while_writing"]
        assert not any(map(options.get, SLOW_THREADS))


def test_an_option_is_drawn_only_with_the_one_that_it_needs():
    supported = create_reference().options
    leases = [
        {draw_features(seed, supported, {"check_quorum": given}).options.get("lease_based_reads") for seed in range(40)}
        for given in (False, True)
    ]
    assert leases == [{None}, {False, True}]


def test_storms_reach_what_the_bugs_of_raft_need(runs):
    storms = [[step for step in run.cluster.history if step.label < FIRST_LABEL] for run in runs]
    terms = [{step.after.state.term for step in storm if step.after.state.role is Role.LEADER} for storm in storms]
    assert sum(len(led) > 1 for led in terms) > 20
    assert sum(any(step.name == "snapshot" for step in storm) for storm in storms) > 5
    assert any("overwrites its log" in describe_step(step) for storm in storms for step in storm)


def test_a_script_repeats_its_run_step_by_step() -> None:
    library = create_reference()
    for seed in range(5):
        drawn = draw_run(library, draw_features(seed, library.options, {}))
        repeated = repeat_run(library, Case(drawn.cluster.features, drawn.script, has_calm=True))
        assert repeated.cluster.history == drawn.cluster.history


@pytest.mark.parametrize(
    ("bug", "key"),
    [
        ("vote_granted_twice", "votes_once"),
        ("truncate_without_conflict", "acknowledged_entries_kept"),
        ("read_index_before_own_commit", "reads_are_linearizable"),
        ("read_served_locally", "read_quorum"),
        ("pre_vote_answered_with_own_term", "no_panic: term should be set"),
        ("campaign_with_unapplied_conf_change", "campaign_awaits_changes: at a timeout, with single changes"),
        ("vote_for_shorter_log", "vote_needs_current_log: a pre-vote"),
        ("election_without_joint_quorum", "pre_vote_quorum: only one half of a joint membership"),
        ("lost_append_not_repeated", "commands_are_committed: the leader drops proposals while"),
        pytest.param("vote_for_shorter_log", "leader_completeness: after a violation of vote_needs", marks=pytest.mark.slow),
        pytest.param("commit_older_term_by_counting", "own_term_committed", marks=pytest.mark.slow),
    ],
)
def test_a_documented_bug_is_found(bug: str, key: str) -> None:
    find(key, {bug: True})


@pytest.mark.essential
@pytest.mark.parametrize(
    ("ignored", "trial", "key"),
    [
        ("MsgVote", "idle", "leader_is_elected: a member refuses its vote for no visible reason"),
        ("MsgVoteResp", "idle", "leader_is_elected: a quorum of votes does not elect"),
        ("tick", "idle", "leader_is_elected: a voter never campaigns"),
        ("propose", "idle", "commands_are_committed: the leader drops proposals"),
        ("MsgApp", "idle", "members_catch_up: a member gets neither the missing entries nor a snapshot"),
        ("MsgHeartbeat", "idle", "leader_stays: deposed while nothing happens"),
        ("MsgReadIndex", "read", "reads_are_served: at a follower"),
        ("MsgTimeoutNow", "transfer", "transfers_succeed"),
        ("change_membership", "change", "changes_are_applied: no effect"),
    ],
)
def test_the_calm_names_what_does_not_work(ignored: str, trial: str, key: str) -> None:
    assert run_calm(create_reference(), trial) == []
    assert run_calm(ignore(ignored), trial) == [key]


def test_a_leader_that_is_cut_off_must_step_down() -> None:
    assert run_calm(create_reference(), "failover", check_quorum=True) == []

    class WithoutLease(ReferenceMember):
        def start(self, number: int, members: int, options: Mapping[str, Option]) -> View:  # noqa: ARG002
            return super().start(number, members, {})

    library = create_reference()._replace(members=[WithoutLease() for _ in range(3)])
    assert run_calm(library, "failover", check_quorum=True) == ["lease_quorum: alone"]


def test_a_stall_is_blamed_on_a_leader_that_has_stepped_down_before_it():
    calm = Calm(Cluster(create_reference(), Features(0, 3, {}, 1, ())))
    calm.converge()

    def stall(*events):
        with pytest.raises(Failed) as failed, _protect_leader(calm, "here"):  # noqa: PT012
            for event in events:
                calm.take(calm.leader, event)
            raise Failed("leader_is_elected", "", "")
        return failed.value.failure.make_key()

    assert [stall(), stall(Event("restart"))] == ["leader_is_elected", "leader_stays: steps down here"]


def test_a_lease_excuses_only_the_stale_reads_of_a_deposed_leader():
    def serve_at_zero(_, outcome):
        view, sends, results = outcome
        stale = [structs.replace(sent, body={**sent.body, "index": 0}) if sent.type == "served" else sent for sent in sends]
        return view, stale, results

    assert run_calm(create_reference(), "read", lease_based_reads=True) == []
    assert run_calm(edit_reference(serve_at_zero), "read", lease_based_reads=True) == [
        "reads_are_linearizable: the latest leader confirms it by its lease"
    ]
    # The leader is cut off, and serves a read after its successor has committed.
    features = Features(0, 3, {"lease_based_reads": True}, 1, ())
    calm = Calm(cluster := Cluster(create_reference(), features))
    calm.converge()
    old = calm.leader
    calm.running -= {old}
    calm.cut_off = frozenset([old])
    with mock.patch.object(calm, "_retire"):
        calm.converge()
    assert (calm.take(old, Event("read")) in cluster.reads.served, cluster.record.failures) == (True, {})


def test_a_request_must_get_its_response() -> None:
    assert run_calm(edit_views(lambda view: structs.replace(view, waiting=1)), "idle") == ["requests_are_answered: propose"]


def test_work_that_never_ends_is_a_failure() -> None:
    class Restless(ReferenceMember):
        def take(self, _: Event) -> Outcome:
            return structs.replace(self._observe(), events=(Event("write"),)), (), ()

    library = create_reference()._replace(members=[Restless() for _ in range(3)])
    assert run_calm(library, "idle") == ["members_catch_up: a member's work never ends"]


def test_a_node_that_reports_no_voters_is_not_blamed_for_its_quorums() -> None:
    class Secretive(ReferenceMember):
        def _observe(self) -> View:
            return structs.replace(super()._observe(), membership=Membership(frozenset()))

    with pytest.raises(InvalidInput, match="expected `voters`"):
        run_calm(create_reference()._replace(members=[Secretive() for _ in range(3)]), "idle")


def test_state_machines_are_compared_at_equal_indexes() -> None:
    assert run_calm(edit_views(lambda view: structs.replace(view, digest=str(view.applied))), "idle") == []
    differing = edit_views(lambda view: structs.replace(view, digest=view.state.role.value))
    assert run_calm(differing, "idle") == ["state_machine_safety"]


@pytest.mark.parametrize(("outcome", "cause"), [({"error": "dropped"}, "a false rejection"), ({"index": 2}, "a false success")])
def test_the_result_of_a_proposal_must_be_true(outcome: dict, cause: str) -> None:
    def report(event: Event | Message, told: Outcome) -> Outcome:
        is_proposal = isinstance(event, Event) and event.name == "propose"
        return (*told[:2], [Result("propose", event.argument, **outcome)] if is_proposal else ())

    assert run_calm(edit_reference(report), "idle") == [f"results_are_true: {cause}"]


def test_a_member_that_reports_no_vote_must_neither_campaign_nor_take_over() -> None:
    only_first = Membership(frozenset({1}), learners=frozenset({2}))
    library = edit_views(lambda view: structs.replace(view, membership=only_first))
    find("only_voters_campaign", {}, library)
    find(f"transfer_goes_to_voter: {NAMED_TARGET}", {}, library)


def test_a_target_that_was_a_voter_is_not_blamed_on_the_application():
    calm = Calm(cluster := Cluster(create_reference(), Features(0, 3, {}, 1, ())))
    calm.converge()
    leader = calm.leader
    target = min(calm.running - {leader})
    calm.take(leader, Event("transfer_leader", target))
    handover = cluster.history[-1]
    demoted = structs.replace(handover.after, membership=Membership(calm.running - {target}))
    cluster.authority.check(structs.replace(handover, event=Event("tick"), before=demoted, after=demoted))
    assert [*cluster.record.failures] == ["transfer_goes_to_voter: the target has lost its vote during the transfer"]


FORMER_VOTER = [
    Move(0, 1, "campaign", None),
    Move(1, 2, "MsgVote", 0, 0),
    Move(2, 1, "MsgVoteResp", 0, 1),
    Move(3, 2, "MsgApp", 0, 2),
    Move(4, 1, "MsgAppResp", 0, 3),
    Move(5, 1, "change_membership", "r1"),
    Move(6, 2, "MsgApp", 0, 5),
    Move(7, 1, "propose", None),
    Move(8, 1, "MsgAppResp", 0, 6),
]
"""The schedule of findings/etcd-raft-lost-leader.go."""


def test_a_lost_leader_is_explained_by_the_refusal_that_causes_it() -> None:
    case = Case(Features(0, 2, {"step_down_on_removal": True}, 1, ()), FORMER_VOTER, has_calm=True)
    run = repeat_run(create_reference(), case)
    [(key, (failure, _))] = run.failures.items()
    assert failure.why[0] == "member 1 refuses its vote to member 2 because its log is more up to date"
    assert name_hazard(run, key) == "former_voter_blocks_election"
    without_later_entry = [move for move in FORMER_VOTER if move.name != "propose"]
    assert repeat_run(create_reference(), case._replace(script=without_later_entry)).failures == {}
    # With a voter that ignores requests, the same symptom is no hazard.
    run = repeat_run(ignore("MsgVote"), case)
    [(key, (other, _))] = run.failures.items()
    assert (other.property, name_hazard(run, key)) == (failure.property, None)


def test_a_failure_says_its_cause_once() -> None:
    assert Failure("votes_once", "at restart", "member 1 forgets").describe() == "member 1 forgets: at restart"
    assert Failure("no_panic", "index N", "member 1 panics: index 3").describe() == "member 1 panics: index 3"


def test_a_hazard_belongs_to_its_library_needs_its_fault_and_has_a_page() -> None:
    failure = Failure("leader_is_elected", stalls.NO_VOTER_LEFT, "")
    steps = repeat_run(create_reference(), Case(Features(0, 2, {}, 1, ()), FORMER_VOTER, has_calm=False)).cluster.history
    assert [bool(find_hazard(HAZARDS[program.name], failure, steps)) for program in (HASHICORP, ETCD)] == [True, False]
    assert not find_hazard(HAZARDS[HASHICORP.name], failure, [step for step in steps if step.name != "change_membership"])
    for hazard in (hazard for hazards in HAZARDS.values() for hazard in hazards):
        assert (PACKAGE / "findings" / hazard.page).is_file()


def test_no_step_of_a_shrunk_failure_can_be_omitted() -> None:
    library = create_reference()
    run, key = find("commit_quorum", {"learner_counted_as_voter": True})
    shrinker = Shrinker(library, cut_case(run, key), key, 30_000, Limits())
    shrinker.shrink(["learner_counted_as_voter"])
    case = shrinker.case
    assert key in repeat_run(library, case).failures
    assert len(case.script) < len(run.script) / 2
    for move in case.script:
        assert key not in repeat_run(library, case._replace(script=[other for other in case.script if other != move])).failures


def test_only_the_failures_after_an_origin_have_its_cause():
    record = Record()
    record.note(Failure("pre_vote_quorum", "too few voters", ""), 1)
    record.origin = Origin("a change is undone", "")
    record.note(Failure("pre_vote_quorum", "too few voters", ""), 2)
    assert [*record.failures] == ["pre_vote_quorum: too few voters", "pre_vote_quorum: a change is undone"]


@pytest.mark.parametrize(
    ("check_quorum", "pre_vote", "hazard"),
    [(True, False, "candidate_never_learns_term"), (False, False, "leader_never_learns_term"), (False, True, None)],
)
def test_a_voter_that_has_missed_a_new_one_outruns_its_term(check_quorum, pre_vote, hazard):
    options = {"spares": 1, "step_down_on_removal": True, "check_quorum": check_quorum, "pre_vote": pre_vote}
    calm = Calm(cluster := Cluster(create_reference(), Features(0, 4, options, 1, ())))
    calm.cut_off = frozenset([3])
    calm.converge()
    calm.wait(60 * calm.timeout)
    leader = calm.leader
    for change in "v4", f"r{3 - leader}":
        calm.take(leader, Event("change_membership", change))
        calm.wait(calm.timeout)
    calm.take(leader, Event("transfer_leader", 4))
    calm.wait(calm.timeout)
    calm.take(4, Event("change_membership", f"l{leader}"))
    calm.wait(3 * calm.timeout)
    calm.cut_off = frozenset()
    try:
        calm.converge()
    except Failed as failed:
        assert find_hazard(HAZARDS[ETCD.name], failed.failure, cluster.history).id == hazard
    else:
        assert (hazard, cluster.views[calm.leader].membership.voters) == (None, {3, 4})


def test_a_voter_that_should_tell_its_higher_term_is_no_hazard():
    def mute_requests(_, outcome):
        view, sends, results = outcome
        return view, [sent for sent in sends if sent.to == 2], results

    script = [Move(label, 2, "campaign", None) for label in range(60)]
    run = repeat_run(edit_reference(mute_requests), Case(Features(0, 2, {}, 1, ()), script, has_calm=True))
    assert [*run.failures] == ["leader_is_elected: a member refuses its vote because its term is higher"]


def test_a_member_that_is_shut_down_leaves_no_message_in_flight():
    calm = Calm(cluster := Cluster(create_reference(), Features(0, 4, {"spares": 1}, 1, ())))
    calm.converge()
    calm.running |= {4}
    cluster.flight = [Packet(4, Message(calm.leader, "MsgVote"), 0, cluster.views[4])]
    calm._retire()
    assert (calm.running, cluster.flight) == ({1, 2, 3}, [])


def test_a_request_that_has_waited_for_a_write_says_nothing_about_the_present_log():
    def refuse_after(name):
        cluster = Cluster(create_reference(), Features(0, 2, {}, 1, ()))
        voter, candidate = cluster.views[1], cluster.views[2]
        request = Message(1, "MsgVote", term=1, purpose="vote_request")
        refusal = Message(2, "MsgVoteResp", term=1, purpose="vote_refused")
        cluster.authority.check(Step(1, 2, Event(name), None, candidate, candidate, [request]))
        cluster.authority.check(Step(2, 1, None, Packet(2, request, 1, candidate), voter, voter, [refusal]))
        return [*cluster.record.failures]

    assert (refuse_after("campaign"), refuse_after("written")) == (["refusal_has_reason"], [])


@pytest.mark.parametrize(
    ("next_index", "later", "is_known"), [(4, [Entry(5, 1)], True), (4, [], False), (5, [Entry(5, 1)], False)]
)
def test_a_repeated_snapshot_is_a_known_bug_only_if_a_member_with_entries_rejects_the_next(next_index, later, is_known):
    cluster = Cluster(create_reference(), Features(0, 2, {}, 1, ()))

    def make_view(role, *progress):
        return structs.replace(cluster.views[1], state=Observed(role, 1, (Entry(4, 1), *later), 4, progress=progress))

    follower, leader = make_view(Role.FOLLOWER), make_view(Role.LEADER, Progress(2, 4, 5))
    cluster.views = {1: leader, 2: follower}
    snapshot = Packet(1, Message(2, "Snapshot", purpose="snapshot"), 0, leader)
    cluster.history = recent = [
        Step(1, 2, None, snapshot, follower, follower, [Message(1, "Response", acknowledges=4)]),
        Step(2, 1, Event("tick"), None, leader, make_view(Role.LEADER, Progress(2, 4, next_index)), []),
    ]
    failure = stalls._explain_lag(cluster, 1, 2, recent).failure
    assert bool(find_hazard(HAZARDS[HASHICORP.name], failure, recent)) == is_known
