"""A change that takes memory, a permission, a connection or an address away gets a warning, and one that gives more does not."""

import json
from itertools import product
from random import Random

import pytest

from kubeproof.conformance.manifests.reading.app_version import AppVersion
from kubeproof.conformance.manifests.reading.changing import find_pruned
from kubeproof.conformance.manifests.review.fields.withdrawals import find_withdrawals
from kubeproof.conformance.run.limits import Limits
from kubeproof.conformance.systems.kubernetes.inputs.decoding.decoding import Decoder
from kubeproof.conformance.systems.kubernetes.inputs.parsing.documents import Printed
from kubeproof.conformance.systems.kubernetes.inputs.parsing.files import read_manifests
from tests.conformance.manifests import builders as b
from tests.conformance.manifests.reading.test_changing import plain, service, web
from tests.conformance.manifests.review.test_fields import (
    ACCOUNT,
    grant,
    policy,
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
    versions = decode(old), decode(new)
    return "; ".join(risk.text for risk in find_withdrawals(*versions, find_pruned(*versions)))


CASES = {
    "the preStop": ({"preStop": {"sleep": {"seconds": 5}}}, {}, lambda x: [web(lifecycle=x), service(80)]),
    "the readinessProbe": ({"tcpSocket": {"port": 80}}, None, lambda x: [web(readinessProbe=x), service(80)]),
    "from 3 to 1": (3, 1, lambda x: [b.workload("web", x)]),
    "from 1 to 0": (1, 0, lambda x: [b.workload("web", x)]),
    "from 2 to 1": (2, 1, lambda x: [b.workload("web", 3), b.autoscaler("web", x, 5)]),
    "from 1Gi to 1G": ("1Gi", "1G", lambda x: [web(resources={"limits": {"memory": x}})]),
    "to list pods": (["get", "list"], ["get"], lambda x: [web(pod=ACCOUNT), *grant(verbs=x)]),
    "to get pods": (ACCOUNT, {}, lambda x: [web(pod=x), *grant()]),
    "its role thing": (grant("ClusterRole"), [], lambda x: [web(pod=ACCOUNT), *x]),
    "token": (None, False, lambda x: [web(pod=ACCOUNT | {"automountServiceAccountToken": x}), *grant()]),
    "admits it": (
        {"a": "b"},
        {},
        lambda x: [web(labels=x), policy(ingress=[{"from": [{"podSelector": {"matchLabels": {"a": "b"}}}]}])],
    ),
    "port 81": ([80, 81], [80], lambda x: [service(ports=[{"port": port} for port in x])]),
    "its LoadBalancer": ("LoadBalancer", "ClusterIP", lambda x: [service(type=x)]),
    "the host b": ("ab", "a", lambda x: [plain("HTTPRoute", "gateway.networking.k8s.io/v1", spec={"hostnames": [*x]})]),
    "removes it": ([service()], [], lambda x: [web(), *x]),
}
"""By what the result says: a value that gives more, one that gives less, and the objects with that value."""


@pytest.mark.parametrize("text", CASES)
def test_only_the_direction_that_gives_less_counts(text):
    more, less, build = CASES[text]
    assert text in compare(build(more), build(less))
    assert not compare(build(less), build(more))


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
        assert any(find_withdrawals(old, new, ())) == bool(before - after)
