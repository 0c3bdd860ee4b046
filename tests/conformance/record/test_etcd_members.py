"""Requests about members, alarms and leadership on a running server and on impl/etcd: both refuse for the same reasons."""

from typing import Any

import pytest

from kubeproof.conformance.record.etcd.client import Client, Failed
from kubeproof.conformance.record.etcd.server import read_etcd_version, run_etcd_cluster
from kubeproof.impl.etcd.bugs import NO_BUGS, Bugs
from kubeproof.impl.etcd.member import Member, MemberOptions
from kubeproof.impl.etcd.requests import (
    AlarmAction,
    AlarmRequest,
    AlarmType,
    MemberAddRequest,
    MemberListRequest,
    MemberPromoteRequest,
    MemberRemoveRequest,
    MemberUpdateRequest,
    MoveLeaderRequest,
    Request,
)
from kubeproof.impl.etcd.requests import Member as ClusterMember
from kubeproof.impl.etcd.server import ServerOptions
from kubeproof.impl.etcd.state import Disk
from kubeproof.impl.store import StoreError
from kubeproof.impl.store.requests import DeleteRangeRequest, PutRequest, RangeRequest
from tests.conformance.record.etcd import BINARY, IMPATIENT, needs_etcd

pytestmark = pytest.mark.xdist_group("processes")


OWN, NEW, NOBODY = "own", "new", 5
"""The first member, the one that is added, and one that never was."""
Who = str | int
A = "http://127.0.0.1:1"
B = "http://127.0.0.1:2"

Case = tuple[str, Any]
CASES: tuple[Case, ...] = (
    ("add", ([OWN], False)),
    ("add", ([], False)),
    ("remove", NOBODY),
    ("update", (NOBODY, [A])),
    ("promote", NOBODY),
    ("promote", OWN),
    ("add", ([A], True)),
    ("add", ([B], True)),
    ("promote", NEW),
    ("move", NEW),
    ("move", NOBODY),
    ("move", OWN),
    ("update", (NEW, [OWN])),
    ("update", (NEW, [B])),
    ("remove", NEW),
    ("remove", NEW),
    ("update", (NEW, [A])),
    ("alarm", (AlarmAction.DEACTIVATE, 0, AlarmType.NOSPACE)),
    ("alarm", (AlarmAction.ACTIVATE, 3, AlarmType.CORRUPT)),
    ("put", None),
    ("range", None),
    ("delete", None),
    ("alarm", (AlarmAction.GET, 0, AlarmType.NONE)),
    ("alarm", (AlarmAction.DEACTIVATE, 3, AlarmType.CORRUPT)),
    ("put", None),
    ("list", None),
)


class Names:
    """What this cluster calls the members and where they are found."""

    def __init__(self, own: int, url: str) -> None:
        self.ids: dict[Who, int] = {OWN: own, NOBODY: NOBODY}
        self.urls = {OWN: url}

    def at(self, urls: list[str]) -> list[str]:
        return [self.urls.get(url, url) for url in urls]


def request_of(names: Names, case: Case) -> Request:
    name, given = case
    requests: dict[str, Any] = {
        "add": lambda: MemberAddRequest(tuple(names.at(given[0])), given[1]),
        "remove": lambda: MemberRemoveRequest(names.ids[given]),
        "update": lambda: MemberUpdateRequest(names.ids[given[0]], tuple(names.at(given[1]))),
        "promote": lambda: MemberPromoteRequest(names.ids[given]),
        "move": lambda: MoveLeaderRequest(names.ids[given]),
        "alarm": lambda: AlarmRequest(*given),
        "put": lambda: PutRequest(b"a", b"1"),
        "range": lambda: RangeRequest(b"a"),
        "delete": lambda: DeleteRangeRequest(b"a"),
        "list": MemberListRequest,
    }
    request: Request = requests[name]()
    return request


def real(client: Client, names: Names, case: Case) -> object:
    """What the running server says: the refusal, or what is left when ids and places are taken out."""
    try:
        return shape(names, client.call(request_of(names, case)))
    except Failed as refused:
        return refused.code, str(refused)


def reference(member: Member, names: Names, case: Case) -> object:
    """What impl/etcd says, in the same words."""
    member.ask(request_of(names, case), 0)
    member.settle(0)
    [(_, answer)] = member.take_answers()
    return (answer.code, answer.text) if isinstance(answer, StoreError) else shape(names, answer)


def shape(names: Names, answer: Any) -> object:
    if hasattr(answer, "member"):
        names.ids[NEW] = answer.member.id
    there = getattr(answer, "members", ())
    alarms = [(each.member_id, AlarmType(each.alarm).name) for each in getattr(answer, "alarms", ())]
    return sorted((each.is_started, each.is_learner, len(each.peer_urls)) for each in there), alarms


def alone(bugs: Bugs = NO_BUGS) -> Member:
    member = Member(1, MemberOptions(ServerOptions(bugs=bugs)), Disk(), lambda ticks: ticks)
    member.bootstrap([ClusterMember(1, "m1", ("http://m1:2380",))])
    member.settle(0)
    member.node.campaign()
    member.settle(0)
    return member


@pytest.mark.long
@needs_etcd
def test_who_is_refused_is_so_for_the_same_reason() -> None:
    assert BINARY is not None
    never_mended = read_etcd_version(BINARY).startswith("3.4.")
    ours, own = alone(Bugs(updated_learner_forgotten=never_mended)), Names(1, "http://m1:2380")
    with run_etcd_cluster(BINARY, 1, IMPATIENT) as cluster, cluster.members[0].connect() as client:
        [first] = client.call(MemberListRequest()).members
        names = Names(first.id, first.peer_urls[0])
        for case in CASES:
            assert reference(ours, own, case) == real(client, names, case), case
            # etcd 3.4 answers a change of members before Raft knows that it is applied, and Raft drops another until then.
            # This request goes through the log, so it is answered only afterwards.
            real(client, names, ("alarm", (AlarmAction.GET, 0, AlarmType.NONE)))


def test_the_cases_are_refused_for_all_reasons_that_one_member_has() -> None:
    """Otherwise the comparison would say little."""
    ours, own = alone(), Names(1, "http://m1:2380")
    refusals = {
        answer for case in CASES if isinstance(answer := reference(ours, own, case), tuple) and isinstance(answer[0], int)
    }
    assert len(refusals) == 8
