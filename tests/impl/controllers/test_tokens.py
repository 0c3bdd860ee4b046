"""The Secrets of service accounts are filled, and deleted with their account."""

from base64 import b64decode

import pytest

from kubeproof.impl.controllers import DEFAULT
from kubeproof.impl.controllers.bugs import NO_BUGS
from kubeproof.impl.controllers.tokens import NAME, Token, tokens
from tests.impl.apiserver.client import MAPS, in_default
from tests.impl.controllers.world import World
from tests.impl.syncs import (
    KEY,
    edit,
    list_keys,
    make,
    sync,
)

ACCOUNTS, SECRETS = in_default("serviceaccounts"), in_default("secrets")
TOKEN = {"type": "kubernetes.io/service-account-token"}


def test_tokens() -> None:
    world = World(tokens(DEFAULT, NO_BUGS))
    account = world.create("bot", ACCOUNTS, secrets=[{"name": "t"}])
    world.create("t", SECRETS, metadata={"annotations": {"kubernetes.io/service-account.name": "bot"}}, **TOKEN)
    world.settle()
    secret = world.get(f"{SECRETS}/t")
    assert secret["metadata"]["annotations"]["kubernetes.io/service-account.uid"] == account["metadata"]["uid"]
    assert {*secret["data"]} == {"ca.crt", "namespace", "token"}
    token = b64decode(secret["data"]["token"]).decode()
    assert world.send("GET", MAPS, headers={"authorization": f"Bearer {token}"})[0] == 200

    world.patch(f"{SECRETS}/t", {"data": {"namespace": None}})
    world.settle()
    assert world.get(f"{SECRETS}/t")["data"] == secret["data"]
    world.do("DELETE", f"{SECRETS}/t")
    assert not world.get(f"{ACCOUNTS}/bot").get("secrets")
    for uid, path in (("", f"{ACCOUNTS}/bot"), ("other", "")):
        annotations = {"kubernetes.io/service-account.name": "bot", "kubernetes.io/service-account.uid": uid}
        world.create("t", SECRETS, metadata={"annotations": annotations}, **TOKEN)
        if path:
            world.do("DELETE", path)
        world.settle()
        assert not world.find(f"{SECRETS}/t")


CONTROLLER = tokens(DEFAULT._replace(root_ca="ca"), NO_BUGS)
ACCOUNT = make("ServiceAccount", "bot", secrets=[{"name": "web"}])
SECRET = make("Secret", metadata={"annotations": {NAME: "bot"}}, data={"token": "dA==", "namespace": "bg=="}, **TOKEN)


@pytest.mark.parametrize(
    ("cached", "stored", "writes"),
    [
        ([ACCOUNT, SECRET], None, ["PUT secrets/web"]),
        ([ACCOUNT, edit(SECRET, data={"ca.crt": "Y2E="})], None, []),
        ([ACCOUNT, SECRET], [edit(SECRET, metadata={"resourceVersion": "2"})], []),
        ([ACCOUNT, SECRET], [], []),
        ([ACCOUNT], None, ["PUT serviceaccounts/bot"]),
        ([ACCOUNT], [edit(ACCOUNT, metadata={"uid": "successor"})], []),
        ([ACCOUNT], [], []),
    ],
)
def test_nothing_is_written_from_a_stale_cache(cached, stored, writes):
    assert sync(CONTROLLER, *cached, key=Token(KEY, "bot"), stored=stored).writes == writes


@pytest.mark.parametrize(
    ("change", "keys"), [({}, [Token(KEY, "bot")]), ({"type": "Opaque"}, []), ({"metadata": {"annotations": None}}, [])]
)
def test_only_the_tokens_of_an_account_are_queued(change, keys):
    secret = edit(SECRET, **change)
    assert list_keys(CONTROLLER, None, secret) == list_keys(CONTROLLER, ACCOUNT, None, secret) == keys
