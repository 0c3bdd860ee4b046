"""Components work when it is time, and only while they are leaders. The times follow from the timers of client-go."""

from dataclasses import replace

import pytest

from kubeproof.impl.client.candidate import DEFAULT, TICKS
from kubeproof.impl.client.requests import LEASES, get
from kubeproof.impl.control_plane.machine import BEGIN_S, Machine
from kubeproof.impl.control_plane.messages import Reply
from kubeproof.impl.control_plane.program import Component, Elected
from tests.impl.apiserver.client import Client
from tests.impl.control_plane.clusters import FENCED, REAL, Pair, run, wait

WORK = get("/version")


class Alarm:
    """Sends requests at some times, in seconds since the start."""

    def __init__(self, *times, requests=0):
        self.due = [BEGIN_S + time for time in times]
        self.requests = requests
        self.worked, self.codes = [], []

    def update(self, now):
        return bool(self.due) and now >= self.due[0]

    def next_time(self):
        return min(self.due, default=None)

    def work(self, now):
        del self.due[:1]
        self.worked.append(round(now - BEGIN_S, 1))
        for _ in range(self.requests):
            self.codes.append((yield WORK).code)


def start(alarm, mode=REAL, period_s=None):
    """Start a component whose server never responds."""
    pair = Pair(**mode)
    component = Component("alarm", Machine(pair.world, "host"), pair.connections, ["a"], lambda *_: alarm, period_s)
    component.start()
    return pair, component


@pytest.mark.parametrize(("times", "period_s", "worked"), [((2, 7), None, [2, 7]), ((), 3, [0, 3, 6, 9])])
def test_a_component_works_when_it_is_due(times, period_s, worked):
    alarm = Alarm(*times)
    pair, _ = start(alarm, period_s=period_s)
    run(pair, 10)
    assert alarm.worked == worked


def test_an_earlier_time_gets_a_timer_of_its_own():
    alarm = Alarm(7)
    pair, component = start(alarm)
    run(pair, 1)
    alarm.due.insert(0, BEGIN_S + 3)
    component.work.note()
    run(pair, 10)
    assert alarm.worked == [3, 7]


def test_a_timer_is_set_again_if_the_clock_has_become_slower():
    alarm = Alarm(10)
    pair, component = start(alarm)
    component.machine.rate = 1.1
    run(pair, 1)
    component.machine.rate = 1.0
    run(pair, 11)
    assert alarm.worked == [10]


@pytest.mark.parametrize(("mode", "timeout_s"), [(REAL, 60), (FENCED, 4)])
def test_a_component_waits_for_each_response_until_it_times_out_or_disconnects(mode, timeout_s):
    alarm = Alarm(0, 1, requests=1)
    pair, component = start(alarm, mode)
    run(pair, 2)
    component.work.note()
    run(pair, timeout_s)
    assert (alarm.worked, alarm.codes) == ([0, timeout_s], [504])
    pair.a.crash()
    run(pair, 0.1)
    assert alarm.codes == [504, 504]
    component.crash()
    assert component.connection is component.work is None


class Election(Pair):
    """A leader that sends one request after the other, each of which takes a second. Its Lease was acquired at the start."""

    def __init__(self, mode, **options):
        super().__init__(**mode)
        self.client = Client()
        self.serves_leases = True
        self.worked_s, self.released = [], []
        self.a.receive = self.serve
        self.alarm = Alarm(0, requests=100)
        machine, timing = Machine(self.world, "host"), replace(DEFAULT, **options)
        self.component = Elected("one", "work", machine, self.connections, ["a"], lambda *_: self.alarm, timing)
        self.component.released = self.released.append
        self.component.start()
        assert not self.component.leads
        assert wait(self, lambda: self.component.leads) == 0.1

    def serve(self, call):
        if call.request == WORK:
            self.worked_s.append(self.world.now_ms // 1000)
            self.a.after(1, self.respond, call)
        elif self.serves_leases:
            self.respond(call)

    def respond(self, call):
        self.a.send(call.sender, Reply("a", call.number, self.client.server.handle(call.request)))

    def read_holder(self):
        return self.client.get(LEASES.path("kube-system", "work"))["spec"].get("holderIdentity", "")


@pytest.mark.parametrize(("mode", "last_request_s"), [(REAL, 11), (FENCED, 6)])
def test_a_leader_that_cannot_renew_exits_and_is_restarted(mode, last_request_s):
    election = Election(mode)
    election.serves_leases = False
    assert wait(election, lambda: not election.component.is_running) == pytest.approx(12, abs=0.15)
    assert (election.worked_s[-1], election.component.candidate) == (last_request_s, None)
    assert wait(election, lambda: election.component.is_running) == 5


def test_a_fenced_leader_resumes_after_a_delayed_renewal():
    election = Election(FENCED, request_timeout=7 * TICKS)
    election.serves_leases = False
    run(election, 7.5)
    election.serves_leases = True
    run(election, 7)
    assert election.worked_s[-1] >= 13
    assert 8 not in election.worked_s


@pytest.mark.parametrize(("mode", "is_released"), [(REAL, True), (FENCED, False)])
def test_a_fenced_leader_does_not_release_a_lease_that_it_has_failed_to_renew(mode, is_released):
    election = Election(mode, release_on_cancel=True)
    election.serves_leases = False
    run(election, 11.5)
    election.serves_leases = True
    run(election, 1)
    assert not election.component.leads
    assert (election.read_holder() == "") == is_released


@pytest.mark.parametrize(("mode", "exit_s"), [(REAL, 0), (FENCED, 1)])
@pytest.mark.parametrize("releases", [False, True])
def test_at_a_restart_only_a_fenced_leader_waits_for_its_last_response(mode, exit_s, releases):
    election = Election(mode, release_on_cancel=releases)
    election.component.restart()
    assert not election.component.leads
    assert round(wait(election, lambda: not election.component.is_running)) == exit_s
    assert (election.worked_s, election.alarm.codes) == ([0], [])
    assert (election.read_holder() == "") == (election.released == [True]) == releases
