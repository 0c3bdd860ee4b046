"""A real audit log with the flaw of findings/token-of-successor-deleted.md has a hazard, and no violation."""

import shutil
from contextlib import ExitStack

import pytest

import kubeproof
from kubeproof.conformance.systems.kubernetes.logs.rules.hazards import TOLERATED
from kubeproof.conformance.systems.kubernetes.rules.ownership import SUCCESSOR_LOSES_TOKEN
from kubeproof.impl.client.requests import SECRETS, SERVICE_ACCOUNTS, create, delete_by_name, get
from kubeproof.impl.controllers.tokens import NAME, TYPE
from tests.timing import wait_until
from tools.real_cluster import cluster as real

PROGRAMS = "etcd", "kube-apiserver", "kube-controller-manager", "kube-scheduler"
pytestmark = [
    pytest.mark.slow,
    pytest.mark.xdist_group("processes"),
    pytest.mark.skipif(not all(map(shutil.which, PROGRAMS)), reason="needs a real control plane"),
]


def create_account(send, name, tokens):
    assert send(create(SERVICE_ACCOUNTS.path("default"), {"metadata": {"name": name}})).code == 201
    for number in range(tokens):
        metadata = {"name": f"{name}-{number}", "annotations": {NAME: name}}
        assert send(create(SECRETS.path("default"), {"type": TYPE, "metadata": metadata})).code == 201


def test_the_lost_token_of_a_recreated_account_is_a_hazard(tmp_path):
    log = tmp_path / "audit.log"
    with ExitStack() as stack:
        cluster = real.RealCluster(stack, log, real.AUDIT_POLICY.replace("[secrets, ", "["))
        send = cluster.admin.handle
        create_account(send, "bot", 0)
        # Five accounts occupy the workers for removals, for longer than a cache may lag. Another delays the new token further.
        for name in "abcde":
            create_account(send, name, 40)
        create_account(send, "kept", 200)
        for name in [*"abcde", "bot"]:
            send(delete_by_name(SERVICE_ACCOUNTS.path("default", name)))
        create_account(send, "bot", 1)

        def is_lost():
            cluster.run_for(1)
            return send(get(SECRETS.path("default", "bot-0"))).code == 404

        wait_until(is_lost)
        cluster.run_for(10)  # The end of a log would be an excuse of its own.
    outcome = kubeproof.check(log)
    # Two workers may delete the same Secret, and the later request is a gap.
    assert outcome.verdict in ("holds", "unknown"), outcome
    assert TOLERATED[SUCCESSOR_LOSES_TOKEN].effect in str(outcome)
