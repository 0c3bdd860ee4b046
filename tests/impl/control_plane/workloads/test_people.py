"""The people of each workload do what its sentence says, repeat what has failed, and clean up when it is calm."""

import pytest

from kubeproof.impl.client.requests import DEPLOYMENTS, NODES, PODS, RESOURCE_QUOTAS
from kubeproof.impl.control_plane.workloads import (
    agents,
    backlog,
    databases,
    inventory,
    losses,
    maintenance,
    ownership,
    priorities,
    quotas,
    scripts,
)
from tests.impl.control_plane.desk import Desk

NODE = NODES.path("", "node-3")
REPLACED = "GET nodes/node-3, DELETE nodes/node-3, POST nodes"


def list_taints(desk):
    return [taint["key"] for taint in desk.get(NODE)["spec"].get("taints", ())]


def calm(desk):
    """Let it be calm, while the people have something to finish."""
    desk.people.is_calm = True
    assert desk.people.update(desk.people.next_time())


def test_more_agents_are_wanted_than_fit_until_it_is_calm():
    desk = Desk(agents.Operators)
    assert desk.repeat() == desk.repeat() == "POST deployments"
    specs = [desk.read_spec(DEPLOYMENTS, name) for name in ("agent-1", "agent-2")]
    assert [spec["replicas"] for spec in specs] == [2, 3]
    assert [spec["template"]["spec"]["schedulerName"] for spec in specs] == ["default-scheduler", "second-scheduler"]
    assert specs[0]["selector"]["matchLabels"] == {"app": "agent", "part": "agent-1"}
    assert desk.act() == desk.act(fails="GET") == "GET pods"
    desk.add_pod("a", "agent")
    assert desk.act() == desk.act(is_lucky=True, fails="DELETE") == "GET pods, DELETE pods/a"
    assert desk.act(is_lucky=True) == "GET pods, DELETE pods/a, DELETE pods/a"
    for name, replicas in (("agent-2", 2), ("agent-1", 1)):
        calm(desk)
        desk.repeat()
        assert desk.read_spec(DEPLOYMENTS, name)["replicas"] == replicas
    assert not desk.people.is_busy


def test_a_backlog_fills_the_nodes_until_it_is_calm():
    desk = Desk(backlog.Planners)
    desk.repeat()
    assert (desk.read_spec(DEPLOYMENTS, "batch")["replicas"], desk.act()) == (6, "")
    calm(desk)
    desk.repeat()
    assert (desk.read_spec(DEPLOYMENTS, "batch")["replicas"], desk.people.is_busy) == (1, False)


def test_databases_are_scaled_and_lose_pods():
    desk = Desk(databases.Administrators)
    assert [desk.repeat() for _ in range(3)] == ["POST statefulsets"] * 3
    assert desk.act(1, is_lucky=True) == "PATCH statefulsets/database-2"
    desk.add_pod("a", "database-2")
    assert desk.act(0) == desk.act(1, fails="GET") == "GET pods"
    assert desk.act(1) == "GET pods, DELETE pods/a"


def test_a_node_is_recreated_with_and_without_a_taint():
    desk = Desk(inventory.Operators)
    assert (desk.act(), desk.people.is_busy) == ("GET nodes/node-3", False)
    desk.add_node("node-3")
    assert desk.act() == "GET nodes/node-3, PATCH nodes/node-3"
    desk.choices.between = min
    assert desk.act(fails="DELETE") == "GET nodes/node-3, DELETE nodes/node-3"
    assert desk.act() == REPLACED
    assert desk.act(is_lucky=True) == "GET nodes/node-3, DELETE nodes/node-3"
    assert desk.act(fails="GET") == "GET nodes/node-3"
    assert desk.act() == "GET nodes/node-3, POST nodes"
    assert "closed" in list_taints(desk)
    assert desk.act() == REPLACED
    assert "closed" not in list_taints(desk)
    assert (desk.act(is_lucky=True), desk.act()) == ("GET nodes/node-3", "GET nodes/node-1")


def test_a_reserved_node_stays_tainted_for_longer_unless_it_is_calm():
    desk = Desk(inventory.Patient)
    desk.add_node("node-3")
    desk.act()
    assert [desk.act() for _ in range(8)] == [REPLACED, "", "", "", "", "", REPLACED, REPLACED]
    for is_lucky in (True, False, False):
        calm(desk)
        desk.act(is_lucky=is_lucky)
    assert "closed" not in list_taints(desk)
    assert not desk.people.is_busy


def test_a_maintenance_changes_only_its_own_taint():
    desk = Desk(maintenance.Operators)
    desk.add_node("node-3")
    others = list_taints(desk)
    assert desk.repeat() == "POST deployments"
    desk.act()
    desk.act(fails="GET")
    assert (list_taints(desk), desk.people.is_busy) == ([*others, "maintenance"], True)
    desk.choices.between = min
    desk.repeat()
    assert (list_taints(desk), desk.people.is_busy) == (others, False)


def test_only_a_pod_that_keeps_terminating_on_an_unready_node_is_deleted_by_force():
    desk = Desk(losses.Operators)
    desk.add_node("node-3", status={"conditions": [{"type": "Ready", "status": "True"}]})
    desk.add_pod("runs", "web")
    for name, node in (("stuck", "node-1"), ("terminates", "node-3")):
        desk.add_pod(name, "web", node)
        desk.send("DELETE", PODS.path("default", name))
    assert desk.repeat() == "POST daemonsets"
    for fails in ("GET nodes", "GET pods", None, None, None, None):
        assert desk.act(fails=fails) == "GET nodes, GET pods"
    assert desk.act() == "GET nodes, GET pods, DELETE pods/stuck"


def test_the_oldest_of_three_accounts_is_replaced():
    desk = Desk(ownership.Accountants)
    assert desk.act(fails="POST") == "POST serviceaccounts"
    assert {desk.act() for _ in range(3)} == {"POST serviceaccounts, POST secrets, POST configmaps"}
    assert desk.repeat() == "DELETE serviceaccounts/robot-2"
    assert desk.act().startswith("POST")


@pytest.mark.parametrize(("taken", "is_calm"), [(1, True), (5, False)])
def test_examined_pods_leave_their_deployment_and_are_deleted_later(taken, is_calm):
    desk = Desk(ownership.Examiners)
    assert (desk.repeat(), desk.act()) == ("POST deployments", "PATCH deployments/shop")
    assert desk.act(is_lucky=True) == desk.act(is_lucky=True, fails="GET") == "GET pods"
    for name in "abcde"[:taken]:
        desk.add_pod(name, "shop")
        assert desk.act(is_lucky=True) == f"GET pods, PATCH pods/{name}"
    desk.people.is_calm = is_calm
    assert desk.repeat() == "PATCH pods/a, DELETE pods/a"
    assert desk.people.is_busy != is_calm


def test_urgent_pods_come_and_go():
    desk = Desk(priorities.Inspectors)
    assert desk.repeat() == "POST priorityclasses"
    for name in ("inspection-0", "inspection-1"):
        desk.repeat()
        assert (desk.read_spec(PODS, name)["priority"], desk.people.is_busy) == (1000, True)
        assert (desk.repeat(), desk.people.is_busy) == (f"DELETE pods/{name}", False)


def test_a_team_waits_until_its_quota_is_enforced():
    desk = Desk(quotas.Team)
    look = desk.act()
    assert desk.act(fails="GET") == look
    desk.patch(RESOURCE_QUOTAS.path("team", "objects/status"), {"status": {"used": {"count/secrets": "0"}}})
    assert [desk.act() for _ in range(6)] == [look] * 5 + ["DELETE namespaces/team/secrets/password-7"]
    assert desk.act(is_lucky=True) == "POST namespaces/team/secrets"


def test_a_counter_complains_of_a_lost_update():
    desk = Desk(scripts.Counter)
    path = "poddisruptionbudgets/budget"
    assert desk.act() == f"GET {path}, POST poddisruptionbudgets"
    assert (desk.act(), desk.people.checked) == (f"GET {path}", set())
    assert desk.act() == f"PUT {path}, GET {path}, PUT {path}"
    desk.act()
    assert (desk.people.checked, desk.people.complaint) == ({"updates_kept"}, None)
    assert desk.act(fails="PUT", code=200) == f"PUT {path}"
    desk.act()
    assert desk.people.complaint == ("updates_kept", "count-ffffffff was 3, and then 2")


def test_only_a_bound_pod_is_bound_again():
    desk = Desk(scripts.Placer)
    desk.add_pod("a", "web", node="")
    assert desk.act() == desk.act(fails="GET") == "GET pods"
    desk.add_pod("b", "web")
    assert desk.act() == "GET pods, POST pods/b/binding"


def test_a_service_comes_and_goes():
    desk = Desk(scripts.Publisher)
    assert [desk.repeat(), desk.act(), desk.act()] == ["POST services", "DELETE services/site-ffffffff", "POST services"]
