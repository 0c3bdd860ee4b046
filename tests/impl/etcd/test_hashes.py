"""HashKV gives the responses of real servers: 3.4.23, 3.5.37 and 3.6.18 have sent these hashes."""

import pytest

from kubeproof.impl.etcd.hashes import REMEMBERED_MAX
from kubeproof.impl.etcd.requests import HashKVRequest, HashKVResponse
from kubeproof.impl.etcd.server import EtcdServer, ServerOptions
from kubeproof.impl.store import Options, Version
from kubeproof.impl.store.errors import ErrCompacted
from kubeproof.impl.store.requests import CompactionRequest, DeleteRangeRequest, PutRequest, ResponseHeader
from tests.impl.etcd.cluster import Cluster, options

HEADER = ResponseHeader(5)
WRITES = PutRequest(b"a", b"1"), PutRequest(b"b", b"2"), DeleteRangeRequest(b"a"), PutRequest(b"b", b"3")


def write(version=Version.V3_6, compactions=()):
    cluster = Cluster(1, options(ServerOptions(Options(version))))
    for request in (*WRITES, *(CompactionRequest(revision, physical=True) for revision in compactions)):
        cluster.ask(1, request)
    return cluster


@pytest.mark.parametrize(
    ("version", "compactions", "revision", "expected"),
    [
        (Version.V3_6, (), 0, (779336658, -1, 5)),
        (Version.V3_6, (), -1, (1084519789, -1, -1)),
        (Version.V3_6, (3, 4), 0, (533074032, 4, 5)),
        (Version.V3_6, (3, 4), 2, None),
        (Version.V3_6, (3, 4), 3, (1827592406, -1, 3)),
        (Version.V3_6, (3, 4), 4, (776148148, 3, 4)),
        (Version.V3_5, (3, 4), 4, (776148148, 3, 0)),
        (Version.V3_4, (3, 4), 0, (533074032, 4, 0)),
        (Version.V3_4, (3, 4), 3, None),
        (Version.V3_4, (3, 4), 4, None),
    ],
)
def test_the_response_is_that_of_the_release(version, compactions, revision, expected):
    response = write(version, compactions).ask(1, HashKVRequest(revision))
    assert isinstance(response, ErrCompacted) if expected is None else response == HashKVResponse(HEADER, *expected)


def test_only_the_latest_compactions_are_remembered():
    cluster = write(compactions=(4, 5))
    for revision in range(6, 5 + REMEMBERED_MAX):
        cluster.ask(1, WRITES[0])
        cluster.ask(1, CompactionRequest(revision, physical=True))
    assert isinstance(cluster.ask(1, HashKVRequest(4)), ErrCompacted)
    assert cluster.ask(1, HashKVRequest(5)).compact_revision == 4


def test_remembered_hashes_are_part_of_the_state_but_not_of_the_disk():
    cluster = write(compactions=(3, 4))
    server = cluster.members[1].server
    restored = EtcdServer.restore(1, server.options, server.export(0), server.consensus, 0)
    assert restored.applier.hashes.respond(3).hash == 1827592406
    cluster.crash(1)
    cluster.start(1)
    assert isinstance(cluster.ask(1, HashKVRequest(3)), ErrCompacted)
