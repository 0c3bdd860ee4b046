"""Each active namespace has the service account `default`."""

import pytest

from kubeproof.impl.client.view import Key
from kubeproof.impl.controllers.service_account import SERVICE_ACCOUNT
from tests.impl.syncs import (
    TERMINATING_NAMESPACE,
    edit,
    list_keys,
    make,
    sync,
)

NAMESPACE = make("Namespace", "default", status={"phase": "Active"})
ACCOUNT = make("ServiceAccount", "default")
OWN_KEY = Key("", "default")


@pytest.mark.parametrize("cached", [[NAMESPACE, ACCOUNT], [edit(NAMESPACE, status={"phase": "Terminating"})]])
def test_no_account_is_needed(cached):
    assert sync(SERVICE_ACCOUNT, *cached, key=OWN_KEY).requests == []


@pytest.mark.parametrize(
    ("code", "has_failed"), [(201, False), (404, False), (409, False), (TERMINATING_NAMESPACE, False), (400, True)]
)
def test_a_creation_is_retried_unless_it_has_become_needless(code, has_failed):
    done = sync(SERVICE_ACCOUNT, NAMESPACE, key=OWN_KEY, fails={"POST": code})
    assert (done.select("POST serviceaccounts"), done.has_failed) == ([{"metadata": {"name": "default"}}], has_failed)


@pytest.mark.parametrize(
    ("old", "new", "keys"), [(ACCOUNT, None, [OWN_KEY]), (None, ACCOUNT, []), (make("ServiceAccount"), None, [])]
)
def test_only_the_deletion_of_that_account_starts_a_sync(old, new, keys):
    assert list_keys(SERVICE_ACCOUNT, old, new) == keys
