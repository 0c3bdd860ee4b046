"""A change that takes something from a program or its clients does not hold, and one that gives more does."""

from __future__ import annotations

import json
from itertools import product
from random import Random

import pytest
import yaml

from kubeproof.conformance.run.limits import Limits
from kubeproof.conformance.systems.kubernetes.inputs.decoding import Decoder
from kubeproof.conformance.systems.kubernetes.inputs.documents import Printed
from kubeproof.conformance.systems.kubernetes.inputs.files import read_manifests
from kubeproof.conformance.systems.kubernetes.manifests.app_version import AppVersion
from kubeproof.conformance.systems.kubernetes.manifests.fields.withdrawals import find_withdrawals
from tests.conformance.systems.kubernetes.manifests import builders as b
from tests.conformance.systems.kubernetes.manifests.applications import SETTINGS, USES_SETTINGS, annotate, decide
from tests.conformance.systems.kubernetes.manifests.test_changing import database, plain, service, web
from tests.conformance.systems.kubernetes.manifests.test_fields import (
    ACCOUNT,
    CLAIMED,
    CONFIGURED,
    client,
    container,
    grant,
    mount,
    policy,
    probe,
    route,
    variables,
)


def decode(objects):
    decoder = Decoder()
    found = decoder.decode_all(
        read_manifests(
            [Printed("shop.json", json.dumps({"kind": "List", "apiVersion": "v1", "items": objects}).encode())], Limits()
        )
    )
    return AppVersion(found, decoder.unread, decoder.given)


def compare(old, new):
    return "; ".join(gap.text for gap in find_withdrawals(decode(old), decode(new)))


def confine(**context):
    return [web(securityContext=context)]


CASES = {
    "readOnlyRootFilesystem": (None, True, lambda x: confine(readOnlyRootFilesystem=x)),
    "runAsUser": (0, 1, lambda x: [web(pod={"securityContext": {"runAsUser": x}})]),
    "runAsNonRoot": (None, True, lambda x: confine(runAsNonRoot=x)),
    "privileged": (True, None, lambda x: confine(privileged=x)),
    "capability CHOWN": ([], ["CHOWN"], lambda x: confine(capabilities={"drop": x})),
    "Escalation": (None, False, lambda x: confine(allowPrivilegeEscalation=x, capabilities={"add": ["NET_ADMIN"]})),
    "seccompProfile": (None, {"type": "RuntimeDefault"}, lambda x: confine(seccompProfile=x)),
    "from 1Gi to 1G": ("1Gi", "1G", lambda x: [web(resources={"limits": {"memory": x}})]),
    "limit of cpu": ("1", "100m", lambda x: [web(resources={"limits": {"cpu": x}})]),
    "from none to 1Gi": (
        {},
        {"memory": "1Gi"},
        lambda x: [web(), plain("LimitRange", spec={"limits": [{"type": "Container", "default": x}]})],
    ),
    "only 30 s": (probe(failureThreshold=30), None, lambda x: [web(startupProbe=x, livenessProbe=probe())]),
    "readinessProbe": (5, 1, lambda x: [web(readinessProbe=probe(timeoutSeconds=x))]),
    "GracePeriod": (60, None, lambda x: [web(pod={"terminationGracePeriodSeconds": x})]),
    "the option --a": (["--a=1"], [], lambda x: [web(args=x)]),
    "the variable A": ("a", "", lambda x: [web(env=variables(A=x))]),
    "the file /data/b": ("ab", "a", lambda x: [mount(CONFIGURED), SETTINGS | {"data": dict.fromkeys(x, "")}]),
    "defaultMode": (0o755, None, lambda x: [mount({"configMap": {"name": "a", "defaultMode": x}})]),
    "other data": (CLAIMED, {"emptyDir": {}}, lambda x: [mount(x)]),
    "/data read-only": (False, True, lambda x: [mount(CLAIMED, readOnly=x)]),
    "the container b": ("ab", "a", lambda x: [web(pod={"containers": [*map(container, x)]})]),
    "hostPort 80": (80, None, lambda x: [web(ports=[{"containerPort": 80, "hostPort": x}])]),
    "imagePullSecrets": ([{"name": "a"}], [], lambda x: [web(pod={"imagePullSecrets": x})]),
    "nodeSelector": ({}, {"pool": "a"}, lambda x: [web(pod={"nodeSelector": x})]),
    "nodeName": (None, "a", lambda x: [web(pod={"nodeName": x})]),
    "sources": (2, 1, lambda x: [mount({"projected": {"sources": [CONFIGURED] * x}})]),
    "tolerations": (None, "a", lambda x: [web(pod={"tolerations": [{"key": x, "operator": "Exists"}]})]),
    "request of cpu": ("1", "16", lambda x: [web(resources={"requests": {"cpu": x}})]),
    "to list pods": (["get", "list"], ["get"], lambda x: [web(pod=ACCOUNT), *grant(verbs=x)]),
    "to get pods": (ACCOUNT, {}, lambda x: [web(pod=x), *grant()]),
    "its role thing": (grant("ClusterRole"), [], lambda x: [web(pod=ACCOUNT), *x]),
    "token": (None, False, lambda x: [web(pod={"automountServiceAccountToken": x})]),
    "admits it": (
        {"a": "b"},
        {},
        lambda x: [web(labels=x), policy(ingress=[{"from": [{"podSelector": {"matchLabels": {"a": "b"}}}]}])],
    ),
    "port 81": ([80, 81], [80], lambda x: [service(ports=[{"port": port} for port in x])]),
    "spec.type": ("LoadBalancer", "ClusterIP", lambda x: [service(type=x)]),
    "SourceRanges": ([], ["10.0.0.0/8"], lambda x: [service(loadBalancerSourceRanges=x)]),
    "publishNotReady": (True, False, lambda x: [service(publishNotReadyAddresses=x)]),
    "removes Service web": ([service()], [], lambda x: [web(), *x]),
    "its settings address": ([web(), service()], [], lambda x: [client("web:80"), *x]),
    "replaces the address": ("web:80", "shop:80", lambda x: [service(), client(x)]),
    "removes HTTPRoute": ([route()], [], lambda x: [web(), *x]),
    "role-arn": ({"eks.amazonaws.com/role-arn": "a"}, {}, lambda x: [annotate(plain("ServiceAccount"), x)]),
    "spec.hosts[1]": ("ab", "a", lambda x: [plain("Future", "example.com/v1", spec={"hosts": [*x]})]),
}
"""By what the result says: a value that gives more, one that gives less, and the objects with that value."""
STORE = mount(CLAIMED, main={"envFrom": [{"secretRef": {"name": "thing"}}]})
REPLACEMENTS = {
    "PASSWORD (Secret thing)": lambda x: [STORE, plain("Secret", stringData={"PASSWORD": x})],
    "the variable PGDATA": lambda x: [mount(CLAIMED, main={"env": variables(PGDATA=x)})],
    "on the data of postgres:10": lambda x: [mount(CLAIMED, main={"image": f"1/postgres:{int(x, 16)}"})],
    "dnsPolicy": lambda x: [web(pod={"dnsPolicy": {"a": "Default"}.get(x)})],
    "command": lambda x: [web(command=[x])],
    "other data": lambda x: [mount(CLAIMED, subPath=x)],
    "path.value": lambda x: [route(path=x)],
    "removes StatefulSet": lambda x: [database() | {"metadata": {"name": f"database-{x}"}}],
}
HARMLESS = {
    "a password without data": ([web(env=variables(PASSWORD="a"))], [web(env=variables(PASSWORD="b"))]),
    "a moved password": (
        [mount(CLAIMED, main={"env": variables(PASSWORD="a")})],
        [STORE, plain("Secret", data={"PASSWORD": "YQ=="})],
    ),
    "a new image with other options": ([web(args=["--a"])], [web("2", args=["--b"])]),
    "another value": ([web(env=variables(A="a"))], [web(env=variables(A="b"))]),
    "a moved variable": ([web(env=variables(mode="a"))], [web(**USES_SETTINGS), SETTINGS]),
    "a moved user": (confine(runAsUser=1), [web(pod={"securityContext": {"runAsUser": 1}})]),
    "a renamed container": ([web()], [web(name="other")]),
    "a renamed volume": ([mount(CLAIMED)], [mount(CLAIMED | {"name": "a"}, name="a")]),
    "a renamed route": ([web(), route()], [web(), route() | {"metadata": {"name": "a"}}]),
    "a removed component": ([database(), web(), service(), route()], [database()]),
    "known nodes": ([web(), *b.nodes(1)], [web(pod={"nodeSelector": {"pool": "a"}})]),
}


@pytest.mark.parametrize("text", CASES)
def test_only_the_direction_that_gives_less_counts(text):
    more, less, build = CASES[text]
    assert text in compare(build(more), build(less))
    assert not compare(build(less), build(more))


@pytest.mark.parametrize("text", REPLACEMENTS)
def test_a_value_without_an_order_must_stay(text):
    assert text in compare(*map(REPLACEMENTS[text], "ab"))


@pytest.mark.parametrize("name", HARMLESS)
def test_ordinary_changes_take_nothing_away(name):
    assert not compare(*HARMLESS[name])


def test_policies_are_compared_by_the_connections_that_they_allow():
    random = Random(0)

    def generate():
        rules = [(random.sample("ab", random.randrange(3)), random.sample([1, 2], random.randrange(3))) for _ in "ab"]
        allowed = {pair for peers, ports in rules for pair in product(peers or "abc", ports or [1, 2, 3])}
        ingress = [
            {"from": [{"podSelector": b.selector(peer)} for peer in peers], "ports": [{"port": port} for port in ports]}
            for peers, ports in rules
        ]
        return decode([web(), policy(ingress=ingress)]), allowed

    for (old, before), (new, after) in product([generate() for _ in range(15)], repeat=2):
        assert any(find_withdrawals(old, new)) == bool(before - after)


@pytest.mark.long
def test_a_withdrawal_is_unknown_at_its_line_until_it_is_accepted():
    [new] = confine(readOnlyRootFilesystem=True)
    line = yaml.safe_dump(new, sort_keys=False).partition("readOnly")[0].count("\n") + 1
    result = decide([new], [web()], only_new=True)
    assert result.verdict == "unknown"
    assert result.message.startswith(f"shop.yaml:{line}: Deployment web: the change sets")
    assert '"withdrawn: REASON"' in result.message
    assert decide([annotate(new, {"kubeproof.io/accept": "withdrawn: it writes nothing"})], [web()]).verdict == "holds"


@pytest.mark.parametrize(
    ("setting", "action"),
    [
        ({"PORT": "81"}, "replaces the port 80"),
        ({"TLS_ENABLED": "true"}, "turns on TLS"),
        ({"AUTH_ENABLED": "true"}, "turns on authentication"),
        ({"CONTEXT_PATH": "/shop"}, "sets a prefix"),
        ({"BIND": "localhost"}, "loopback"),
        ({"TLS_ENABLED": "false"}, ""),
        ({"DATABASE_SSL": "true"}, ""),
    ],
)
def test_a_probe_must_follow_how_its_program_serves(setting, action):
    old, new = [
        [web(env=variables(**{"PORT": "80"} | added), readinessProbe={"httpGet": {"port": 80}})] for added in ({}, setting)
    ]
    assert action in compare(old, new)
    assert bool(compare(old, new)) == bool(action)
