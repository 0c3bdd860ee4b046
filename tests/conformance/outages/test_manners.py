"""Each manner of failure has an effect of its own in the bounds and in the simulation, and the two agree.

The bounds count any process that is hit as absent, whatever the manner. So it is not enough that there is an outage: it has to
differ from that of each other manner. One of those is PLANNED, whose traits do no harm.
"""

import re
from functools import cache
from math import inf

import pytest

from kubeproof.conformance.outages.bounds import routing
from kubeproof.conformance.outages.bounds.outages import bound_schedule
from kubeproof.conformance.outages.inputs.faults import VERBS, Fault
from kubeproof.conformance.outages.inputs.manners import Manner, Traits
from kubeproof.conformance.outages.inputs.periods import Period, find_longest
from kubeproof.conformance.outages.inputs.plane import API_WRITES
from kubeproof.conformance.outages.inputs.records import ETCD
from kubeproof.conformance.outages.simulation.plane import STEP_S, Goal, SimulatedPlane
from kubeproof.conformance.outages.simulation.simulation import simulate
from kubeproof.conformance.run.limits import Limits
from kubeproof.impl.control_plane.cluster import API_SERVER
from tests.commands import ROOT
from tests.conformance.outages.clusters import KEEPING, read

FAILING = [manner for manner in Manner if manner is not Manner.PLANNED]
PROBES = {
    "a member fails briefly": (("cp-1",), ETCD, 4),
    "all members fail briefly": (("cp-1", "cp-2", "cp-3"), ETCD, 2),
    "all API servers fail briefly": (("cp-1", "cp-2", "cp-3"), API_SERVER, 2.2),
    "an API server fails permanently": (("cp-1",), API_SERVER, inf),
    "all machines fail briefly": (("cp-1", "cp-2", "cp-3"), None, 2),
}
"""The machines, the component and the seconds of the faults in which manners differ."""


class Experiment:
    """Compares the manners on one cluster. It bounds and simulates each fault once."""

    def __init__(self, spec):
        self._spec = spec
        self.bound = cache(self._bound)
        self.simulate = cache(self._simulate)

    def _bound(self, fault):
        outages = bound_schedule(self._spec, self._spec.scripted[0], (fault,))
        return {name: outage.worst.length for name, outage in outages.items()}

    def _simulate(self, fault):
        seen = simulate(self._spec.plane, (fault,), Goal((API_WRITES,), (), 60, is_unlucky=True), 0, Limits())
        return {API_WRITES: find_longest(seen.outages[API_WRITES]).length}

    def list_flaws(self, manner):
        for name, measure in (("bounds", self.bound), ("simulation", self.simulate)):
            for other in Manner:
                if other is not manner and are_alike(measure, manner, other):
                    yield f"like {other.name} in the {name}"
        for probe, fault in make_faults(manner).items():
            # Without an outage, the simulation has the time until the next write.
            if self.simulate(fault)[API_WRITES] > max(self.bound(fault)[API_WRITES], 2 * STEP_S):
                yield f"exceeds its bound if {probe}"


def make_faults(manner):
    return {
        probe: Fault(manner, hosts, component, end=seconds, latency=0.7)
        for probe, (hosts, component, seconds) in PROBES.items()
        if component == ETCD or not manner.targets_etcd
    }


def are_alike(measure, *manners):
    one, other = map(make_faults, manners)
    return all(measure(one[probe]) == pytest.approx(measure(other[probe]), abs=0.1) for probe in one if probe in other)


@pytest.fixture(scope="module")
def experiment(tmp_path_factory):
    endpoint = KEEPING | {"check": {"every": "1s", "failures": 2}}
    flags = {API_SERVER: {"shutdown-delay-duration": "3s"}}
    return Experiment(read(tmp_path_factory.mktemp("cluster"), endpoint=endpoint, flags=flags, story=[{"lose": "cp-1"}]))


@pytest.fixture
def pause():
    manner = object.__new__(Manner)
    manner._name_ = "FROZEN"
    manner.traits = Traits(processes="frozen", link="healthy", disk="healthy")
    return manner


@pytest.mark.parametrize("manner", FAILING)
def test_a_manner_has_its_own_effect_in_the_bounds_and_in_the_simulation(experiment, manner):
    assert [*experiment.list_flaws(manner)] == []


def test_a_manner_that_only_the_bounds_know_is_found(experiment, pause, monkeypatch):
    def bound_with_pause(bounds, endpoint, server, fault):
        yield from bound(bounds, endpoint, server, fault)
        if fault.manner is pause:
            yield Period(fault.start, fault.end)

    bound = routing._bound_failed_server
    monkeypatch.setattr(routing, "_bound_failed_server", bound_with_pause)
    assert [*experiment.list_flaws(pause)] == ["like PLANNED in the simulation"]


def test_a_manner_that_only_the_simulation_knows_is_found(experiment, pause, monkeypatch):
    def inject_with_pause(self, fault):
        inject(self, fault)
        if fault.manner is pause:
            for key in self._list_hit(fault):
                self._processes[key].pause()
                self._at(fault.end, self._processes[key].resume)

    inject = SimulatedPlane._inject
    monkeypatch.setattr(SimulatedPlane, "_inject", inject_with_pause)
    assert [*experiment.list_flaws(pause)] == [
        "like PLANNED in the bounds",
        "exceeds its bound if an API server fails permanently",
    ]


def test_each_manner_has_a_verb():
    assert {*VERBS.values()} == {*FAILING}


def test_no_code_compares_a_manner_with_a_member():
    comparison = re.compile(r"(?:\bis|\bnot|\bin|\bcase|[=!]=) [(\[{]?Manner\.\w+")
    assert comparison.search("if fault.manner in (Manner.RESET, Manner.SILENT):")
    files = [file for name in ("outages", "failover_search", "sweep_inputs") for file in ROOT.glob(f"conformance/{name}/**/*.py")]
    assert files
    assert [file.name for file in files if comparison.search(file.read_text())] == []
