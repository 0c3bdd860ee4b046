"""Leaders that renew an old version of their Lease again and again are found."""

import json
from types import SimpleNamespace
from typing import Any

import pytest

from kubeproof.conformance.systems.kubernetes.simulation.broken import PropertyViolated
from kubeproof.conformance.systems.kubernetes.simulation.renewals import LEASES, Renewals
from kubeproof.impl.apiserver.messages import Request, Response
from kubeproof.impl.control_plane.messages import Call

SENT = json.dumps({"spec": {"holderIdentity": "me"}}).encode()


def renewals(holder: str, *answers: tuple[str, int]) -> None:
    """The answers to a candidate, by method and code."""
    lease = {"metadata": {"name": "scheduler"}, "spec": {"holderIdentity": holder}}
    history: Any = SimpleNamespace(objects=SimpleNamespace(get=lambda *_: lease))
    judge = Renewals(history, set())
    for method, code in answers:
        judge.take(Call("scheduler-1", 1, Request(method, f"{LEASES}scheduler", body=SENT), 1.0), Response(code, {}))


def test_a_leader_that_only_tries_again_is_found() -> None:
    with pytest.raises(PropertyViolated, match="scheduler-1 renews scheduler with an old version"):
        renewals("me", *[("PUT", 409)] * 3)


def test_others_may_be_rejected() -> None:
    renewals("other", *[("PUT", 409)] * 5)
    renewals("me", *[("PUT", 409), ("GET", 200)] * 5)


def test_a_leader_that_is_told_to_stop_releases_its_lease() -> None:
    Renewals(None, set()).take_release("scheduler-1", is_tried=True)
    with pytest.raises(PropertyViolated, match="scheduler-1 was told to stop, and leaves its Lease to expire"):
        Renewals(None, set()).take_release("scheduler-1", is_tried=False)
