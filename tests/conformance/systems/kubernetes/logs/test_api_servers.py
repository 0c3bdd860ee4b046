"""The rules for API servers find exactly the races that have happened in generated tests, and each kind of planted fault."""

import pytest

from kubeproof.conformance.systems.kubernetes.logs.rules.hazards import RACES
from kubeproof.impl.apiserver.bugs import AS_RELEASED, NO_BUGS
from tests.conformance.systems.kubernetes.logs.races import FINALIZERS, STREAMING, Races, check


def list_violated(lines, **options):
    return {(violation.property, violation.code) for violation in check(lines, **options).violations}


def with_object(**metadata):
    test = Races(0, NO_BUGS, overtaking=0)
    test.send("create", "a", {"metadata": {"name": "a", "labels": {"first": "x"}} | metadata})
    return test


def find_last(test, **fields):
    return next(line for line in reversed(test.lines) if fields.items() <= line["args"].items())


def test_a_correct_server_holds_with_comparisons_for_each_guarantee():
    result = check(Races(1, NO_BUGS).play(100).lines)
    assert set(result.properties.values()) == {"holds"}
    unchecked = [id_ for id_, count in result.details.comparisons.items() if not count]
    assert unchecked == ["generation_counts_changes", "requests_succeed", "no_unsafe_progress_request"]


def test_a_new_watch_is_not_told_of_an_object_that_has_left_its_selection():
    test = with_object()
    test.send("create", "b", {"metadata": {"name": "b", "labels": {"first": "x"}}})
    test.send("patch", "a", {"metadata": {"labels": {"first": "y"}}})
    test.watch({"labelSelector": "first=x"})
    test.close_watches()
    assert list_violated(test.lines) == set()


@pytest.mark.parametrize("seeds", [pytest.param(12, marks=pytest.mark.long), pytest.param(500, marks=pytest.mark.slow)])
def test_the_hazards_are_those_that_the_store_has_seen(seeds):
    seen = set()
    for seed in range(seeds):
        test = Races(seed, AS_RELEASED).play(60)
        assert {hazard for _, hazard in list_violated(test.lines)} == test.hazards, seed
        seen |= test.hazards
    assert seen == set(RACES)


def test_the_loss_of_any_event_is_found():
    lines = Races(1, NO_BUGS).play(40).lines
    events = [index for index, line in enumerate(lines) if line["args"].get("kind") == "EVENT"]
    assert len(events) > 50
    assert [index for index in events if not list_violated(lines[:index] + lines[index + 1 :])] == []


def test_a_removal_without_a_request_never_holds():
    test = with_object()
    test.send("patch", "a", {"data": {"key": "value"}})
    test.send("delete", "a", {})
    test.play(0)
    test.lines.remove(find_last(test, verb="delete"))
    assert list_violated(test.lines) == {("removal_is_requested", "")}
    assert check(test.lines, source="a cluster").properties["removal_is_requested"] == "unknown"
    test.lines.remove(find_last(test, verb="patch"))
    assert "no request in the logs explains" in check(test.lines, source="a cluster").not_judged["removal_is_requested"]


@pytest.mark.parametrize("source", ["kubeproof conform apiserver", "a cluster"])
def test_the_patch_that_was_overtaken_is_blamed_for_the_successor(source):
    test = Races(0, AS_RELEASED, overtaking=0)
    creation = {"metadata": {"name": "a", "finalizers": FINALIZERS}}
    test.send("create", "a", creation)
    test.send("delete", "a", {})
    uid = test.lines[-1]["args"]["object"]["metadata"]["uid"]
    test.rivals = [("patch", "a", {"metadata": {"finalizers": None}}), ("create", "a", creation)]
    test.send("patch", "a", {"metadata": {"finalizers": None, "uid": uid}})
    hazard = "last_finalizer_removes_successor"
    assert list_violated(test.lines, source=source) == {("delete_hits_uid", hazard), ("removal_is_requested", hazard)}


def test_a_status_that_is_lost_with_the_last_finalizer_is_only_noted():
    test = Races(0, AS_RELEASED, overtaking=0)
    test.send("create", "a", {"metadata": {"name": "a", "finalizers": FINALIZERS}})
    test.send("delete", "a", {})
    change = {"data": {"key": "value"}}
    test.rivals = [("patch", "a", change)]
    test.send("patch", "a", {"metadata": {"finalizers": None, "resourceVersion": test.revision}})
    assert list_violated(test.lines, source="a cluster") == {("cas_no_lost_update", "last_finalizer_ignores_version")}
    find_last(test, requestObject=change)["args"]["objectRef"]["subresource"] = "status"
    result = check(test.lines, source="a cluster")
    assert not result.violations
    assert "only the status" in result.not_judged["cas_no_lost_update"]


def test_a_deletion_without_a_response_explains_a_removal():
    test = with_object()
    test.send("delete", "a", {})
    find_last(test, verb="delete")["args"].update(responseStatus={"code": 504}, responseObject=None)
    assert check(test.play(0).lines).properties["removal_is_requested"] == "holds"


def test_an_ignored_finalizer_is_no_hazard_without_a_race():
    test = with_object()
    test.send("delete", "a", {})
    for line in test.lines:
        if value := line["args"].get("object") or line["args"].get("responseObject"):
            value["metadata"]["finalizers"] = FINALIZERS
    assert list_violated(test.lines) == {("finalizers_delay_removal", "")}


@pytest.mark.parametrize(
    ("patch", "is_lost"),
    [
        ({"metadata": {"labels": {"second": "x"}}}, True),
        ({"kind": "ConfigMap", "metadata": {"labels": {"second": "x"}}}, True),
        ([{"op": "add", "path": "/metadata/labels/second", "value": "x"}], True),
        ({"metadata": {"labels": {"second": "x", "$patch": "replace"}}}, False),
        ([{"op": "replace", "path": "/metadata/labels", "value": {"second": "x"}}], False),
        ([{"op": "move", "from": "/metadata/labels/first", "path": "/metadata/labels/second"}], False),
    ],
)
def test_a_patch_of_any_type_keeps_what_it_does_not_name(patch, is_lost):
    test = with_object()
    test.send("patch", "a", {"metadata": {"labels": {"first": None, "second": "x"}}})
    find_last(test, verb="patch")["args"]["requestObject"] = patch
    assert check(test.lines).properties["patch_keeps_other_fields"] == ("violated" if is_lost else "holds")


@pytest.mark.parametrize(("offset", "is_wrong"), [(-1, False), (0, True)])
def test_a_get_at_a_version_misses_only_an_object_that_was_created_later(offset, is_wrong):
    test = with_object()
    test.send("get", "a", query={"resourceVersion": int(test.revision) + offset})
    find_last(test, verb="get")["args"].update(responseStatus={"code": 404}, responseObject=None)
    test.send("patch", "a", {"data": {"key": "value"}})
    assert list_violated(test.lines) == ({("acknowledged_write_is_kept", "")} if is_wrong else set())


@pytest.mark.parametrize(("version", "is_stale"), [("", True), ("99", True), ("0", False), ("1", False)])
def test_a_streaming_list_is_as_recent_as_requested(version, is_stale):
    test = with_object()
    test.watch(STREAMING)
    test.send("create", "b", {"metadata": {"name": "b"}})
    find_last(test, kind="WATCH")["args"].update(resourceVersion=version, sendInitialEvents=True, t=test.lines[-1]["args"]["t"])
    assert list_violated(test.lines) == ({("watch_starts_fresh", "")} if is_stale else set())


@pytest.mark.parametrize(("selector", "is_exact"), [("metadata.name=a", False), ("metadata.name!=b", True)])
def test_a_limit_makes_a_list_exact_unless_it_names_its_object(selector, is_exact):
    test = with_object()
    test.send("list", "", query={"fieldSelector": selector})
    find_last(test, verb="list")["args"]["requestURI"] += "&limit=1&resourceVersion=1"
    assert list_violated(test.lines) == ({("list_consistent", "")} if is_exact else set())
