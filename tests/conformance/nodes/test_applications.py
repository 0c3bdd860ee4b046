"""What the three compiled adapters offer to long runs: a clock, reads, transfers, snapshots with contents, and limits."""

from collections import deque
from collections.abc import Callable, Iterator
from contextlib import ExitStack

import pytest

from kubeproof.conformance.nodes.catalogue import find_command
from kubeproof.conformance.nodes.child import RESPONSE_TIMEOUT_S
from kubeproof.conformance.nodes.conversation import OBSERVE, Conversation
from kubeproof.conformance.nodes.programs import ETCD, HASHICORP, PROGRAMS, TIKV
from kubeproof.conformance.nodes.protocol import Event, Message, Option, Result, Situation, Step, encode_canonically
from kubeproof.conformance.nodes.translation import decode_situation
from tests.conformance.nodes.test_programs import needs

pytestmark = pytest.mark.long

ALL = [pytest.param(name, marks=needs(program)) for name, program in PROGRAMS.items()]
MEMBERS = (1, 2, 3)


class Cluster:
    """Three members, on a network that delivers each message at once, unless one end of it is `cut_off`."""

    def __init__(self, talks: dict[int, Conversation]) -> None:
        self.talks = talks
        self.election_ticks = talks[1].greeting.election_ticks or 0
        self.cut_off = 0
        self.seen: dict[int, Situation] = {}
        self.sent: list[Message] = []
        self.results: list[Result] = []
        for number, talk in talks.items():
            self.seen[number] = decode_situation(talk.exchange([talk.encode_init(number), OBSERVE])[1])

    def take(self, number: int, name: str, argument: int | str | None = None) -> None:
        steps = deque([(number, Step(Event(name, argument)))])
        while steps:
            number, step = steps.popleft()
            line, observed = self.talks[number].exchange([encode_canonically(step), OBSERVE])
            stepped = self.talks[number].decode_step_response(line)
            assert stepped.panic is None
            self.seen[number] = decode_situation(self.talks[number].decode_observation(observed))
            self.sent += stepped.sends
            self.results += stepped.results
            arriving = [sent for sent in stepped.sends if self.cut_off not in (number, sent.to)]
            steps += [(sent.to, Step(sender=number, message=sent)) for sent in arriving]

    def tick(self, count: int) -> None:
        for _ in range(count):
            for number in MEMBERS:
                self.take(number, "tick", 10 + 3 * number)

    def list_leaders(self) -> list[int]:
        return [number for number, seen in self.seen.items() if seen.role == "leader"]

    def list_served(self) -> list[tuple[str, int]]:
        return [(sent.body["read"], sent.body["index"]) for sent in self.sent if sent.type == "served"]


Start = Callable[..., Cluster]


@pytest.fixture
def start() -> Iterator[Start]:
    with ExitStack() as processes:

        def start_cluster(name: str, **own: Option) -> Cluster:
            options = {"long_run": True, "elected": True, "check_quorum": True, **own}
            talks = {}
            for number in MEMBERS:
                talks[number] = Conversation(find_command(name) or "", len(MEMBERS), options, RESPONSE_TIMEOUT_S)
                processes.callback(talks[number].end)
            return Cluster(talks)

        yield start_cluster


@pytest.mark.parametrize("name", ALL)
def test_the_clock_keeps_a_leader_until_it_is_cut_off_and_a_run_repeats(name: str, start: Start) -> None:
    clusters = start(name), start(name)
    for cluster in clusters:
        term = cluster.seen[1].term
        cluster.tick(4 * cluster.election_ticks)
        assert (cluster.list_leaders(), cluster.seen[1].term) == ([1], term)
        cluster.cut_off = 1
        cluster.tick(6 * cluster.election_ticks)
        assert cluster.list_leaders() in ([2], [3])
        assert {"vote_request", "vote_granted"} <= {sent.purpose for sent in cluster.sent}
    assert clusters[0].sent == clusters[1].sent


@pytest.mark.parametrize("name", ALL)
def test_a_read_needs_a_quorum(name: str, start: Start) -> None:
    cluster = start(name)
    cluster.take(1, "propose", 7)
    [written] = [entry.index for entry in cluster.seen[1].log if entry.data == "p7"]
    cluster.take(1, "read", 1)
    cluster.cut_off = 1
    cluster.take(1, "read", 2)
    [(read, index)] = cluster.list_served()
    assert read == "1"
    assert index >= written


@pytest.mark.parametrize("name", [pytest.param(program.name, marks=needs(program)) for program in (ETCD, TIKV)])
def test_a_leader_without_a_quorum_reads_by_its_lease_and_limits_its_log(name: str, start: Start) -> None:
    cluster = start(name, lease_based_reads=True, uncommitted_bytes=2)
    cluster.cut_off = 1
    cluster.take(1, "read", 1)
    assert cluster.list_served() == [("1", 1)]
    for number in (1, 2):
        cluster.take(1, "propose", number)
    assert [(result.argument, "proposal dropped" in str(result.error)) for result in cluster.results] == [(2, True)]


@needs(HASHICORP)
def test_futures_are_reported_when_they_are_resolved(start: Start) -> None:
    cluster = start(HASHICORP.name)
    cluster.take(1, "propose", 1)
    cluster.cut_off = 1
    cluster.take(1, "propose", 2)
    assert (cluster.results, cluster.seen[1].waiting) == ([Result("propose", 1, index=3)], 1)
    cluster.tick(2 * cluster.election_ticks)
    assert cluster.results[1:] == [Result("propose", 2, error="leadership lost while committing log")]
    assert cluster.seen[1].waiting == 0


@pytest.mark.parametrize("name", ALL)
def test_a_learner_is_promoted_and_takes_over(name: str, start: Start) -> None:
    cluster = start(name, learners=1, changes=1, transfers=1)
    assert (cluster.seen[1].voters, cluster.seen[1].learners) == ((1, 2), (3,))
    assert Event("change_membership", "v3") in cluster.seen[1].events
    cluster.take(1, "change_membership", "v3")
    cluster.tick(1)
    cluster.take(1, "transfer_leader", 3)
    assert (cluster.list_leaders(), cluster.seen[3].voters) == ([3], MEMBERS)
    assert "timeout_now" in {sent.purpose for sent in cluster.sent}


@pytest.mark.parametrize("trailing_logs", [0, 10])
@pytest.mark.parametrize("name", ALL)
def test_a_snapshot_carries_the_state_machine_unless_entries_trail_it(name: str, trailing_logs: int, start: Start) -> None:
    cluster = start(name, compactions=1, trailing_logs=trailing_logs)
    cluster.cut_off = 3
    digests = []
    for number in (1, 2):
        cluster.take(1, "propose", number)
        digests.append(cluster.seen[1].digest)
    cluster.take(1, "compact")
    cluster.cut_off = 0
    cluster.tick(3)
    assert ("snapshot" in {sent.purpose for sent in cluster.sent}) == (trailing_logs == 0)
    assert digests[0] != digests[1] == cluster.seen[3].digest
    cluster.take(1, "restart")
    assert cluster.seen[1].digest == digests[1]


@needs(HASHICORP)
@pytest.mark.parametrize(("pipeline", "in_flight"), [(False, 1), (True, 2)])
def test_a_pipeline_does_not_wait_for_a_response(pipeline: bool, in_flight: int, start: Start) -> None:
    cluster = start(HASHICORP.name, pipeline=pipeline)
    cluster.cut_off = 1
    for number in (1, 2, 3):
        cluster.take(1, "propose", number)
    assert len([sent for sent in cluster.sent if sent.to == 2]) == in_flight


@needs(HASHICORP)
@pytest.mark.parametrize(("restores", "applied"), [(False, 0), (True, 3)])
def test_a_stored_commit_index_is_applied_at_a_restart(restores: bool, applied: int, start: Start) -> None:
    cluster = start(HASHICORP.name, restore_committed_logs=restores)
    for number in (1, 2):
        cluster.take(1, "propose", number)
    cluster.take(1, "restart")
    assert cluster.seen[1].applied == applied


@needs(TIKV)
def test_tikv_applies_and_fetches_in_the_background(start: Start) -> None:
    cluster = start(TIKV.name, slow_applies=1, slow_fetches=True)
    cluster.cut_off = 3
    cluster.take(1, "propose", 1)
    cluster.cut_off = 0
    cluster.take(1, "propose", 2)
    assert cluster.seen[3].log[-1].index == 1
    cluster.tick(2)
    assert (cluster.seen[3].commit_index, cluster.seen[3].applied) == (3, 1)
    while Event("apply") in cluster.seen[3].events:
        cluster.take(3, "apply")
    assert cluster.seen[3].digest == cluster.seen[1].digest
