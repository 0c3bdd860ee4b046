"""Changes of the members of a real etcd, against the bounds and the simulation."""

from math import inf

import pytest

from kubeproof.conformance.outages.bounds.outages import bound_failure
from kubeproof.conformance.outages.bounds.outcomes import list_outcomes
from kubeproof.conformance.outages.inputs.periods import find_longest
from kubeproof.conformance.outages.simulation.plane import Goal
from kubeproof.conformance.outages.simulation.simulation import simulate
from kubeproof.conformance.run.limits import Limits
from tests.conformance.outages.clusters import make_zones, read

NEW = {"create": "new"}
LEARNER = [NEW, {"at": 6, "add-learner": "new"}, {"at": 7, "start": "etcd on new"}]
RUNS = {
    "remove first": (
        3,
        [{"remove-member": "cp-3"}, *LEARNER, {"at": 17, "lose": "etcd on cp-2"}, {"at": 18, "promote": "new"}],
        inf,
        ["promote new"],
    ),
    "add first": (
        3,
        [*LEARNER, {"at": 14, "promote": "new"}, {"at": 15, "lose": "etcd on cp-2"}, {"at": 22, "remove-member": "cp-3"}],
        3.4,
        [],
    ),
    "a learner never starts": (1, [NEW, {"add-learner": "new"}], 0.0, []),
    "a voter never starts": (1, [NEW, {"add-voter": "new"}], inf, []),
    "a dead learner is promoted": (1, [*LEARNER, {"at": 15, "lose": "new"}, {"at": 23, "promote": "new"}], inf, []),
    "the API server stays": (3, [{"remove-member": "cp-1"}], inf, []),
    "a silent peer is not noticed": (3, [{"silence": "cp-2"}, {"at": 1, "remove-member": "cp-3"}], inf, []),
    "a silent peer is noticed": (3, [{"silence": "cp-2"}, {"at": 8, "remove-member": "cp-3"}], 0.0, ["remove the member cp-3"]),
}
"""The members, the story, the real seconds without a write through cp-1, and the steps that etcd has refused."""
each_run = pytest.mark.parametrize(("size", "story", "seconds", "refused"), RUNS.values(), ids=RUNS)


@each_run
def test_the_bounds_cover_a_real_outage_and_are_permanent_only_with_it(tmp_path, size, story, seconds, refused):
    spec = read(tmp_path, zones=make_zones(size), endpoint="single", story=story)
    [failure] = spec.scripted
    assert seconds <= bound_failure(spec, failure)["api-writes"].worst.length <= seconds + 6
    assert [str(refusal.entry.step) for refusal in next(list_outcomes(spec.plane, failure.schedule)).refusals] == refused


@each_run
def test_the_simulation_ends_as_the_real_run(tmp_path, size, story, seconds, refused):
    spec = read(tmp_path, zones=make_zones(size), endpoint="single", story=story)
    schedule = spec.scripted[0].schedule
    seen = simulate(spec.add_machines(schedule).plane, schedule, Goal(("api-writes",), (), 40, order=("cp-1",)), 0, Limits())
    assert (find_longest(seen.outages["api-writes"]).end == inf) == (seconds == inf)
    assert [str(entry.step) for entry in seen.refused] == refused
