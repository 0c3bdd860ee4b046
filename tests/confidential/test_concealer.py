"""Hiding keeps what a reader needs, and covers the forms that no command of test_outputs.py prints."""

import json

import pytest

from kubeproof.conformance.manifests.explanations import patches
from kubeproof.conformance.operators.harness.inputs import Operator, OperatorTest
from kubeproof.conformance.operators.harness.record import Ending, Entry, Record
from kubeproof.conformance.operators.harness.timeline.concealing import note_confidential
from kubeproof.conformance.operators.oracles import check_ending
from kubeproof.conformance.run.run import Event, Header
from kubeproof.conformance.systems.etcd.histories.operations import Value
from kubeproof.conformance.systems.kubernetes.concealing import conceal_events
from kubeproof.conformance.systems.kubernetes.logs.facts.content import find_field_differences
from kubeproof.conformance.systems.kubernetes.logs.readers.components.errors import quote_error
from kubeproof.conformance.systems.kubernetes.objects.confidential import conceal
from kubeproof.conformance.systems.kubernetes.objects.sentences import describe_object_change
from tests.confidential.markers import FIELDS, PREFIX, Markers, encode, find_markers, put


@pytest.mark.parametrize("seed", range(FIELDS))
def test_a_difference_in_each_field_stays_visible(seed):
    [difference] = find_field_differences((), *Markers(seed).draw_versions())
    _, one, other = difference.texts
    assert one != other
    assert not find_markers(one + other)


def test_a_token_in_place_of_a_user_is_hidden():
    assert conceal("clone https://planted@git.example/shop") == "clone https://<hidden 1>@git.example/shop"
    assert conceal("clone ssh://git@git.example/shop") == "clone ssh://git@git.example/shop"


def test_the_token_of_k3s_is_hidden():
    assert conceal(f"cannot join with K10{'0' * 64}::server:planted") == f"cannot join with K10{'0' * 64}::<hidden 1>"


@pytest.mark.parametrize(
    "value",
    ["planted", "planted\nplanted", 'plan"ted', "planted data: [", "planted" * 600],
    ids=["word", "lines", "quote", "field", "long"],
)
@pytest.mark.parametrize(
    "error",
    [
        'invalid argument {} for "--agent-token" flag',
        'invalid argument {} for "-t, --token" flag',
        r"invalid argument {} for \"--token\" flag",
        "invalid value {} for flag -auth-token",
    ],
)
def test_a_rejected_credential_is_hidden_and_its_flag_is_named(value, error):
    hidden = error.format("<hidden 1>")
    assert conceal(f"{error.format(json.dumps(value))}: cannot parse {value}") == hidden
    assert conceal(hidden) == hidden


@pytest.mark.parametrize("text", ['"planted', '"a" for "--planted-token" flag" for "--token" flag'], ids=["cut", "like a flag"])
def test_a_rejected_value_is_hidden_if_its_flag_is_uncertain(text):
    assert conceal(f"invalid argument {text}") == "invalid argument <hidden 1>"


@pytest.mark.parametrize("value", ["planted x=1", 'plan"ted x=1', "a error=planted"])
def test_no_field_is_taken_from_a_rejected_credential(value):
    line = f'Error: invalid argument {json.dumps(value)} for "--token" flag: cannot parse {value}'
    assert quote_error(line, len("Error")) == 'invalid argument <hidden 1> for "--token" flag'


def test_the_rejected_value_of_another_flag_is_not_cut_at_a_field():
    error = 'invalid argument "A=true, B=true" for "--feature-gates" flag: unrecognized feature gate'
    assert quote_error(f"Error: {error} attempt=1", len("Error")) == error


@pytest.mark.parametrize(
    "error", ['invalid argument "missing" for "--token-auth-file" flag', 'invalid value "missing" for flag -token-file: no file']
)
def test_the_rejected_value_of_another_flag_stays(error):
    assert conceal(error) == error


def test_a_sentence_has_no_value():
    markers = Markers(1)
    for old, new in zip(markers.draw_objects(), markers.draw_objects(), strict=True):
        detail = describe_object_change(old, new).detail
        assert "<hidden" in detail
        assert not find_markers(detail)


@pytest.mark.parametrize(
    "value",
    [
        "failed to fetch token: context deadline exceeded",
        'Get "https://10.0.0.1:6443/api?timeout=5s": Bearer authentication is required',
        {"metadata": {"labels": {"data": "orders", "token": "orders"}, "annotations": {"helm.sh/hook": "pre-install"}}},
        {"env": [{"name": "PASSWORD", "valueFrom": {"secretKeyRef": {"name": "orders", "key": "password"}}}]},
        {"automountServiceAccountToken": False, "topologyKey": "zone", "secretName": "orders"},
        {"args": ["<hidden 7>"]},
    ],
)
def test_other_values_are_kept(value):
    assert conceal(value) == value


@pytest.mark.parametrize(
    ("system", "args"),
    [
        ("etcd", {"put": [{"value": f"k8s\0{PREFIX}"}]}),
        ("apiserver", {"body": {"base64": encode(PREFIX)}}),
        ("apiserver", {"body": f"stringData: {{a: {PREFIX}}}"}),
        ("apiserver", {"body": {"kind": "SecretList", "items": [{"data": {"a": encode(PREFIX)}}]}}),
        ("apiserver", {"path": f"/api/v1/namespaces/a/pods/b/exec?command=login&command={PREFIX}"}),
        ("kubernetes", {"kind": "Event", "requestObject": [{"op": "add", "path": "/data/a", "value": encode(PREFIX)}]}),
    ],
)
def test_an_event_is_concealed_only_in_the_systems_of_kubernetes(system, args):
    events = [Event(action="request", actor="client", args=args)]
    assert not find_markers(str(conceal_events(Header(system=system), events)))
    assert conceal_events(Header(system="custom"), events) == events


@pytest.mark.parametrize(
    ("sample", "options", "is_kept"),
    [
        ({"kind": "Secret", "data": {"login": encode(f"{PREFIX}1")}}, {}, False),
        ({"kind": "Secret", "x-values": {"login": [encode(f"{PREFIX}1")]}}, {}, False),
        ({"kind": "Secret", "data": {"login": encode("<hidden 1>")}}, {"hides_values": True}, True),
        ({"kind": "Job", "spec": {"ttlSecondsAfterFinished": 10}}, {}, True),
    ],
)
def test_an_older_run_of_a_design_shows_no_step_that_may_quote_a_sample(sample, options, is_kept):
    events = [Event(action="user", actor="user", args={"sentence": f"a user sets login={PREFIX}2"})]
    shown = conceal_events(Header(system="logins.py:logins", options={"samples": [sample], **options}), events)
    assert bool(find_markers(str(shown))) is is_kept


def test_a_history_of_etcd_quotes_no_object():
    assert not find_markers(str(Value(json.dumps(Markers(1).draw_widget()))))


def test_a_fix_of_a_container_and_the_replicas_repeats_no_value():
    old = Markers(1).draw_deployment()
    new = put(put(old, ("spec", "replicas"), 3), (*patches.POD, "containers", 0, "image"), "web:2")
    assert patches.derive_container_patch(old, new)["spec"]["template"]["spec"] == {
        "containers": [{"name": "web", "image": "web:2"}]
    }
    assert patches.derive_patch(old, patches.restore_containers(old, new)) == {"spec": {"replicas": 3}}


def test_a_password_may_start_like_a_placeholder():
    assert conceal(f"password=<{PREFIX} token=<hidden 7>") == "password=<hidden 1> token=<hidden 7>"


def test_the_oracles_read_the_true_output_of_an_operator():
    line = Entry(1, 0, "log", "connection refused", 0)
    record = Record(OperatorTest(), Ending("exit", 1, line.text), timeline=(line,))
    noted = note_confidential(record, Operator(("manager",), (), (), environment={"LOGIN": "refused"}))
    assert noted._replace(confidential=frozenset()) == record
    [plain], [hidden] = check_ending(record), check_ending(noted)
    assert hidden == plain._replace(message="connection <hidden 1>")
