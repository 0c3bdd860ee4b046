"""Writes that a log cannot decide: what they cost, and how a pass names them. The oracle is the search that skips nothing."""

import lzma
from collections import Counter
from copy import deepcopy

import pytest
from msgspec.structs import replace

from kubeproof.conformance.check import check_merged
from kubeproof.conformance.run.limits import Limits
from kubeproof.conformance.systems.kubernetes.logs import explanations
from kubeproof.conformance.systems.kubernetes.write_validation import engine, explainer
from kubeproof.conformance.systems.kubernetes.write_validation.fields.evidence import Evidence
from kubeproof.conformance.systems.kubernetes.write_validation.subjects import SUBJECTS
from kubeproof.impl.client.requests import ENDPOINT_SLICES, PODS
from tests.conformance.systems.kubernetes.logs.test_explanations import record, select
from tests.conformance.systems.kubernetes.write_validation.test_dependence import check, record_running
from tests.recorded import find_recording, skip_without

COLLECTED = "trials/missed-bugs/collected-pod"


def record_without_nodes():
    return [event for event in record() if event["objectRef"]["resource"] != "nodes"]


def list_writes(result):
    return [replace(write, file="") for write in result.details.unexplained_writes]


def test_no_cache_is_searched_for_a_write_that_needs_an_unknown_object(monkeypatch):
    searching = [subject._replace(list_needed=lambda _call, _store: ()) for subject in SUBJECTS]
    accounts = []

    def explain_twice(calls, settings, **options):
        calls = [*calls]
        accounts.extend(engine.explain_writes(calls, settings, subjects, **options) for subjects in (SUBJECTS, searching))
        return accounts[0]

    monkeypatch.setattr(explanations, "explain_writes", explain_twice)
    check(record_without_nodes())
    short, full = accounts
    assert short.counts == full.counts
    assert short.syncs < full.syncs


def test_the_checks_of_a_write_collect_the_states_of_a_known_pod_once(monkeypatch):
    collect = Evidence._collect_states
    collected = Counter()

    def count(evidence, resource, key, fields):
        states = collect(evidence, resource, key, fields)
        collected[evidence, key] += resource == PODS
        return states

    monkeypatch.setattr(Evidence, "_collect_states", count)
    monkeypatch.setattr(explainer.Explainer, "_lacks_only_nodes", lambda *_: False)
    check(record_without_nodes())
    assert max(collected.values()) == 1


def test_only_the_listed_writes_are_compared_with_the_nearest_of_the_reference(monkeypatch):
    whole = check(record_without_nodes())

    def explain_for_few(calls, settings, **options):
        return engine.explain_writes(calls, settings._replace(most_reported=3), **options)

    monkeypatch.setattr(explanations, "explain_writes", explain_for_few)
    short = check(record_without_nodes())
    assert short.details.writes == whole.details.writes
    assert [write.doubt for write in list_writes(short)] == [write.doubt for write in list_writes(whole)]
    assert list_writes(short)[:3] == list_writes(whole)[:3]
    assert list_writes(whole)[-1].differences
    assert not list_writes(short)[-1].differences


def test_fields_are_checked_only_in_a_slice_that_no_nodes_would_explain(monkeypatch):
    events = record_without_nodes()
    wrong = select(events, "update", "endpointslices")[-1]
    for part in ("requestObject", "responseObject"):
        wrong[part]["endpoints"][0]["addresses"] = ["10.99.0.1"]
    check_fields = explainer.check_fields
    checked = []

    def count(evidence):
        checked.append(evidence.call.resource)
        return check_fields(evidence)

    monkeypatch.setattr(explainer, "check_fields", count)
    short = check(events)
    assert checked.count(ENDPOINT_SLICES) == 1
    monkeypatch.setattr(explainer.Explainer, "_lacks_only_nodes", lambda *_: False)
    assert list_writes(short) == list_writes(check(events))
    assert (short.verdict, list_writes(short)[0].line) == ("violated", events.index(wrong) + 1)


def test_a_pass_names_the_deletions_that_it_could_not_decide():
    events = record_running()
    deletion = select(events, "delete", "pods")[0]
    assert "deletion" not in check(events).message
    # The log starts with the deletion, and so lacks the pod that may have preempted this one.
    deletion |= {"user": {"username": "system:kube-scheduler"}, "userAgent": "kube-scheduler/v1.34.3"}
    result = check(events[events.index(deletion) :])
    target = deletion["objectRef"]
    assert result.verdict == "holds"
    assert f"of pods {target['namespace']}/{target['name']} by kube-scheduler (line 1)" in result.message
    assert result.details.unexplained_writes[0].request.startswith("DELETE")


def test_the_result_of_the_rules_is_left_unchanged(monkeypatch):
    add = explanations.add_explanations
    accounts = []

    def add_and_keep(result, *arguments):
        before = deepcopy(result.account)
        added = add(result, *arguments)
        accounts.extend([before, result.account, added.account])
        return added

    monkeypatch.setattr(explanations, "add_explanations", add_and_keep)
    check(record_running(is_scaled=True))
    before, after, added = accounts
    assert before == after != added


@skip_without(COLLECTED)
@pytest.mark.parametrize("snapshot", ["before.txt", "after.txt"])
def test_either_snapshot_exposes_a_collected_pod_whose_node_exists(tmp_path, snapshot):
    paths = [tmp_path / name for name in ("audit-1.log", "audit-2.log", snapshot)]
    for path in paths:
        path.write_bytes(lzma.decompress((find_recording(COLLECTED) / f"{path.name}.xz").read_bytes()))
    result = check_merged([*map(str, paths)], None, Limits())
    assert result.details.properties["writes_are_explained"] == "violated"
    assert result.details.unexplained_writes[0].line == 151
