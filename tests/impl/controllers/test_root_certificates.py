"""Each namespace has a ConfigMap with the certificates of the API server."""

import pytest

from kubeproof.impl.client.view import Key
from kubeproof.impl.controllers import DEFAULT
from kubeproof.impl.controllers.root_certificates import DESCRIPTION, root_certificates
from tests.impl.syncs import (
    edit,
    list_keys,
    make,
    sync,
)

CONTROLLER = root_certificates(DEFAULT._replace(root_ca="text"))
PUBLISHED = make("ConfigMap", "kube-root-ca.crt", metadata={"annotations": DESCRIPTION | {"a": "b"}}, data={"ca.crt": "text"})
OWN_KEY = Key("", "default")


@pytest.mark.parametrize(("code", "has_failed"), [(201, False), (409, True)])
def test_a_missing_one_is_created(code, has_failed):
    done = sync(CONTROLLER, make("Namespace", "default"), key=OWN_KEY, fails={"POST": code})
    assert ([body["data"] for body in done.select("POST configmaps")], done.has_failed) == ([PUBLISHED["data"]], has_failed)


@pytest.mark.parametrize("change", [{}, {"data": {"more": "x"}}, {"metadata": {"annotations": dict.fromkeys(DESCRIPTION)}}])
def test_a_changed_one_is_restored(change):
    assert sync(CONTROLLER, edit(PUBLISHED, **change), key=OWN_KEY).bodies == ([PUBLISHED] if change else [])


def test_other_config_maps_start_no_sync():
    assert [list_keys(CONTROLLER, deleted, None) for deleted in (PUBLISHED, make("ConfigMap"))] == [[OWN_KEY], []]
