"""Users create, change and delete applications, and repeat what has failed."""

import pytest

from kubeproof.impl.client.requests import DEPLOYMENTS, PODS, SERVICES
from kubeproof.impl.control_plane.users import Users, applications
from tests.impl.control_plane.desk import Desk

SCALE, ROLL_OUT, DELETE_POD, DELETE = range(4)


@pytest.mark.parametrize(("nodes", "spread"), [(1, [False]), (7, [False, True, False])])
def test_there_is_an_application_for_two_nodes(nodes, spread):
    assert [application.is_spread for application in applications(nodes)] == spread


def test_people_pause_after_an_action_and_stop_when_it_is_calm():
    desk = Desk(Users)
    assert desk.people.update(0)
    desk.act()
    assert (desk.people.next_time(), desk.people.update(5), desk.people.update(6)) == (6, False, True)
    desk.people.is_calm = True
    assert (desk.people.next_time(), desk.people.update(6)) == (None, False)


def test_the_life_of_an_application():
    desk = Desk(Users)
    assert desk.act(fails="POST", code=404) == "POST deployments"
    assert desk.act(fails="POST services") == desk.act() == "POST deployments, POST services"
    assert desk.act(0, SCALE, is_lucky=True) == "GET pods, PATCH deployments/app-1"
    desk.act(0, ROLL_OUT)
    assert desk.read_spec(DEPLOYMENTS, "app-1")["template"]["spec"]["containers"][0]["image"] == "app:99"
    assert desk.act(0, DELETE) == "DELETE services/app-1-0, DELETE deployments/app-1"
    desk.act()
    assert desk.read_spec(SERVICES, "app-1-1")["type"] == "LoadBalancer"
    assert (desk.people.checked, desk.people.complaint) == (set(), None)


def test_a_deletion_of_a_pod_is_sometimes_forced():
    desk = Desk(Users)
    desk.act()
    assert desk.act(0, DELETE_POD) == desk.act(0, DELETE_POD, fails="GET") == "GET pods"
    desk.add_pod("a", "app-1")
    assert desk.act(0, DELETE_POD) == desk.act(0, DELETE_POD, is_lucky=True, fails="DELETE") == "GET pods, DELETE pods/a"
    desk.act(0, DELETE_POD, is_lucky=True)
    assert desk.get(PODS.everywhere)["items"] == []


def test_an_application_is_deleted_with_its_namespace():
    desk = Desk(Users, nodes=8)
    assert desk.act(3, fails="POST") == "POST namespaces"
    desk.act(3)
    assert (desk.people.checked, desk.people.complaint) == ({"own_writes_seen"}, None)
    assert desk.act(2, is_lucky=True) == "POST statefulsets, POST services"
    assert desk.act(1, DELETE) == "DELETE namespaces/app-4"


def test_users_complain_if_their_new_namespace_is_denied():
    desk = Desk(Users, nodes=8)
    desk.act(3, fails="POST namespaces/", code=404)
    assert desk.people.complaint[0] == "own_writes_seen"
