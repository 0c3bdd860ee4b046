"""The seeded worlds vary each modelled field, raise no alarm on the reference, and name the seed that finds a mistake."""

import re
from collections import defaultdict
from collections.abc import Iterator
from functools import cache
from typing import Any

import pytest

from kubeproof.conformance.commands.explore.coverage import state_refinements
from kubeproof.conformance.run.limits import Limits
from kubeproof.conformance.run.results.result import InvalidInput, Result
from kubeproof.conformance.run.results.verdict import Verdict
from kubeproof.conformance.scenarios.explore import How, explore
from kubeproof.conformance.scenarios.scenario import list_shipped, load
from kubeproof.conformance.systems.kubernetes.objects.writes import Write
from kubeproof.conformance.systems.kubernetes.rules.resyncs import resync_changes_nothing
from kubeproof.conformance.systems.kubernetes.scripted import resyncs
from kubeproof.conformance.systems.kubernetes.scripted.worlds.model import FAMILIES, Worlds
from kubeproof.impl.controllers import services, volumes
from kubeproof.models.scope.fields import OBJECT_META, TABLES, list_entries
from kubeproof.models.scope.rows import MODELLED
from tests.conformance.systems.kubernetes.scripted.planting import plant
from tests.sampling import sample_first

JUDGED_BY_RULES = {
    "scheduling": ["filters", "capacity"],
    "control_plane": ["replica-set", "capacity"],
    "taint_eviction": ["taints"],
    "kubelets": ["kubelets"],
    "cloud": ["instances", "ranges"],
    "api": ["requests"],
    "end_to_end": ["requests"],
    "admission": ["quotas", "addresses"],
}
"""The families that are about a specification without refining it."""
WITHOUT_WORLDS = {"election", "coordinated_election"}
"""The electors write all their objects themselves. The scenarios `election-...` and `monitored-...` vary their settings."""
CONSTANT = {
    **dict.fromkeys(
        [
            f"{kind}.metadata.uid"
            for kind in ("Deployment", "StatefulSet", "DaemonSet", "Job", "PodDisruptionBudget", "ResourceQuota")
        ],
        "the API server assigns it, and the specification is about one such object",
    ),
    **dict.fromkeys(
        [f"IPAddress.{path}" for path in ("metadata.name", "metadata.uid", "spec.parentRef")],
        "the reference reserves addresses in records of its own, which no client reads",
    ),
    "EndpointSlice.addressType": "the reference gives Services addresses of only one family",
}
"""The modelled fields that can have only one value in a world, with the reason."""


@pytest.fixture(autouse=True)
def _keep_runs_apart(tmp_path, monkeypatch):
    monkeypatch.setattr("tempfile.tempdir", str(tmp_path))


@cache
def get_worlds(family: str) -> Worlds:
    """Return the worlds of a family without its rules, which change no write."""
    whole = FAMILIES[family]
    return Worlds(whole._replace(script=whole.script._replace(rules=())), range(0))


def iter_writes(families: list[str]) -> Iterator[Write]:
    """Yield the writes of the worlds that ship, seed by seed."""
    counts = {family: load(f"worlds-{family}").size["worlds"] for family in families}
    for seed in range(1, max(counts.values()) + 1):
        for family in [family for family in families if seed <= counts[family]]:
            yield from (step.what for step in get_worlds(family).list_steps(seed) if isinstance(step.what, Write))


def iter_values(write: Write) -> Iterator[tuple[str, Any]]:
    """Yield what a write and its request have, by the last word of the API type."""
    yield write.value["kind"], write.value
    yield OBJECT_META.rpartition(".")[2], write.value["metadata"]
    if write.request.method == "DELETE":
        yield "DeleteOptions", write.body
    elif write.request.path.endswith("/eviction"):
        yield "Eviction", write.body


def read_field(value: Any, path: list[str]) -> set[str]:
    """Return the values of a field, of which lists have several."""
    if not path or value is None:
        return {repr(value or None)}
    if isinstance(value, list):
        return {found for item in value for found in read_field(item, path)}
    return read_field(value.get(path[0]), path[1:])


def find_unvaried(specification: str, families: list[str]) -> set[str]:
    entries = [entry for entry in list_entries(specification) if entry.row is MODELLED]
    unvaried = {(entry.type.rpartition(".")[2], path) for entry in entries for path in entry.paths}
    unvaried -= {tuple(field.split(".", 1)) for field in CONSTANT}
    found: defaultdict[tuple[str, str], set[str]] = defaultdict(set)
    for write in iter_writes(families):
        for type_, value in iter_values(write):
            for field in [field for field in unvaried if field[0] == type_]:
                found[field] |= read_field(value, field[1].split("."))
                if len(found[field]) > 1:
                    unvaried.remove(field)
        if not unvaried:
            break
    return {".".join(field) for field in unvaried}


@pytest.mark.parametrize("specification", sorted(TABLES.keys() - WITHOUT_WORLDS))
def test_each_modelled_field_varies(specification: str) -> None:
    refining = [family for family in FAMILIES if specification in load(f"worlds-{family}").refines]
    assert find_unvaried(specification, [*refining, *JUDGED_BY_RULES.get(specification, ())]) == set()


def test_a_field_that_no_world_varies_is_named() -> None:
    assert find_unvaried("routes", ["ranges"]) >= {"Node.status.conditions"}


def test_each_family_with_a_component_looks_for_lost_wake_ups() -> None:
    unchecked = [name for name, family in FAMILIES.items() if resync_changes_nothing not in family.script.rules]
    assert unchecked == ["requests", "addresses"]  # They run only the API server.


def test_a_world_finds_a_lost_wake_up() -> None:
    with plant("scheduler/scheduler.py", "self._queue.retry_after(change, now, priority_max)", "pass"):
        assert explore("worlds-capacity", (), Limits()).property == resync_changes_nothing.id


def test_each_family_ships() -> None:
    shipped = [load(path.stem).options["family"] for path in list_shipped() if path.stem.startswith("worlds-")]
    assert sorted(shipped) == sorted(FAMILIES)


@pytest.mark.parametrize(("family", "worlds"), sample_first([("two-claims", 30), *[(family, 200) for family in FAMILIES]]))
def test_fresh_seeds_raise_no_alarm(family: str, worlds: int) -> None:
    result = explore(f"worlds-{family}", ["first=1000000", f"worlds={worlds}"], Limits())
    assert result.verdict is Verdict.HOLDS, result.message


@pytest.mark.parametrize(("first", "worlds"), sample_first([(18, 1), (1, 50)]))
def test_a_release_that_polls_for_available_pods_raises_no_alarm(
    first: int, worlds: int, monkeypatch: pytest.MonkeyPatch
) -> None:
    settings = ["release=1.34", f"first={first}", f"worlds={worlds}"]
    result = explore("worlds-stateful-set", settings, Limits())
    assert result.verdict is Verdict.HOLDS, result.message
    monkeypatch.setattr(resyncs, "_is_polling", lambda *_: False)
    assert explore("worlds-stateful-set", settings, Limits()).property == resync_changes_nothing.id


def repeat(scenario: str, result: Result) -> Result:
    """Run what a result says about its seed."""
    text = " ".join([result.message, *[str(each) for each in result.details.get("evidence") or ()]])
    settings = re.findall(r"--set (\w+=\d+)", text)[:2]
    assert [setting.partition("=")[0] for setting in settings] == ["first", "worlds"]
    return explore(scenario, settings, Limits())


def test_a_violated_rule_names_a_seed_that_repeats_it(monkeypatch: pytest.MonkeyPatch) -> None:
    with monkeypatch.context() as mistake:
        mistake.setattr(volumes, "_mode", lambda _spec: "Filesystem")
        found = explore("worlds-two-claims", (), Limits())
        assert (found.verdict, found.property) == (Verdict.VIOLATED, "volumes_keep_their_claim")
        assert "in the world of seed" in found.message
        assert repeat("worlds-two-claims", found).property == found.property
    assert repeat("worlds-two-claims", found).verdict is Verdict.HOLDS


def test_a_rejected_step_names_a_seed_that_repeats_it(monkeypatch: pytest.MonkeyPatch) -> None:
    """No rule objects to the address of a pod that has ended, as long as it is not ready."""
    with monkeypatch.context() as mistake:
        mistake.setattr(services, "has_ended", lambda _pod: False)
        found = explore("worlds-endpoints", ["worlds=6"], Limits())
        assert (found.verdict, found.property) == (Verdict.VIOLATED, "refinement")
        assert repeat("worlds-endpoints", found).property == found.property
    assert repeat("worlds-endpoints", found).verdict is Verdict.HOLDS


def test_a_specification_about_other_components_is_not_said_to_hold() -> None:
    with pytest.raises(InvalidInput, match="expected steps that the specification stateful_set covers"):
        explore("worlds-ranges", ["worlds=1"], Limits(), How(refines=("stateful_set",)))


def test_a_result_counts_only_the_worlds_that_a_specification_has_checked() -> None:
    """The mapping of routes leaves out the worlds in which a watch lags."""
    result = explore("worlds-routes", (), Limits())
    checked = result.details.refines["routes"].worlds
    assert 20 <= checked < load("worlds-routes").size["worlds"]
    [sentence] = state_refinements(result.details)
    assert sentence.endswith(f"distinct steps that it covers, in {checked} of the random worlds")
