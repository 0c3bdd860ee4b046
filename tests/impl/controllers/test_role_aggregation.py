"""An aggregated ClusterRole has the rules of the roles that it selects."""

import pytest

from kubeproof.impl.client.view import Key
from kubeproof.impl.controllers.role_aggregation import CLUSTER_ROLES, ROLE_AGGREGATION
from tests.impl.controllers.bench import Bench
from tests.impl.syncs import SELECTOR, TEMPLATE, edit, make, sync


def test_the_last_aggregated_rule_is_removed_by_omission():
    bench = Bench(ROLE_AGGREGATION)
    labels = {"part-of": "all"}
    rule = {"apiGroups": [""], "resources": ["pods"], "verbs": ["get"]}
    bench.send("POST", CLUSTER_ROLES.everywhere, {"metadata": {"name": "part", "labels": labels}, "rules": [rule]})
    aggregation = {"clusterRoleSelectors": [{"matchLabels": labels}]}
    bench.send("POST", CLUSTER_ROLES.everywhere, {"metadata": {"name": "all"}, "aggregationRule": aggregation})
    bench.settle()
    bench.send("DELETE", CLUSTER_ROLES.path("", "part"))
    bench.settle()
    assert [body.get("rules") for body in bench.bodies("PATCH", "/all")] == [[rule], None]
    assert not bench.send("GET", CLUSTER_ROLES.path("", "all")).get("rules")


def test_two_roles_that_select_each_other_come_to_rest():
    bench = Bench(ROLE_AGGREGATION)
    for verb in ("get", "list"):
        rule = {"apiGroups": [""], "resources": ["pods"], "verbs": [verb]}
        role = {"metadata": {"name": verb, "labels": {"app": "web"}}, "rules": [rule]}
        bench.send("POST", CLUSTER_ROLES.everywhere, role | {"aggregationRule": {"clusterRoleSelectors": [SELECTOR]}})
    bench.settle()
    first, second = (bench.send("GET", CLUSTER_ROLES.path("", name))["rules"] for name in ("get", "list"))
    assert first == second


def test_each_role_keeps_its_turn_while_others_are_written():
    synced = []

    def reconcile(view, memory, key, now):
        synced.append(key)
        return ROLE_AGGREGATION.reconcile(view, memory, key, now)

    bench = Bench(ROLE_AGGREGATION._replace(reconcile=reconcile))
    for name in "abcdefgh":
        bench.send(
            "POST",
            CLUSTER_ROLES.everywhere,
            {"metadata": {"name": name}, "aggregationRule": {"clusterRoleSelectors": [SELECTOR]}},
        )
    bench.settle()
    synced.clear()
    rule = {"apiGroups": [""], "resources": ["pods"], "verbs": ["get"]}
    bench.send("POST", CLUSTER_ROLES.everywhere, {"metadata": {"name": "part", "labels": {"app": "web"}}, "rules": [rule]})
    bench.settle()
    assert max(map(synced.count, synced)) == 2


def make_role(name, *verbs, **fields):
    return edit(make("ClusterRole", name, metadata=TEMPLATE["metadata"], rules=[{"verbs": [verb]} for verb in verbs]), **fields)


@pytest.mark.parametrize(
    ("parts", "verbs"),
    [
        ([make_role("a", "own")], []),
        ([make_role("a", "get", "list"), make_role("b", "list", "watch")], ["get", "list", "watch"]),
        ([make_role("a", "get"), make_role("b", "list", metadata={"labels": None})], ["get"]),
        ([make_role("all", "own"), make_role("a", "get")], []),
    ],
)
def test_each_selected_rule_is_applied_once(parts, verbs):
    role = make_role("all", "own", aggregationRule={"clusterRoleSelectors": [SELECTOR]})
    done = sync(ROLE_AGGREGATION, role, *parts, key=Key("", "all"))
    assert [rule["verbs"][0] for body in done.bodies for rule in body["rules"]] == verbs
