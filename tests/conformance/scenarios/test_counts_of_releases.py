"""Shipped scenarios pin a count for the release that users get, and come out as expected in the other releases."""

import re
from itertools import pairwise
from operator import itemgetter

import pytest

from kubeproof.conformance.catalogue import OF_KUBERNETES
from kubeproof.conformance.run.limits import Limits
from kubeproof.conformance.run.results.result import InvalidInput
from kubeproof.conformance.run.results.verdict import Verdict
from kubeproof.conformance.scenarios.explore import explore
from kubeproof.conformance.scenarios.scenario import (
    BUGS,
    FULL,
    GROUPS,
    list_shipped,
    load,
    load_in_default_release,
    select_release,
)
from kubeproof.impl.release import DEFAULT_RELEASE, SUPPORTED
from tests.sampling import sample_first

TEXTS = {path.stem: path.read_text() for group in GROUPS for path in list_shipped(group)}
PINNED = {
    name: sorted({*re.findall(r"states: \d+, (?:release|since): ([\w.]+)", text)})
    for name, text in TEXTS.items()
    if re.search(r"^system: (.*)", text, re.MULTILINE)[1] in {*OF_KUBERNETES} - {"sweep"}  # It has no states.
}
"""The releases that the counts of each scenario about Kubernetes name. To load all scenarios would slow down the collection."""
WITH_MUTATING_POLICIES = ["scripted-webhooks", "scripted-policies"]
PODS_FIRST = "pods_leave_namespaces_first"


@pytest.fixture(autouse=True)
def _keep_runs_apart(tmp_path, monkeypatch):
    monkeypatch.setattr("tempfile.tempdir", str(tmp_path))


def test_each_scenario_has_a_count_for_the_default_release():
    inherited = [f"since: {first}" for first in SUPPORTED if DEFAULT_RELEASE.is_at_least(first)]
    applicable = "|".join([f"release: {DEFAULT_RELEASE}", *inherited])
    assert [name for name in PINNED if not re.search(rf"states: \d+, ({applicable})", TEXTS[name])] == []


def test_a_further_release_has_a_count_only_if_that_differs():
    for name in PINNED:
        counts = sorted(re.findall(r"size: ({.*}), states: (\d+), \w+: (1\.\d+)(.*)}", TEXTS[name]), key=itemgetter(0, 2))
        outcomes = [(size, states, verdict) for size, states, _, verdict in counts]
        assert all(earlier != later for earlier, later in pairwise(outcomes)), f"{name} repeats a count: use `since`"


def write_counts(folder, *counts):
    file = folder / "own.yaml"
    file.write_text("system: failover\ndistinct:\n" + "".join(f"  - {{{count}}}\n" for count in counts))
    return str(file)


@pytest.mark.parametrize(
    ("counts", "expected"),
    [
        (["5, release: 1.35"], [None, 5, None, None]),
        (["5, since: 1.33", "6, since: 1.38"], [5, 5, 5, 5]),
        (["5, since: 1.35"], [None, 5, 5, 5]),
        (["5, since: 1.34", "6, since: v1.36.1"], [5, 5, 6, 6]),
        (["6, since: 1.36", "5, since: 1.34"], [5, 5, 6, 6]),
        (["5, since: 1.34", "6, release: 1.36"], [5, 5, 6, 5]),
    ],
)
def test_only_a_count_with_since_applies_to_later_releases(tmp_path, counts, expected):
    file = write_counts(tmp_path, *(f"size: {{}}, states: {count}" for count in counts))
    assert [load(file, select_release(f"1.{minor}")).get_pinned_count() for minor in range(34, 38)] == expected
    assert load(file).find_release() is DEFAULT_RELEASE


def test_a_later_count_replaces_only_that_of_its_size_and_also_its_verdict(tmp_path):
    file = write_counts(
        tmp_path,
        "size: {}, states: 5, since: 1.34, expected: violated",
        "size: {deletions: 2}, states: 3, since: 1.34",
        "size: {}, states: 6, since: 1.36",
    )
    assert load(file, ["release=1.35"]).expected is Verdict.VIOLATED
    later = load(file, ["release=1.37"])
    assert (later.expected, {count.states for count in later.distinct}) == (Verdict.HOLDS, {3, 6})


@pytest.mark.parametrize("given", ["since: mixed", "since: 1.34, release: 1.36", "since: soon"])
def test_a_wrong_since_is_invalid(tmp_path, given):
    with pytest.raises(InvalidInput, match=r"distinct\[0\]\.since"):
        load(write_counts(tmp_path, f"size: {{}}, states: 5, {given}"))


def test_each_shipped_count_names_its_release():
    assert [name for name in PINNED if re.search(r"states: \d+}", TEXTS[name])] == []


@pytest.mark.parametrize("name", [path.stem for path in list_shipped(FULL) if path.stem in PINNED])
def test_a_full_scenario_comes_out_as_expected_in_the_default_release(name):
    result = explore(name, select_release(DEFAULT_RELEASE), Limits())
    assert result.details["as_expected"], result.message


def generate_other_releases():
    """Yield each scenario with the oldest, the latest and its pinned releases. test_documented_bugs.py has those of bugs."""
    for name in sorted(PINNED.keys() - {path.stem for path in list_shipped(BUGS)}):
        releases = {*PINNED[name], SUPPORTED[-1].value}
        if name not in WITH_MUTATING_POLICIES:
            releases.add(SUPPORTED[0].value)
        for release in sorted(releases - {DEFAULT_RELEASE.value}):
            yield name, release


@pytest.mark.parametrize(("name", "release"), sample_first(generate_other_releases()))
def test_a_scenario_has_its_verdict_and_count_in_another_release(name, release):
    scenario = load(name, select_release(release))
    result = explore(name, select_release(release), Limits())
    assert scenario.expects(result.verdict, result.property), result.message
    assert scenario.get_pinned_count() in (None, result.details["distinct"])
    assert result.details["as_expected"]


def test_a_count_can_expect_another_verdict_in_its_release():
    own = load("failover-repeated-work")
    assert (own.find_release(), own.expected, own.property) == ("1.34", Verdict.VIOLATED, "repeated_work")
    fixed = load_in_default_release("failover-repeated-work")
    assert (fixed.find_release(), fixed.expected, fixed.property) == (DEFAULT_RELEASE, Verdict.HOLDS, None)


@pytest.mark.parametrize("name", ["scripted-namespaces", "scripted-lingering-namespace"])
@pytest.mark.parametrize(("settings", "is_hazard"), [("errors=true", True), ("errors=false", False)])
def test_a_release_deletes_pods_first_only_while_no_request_fails(name, settings, is_hazard):
    model = load(name, settings.split()).model()
    assert (PODS_FIRST in [hazard.id for hazard in model.observable]) is is_hazard
    assert (PODS_FIRST in [invariant.id for invariant in model.always]) is not is_hazard


@pytest.mark.parametrize("name", WITH_MUTATING_POLICIES)
def test_a_script_is_invalid_in_a_release_that_lacks_one_of_its_kinds(name):
    with pytest.raises(InvalidInput, match="expected one that serves mutatingadmissionpolicies"):
        explore(name, ["release=1.35"], Limits())


def test_a_stale_start_is_a_hazard_within_the_specification_of_scheduling():
    result = explore("failover-scaling", ["release=1.34"], Limits())
    assert result.verdict is Verdict.HOLDS
    assert "overcommitted_node" in [hazard["id"] for hazard in result.details["observable"] if hazard["steps"]]
    assert result.details["as_expected"]
    assert result.details["refines"]["scheduling"]["without"] == ["consistent_lists"]
    assert result.details["properties"]["scheduling.scheduling_recovers"] == "holds"
