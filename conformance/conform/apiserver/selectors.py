"""Tries each selector with each way to list and watch, while an object enters and leaves it.

A server has other code for selectors than for whole collections, such as the watch cache's index of `spec.nodeName`. One object
stays red, one stays blue, and a third turns from red to blue and is deleted. The colour decides a label, a field of the test's
custom resource, and whether a pod is bound. The field selectors are made from the values that the first two objects have.
"""

from collections.abc import Sequence
from functools import partial

import msgspec

from kubeproof.conformance.conform.apiserver import writes
from kubeproof.conformance.conform.apiserver.client import Address, Request, Response
from kubeproof.conformance.conform.apiserver.reads import SELECTING_LISTS, SELECTING_WATCHES, Read, list_scopes
from kubeproof.conformance.conform.apiserver.resources import PODS, Resource, leave_unbound
from kubeproof.conformance.conform.apiserver.survey import (
    Attempt,
    Survey,
    end_watch,
    open_watches,
    try_forms,
    try_reads,
    wait_for_watches,
)
from kubeproof.conformance.conform.apiserver.testbed import Testbed
from kubeproof.conformance.conform.apiserver.writes import BLUE, DELETE_COLLECTION, RED, Change, State
from kubeproof.conformance.systems.kubernetes.logs.facts.selectors import matches


def survey_selectors(bed: Testbed, survey: Survey, resource: Resource, namespace: str) -> None:
    """Try the selectors of a resource on each server, and keep them for the load."""
    first = bed.servers[0]
    if _binds(bed, resource):
        resource = leave_unbound(resource)
    red, red_object = bed.prepare(first, resource, namespace, State.PLAIN)
    blue, _ = bed.prepare(first, resource, namespace, State.PLAIN)
    scopes = list_scopes(resource, (red_object, _turn_blue(bed, first, blue).body))
    survey.scopes[resource] = scopes
    lists = [form._replace(scope=scope) for form in survey.select(resource, SELECTING_LISTS) for scope in scopes]
    watches = [form._replace(scope=scope) for form in survey.select(resource, SELECTING_WATCHES) for scope in scopes]
    for server in bed.servers:
        try_forms(bed, survey, resource, watches, partial(_try_watches, bed, server, red, blue))
        try_forms(bed, survey, resource, lists, partial(try_reads, bed, server, red))
    if survey.select(resource, [DELETE_COLLECTION]):
        bed.client.send(first, writes.delete_by_colour(Change(blue, {}))).entry.require("deletecollection by a label")
    bed.client.send(first, writes.delete(Change(blue, {})))


def _binds(bed: Testbed, resource: Resource) -> bool:
    """Whether blue objects are bound. In a whole cluster, the garbage collector would delete the pods of a missing node."""
    return resource.name == PODS and bed.is_alone


def _turn_blue(bed: Testbed, server: str, address: Address) -> Response:
    if _binds(bed, address.resource):
        bed.client.send(server, writes.bind(address)).entry.require("binding")
    return bed.paint(server, address, BLUE)


def _try_watches(bed: Testbed, server: str, red: Address, blue: Address, forms: Sequence[Read]) -> list[Attempt]:
    watches = open_watches(bed, server, red, forms)
    other = bed.get_other(server)
    passing, _ = bed.prepare(other, red.resource, red.namespace, State.PLAIN)
    _turn_blue(bed, other, passing)
    bed.client.send(other, writes.delete(Change(passing, {})))
    changes = bed.paint(other, red, RED), bed.paint(other, blue, BLUE)
    due = {watch: _find_last_selected(watch.request, changes) for watch in watches}
    wait_for_watches(bed, due)
    return [end_watch(watch, version) for watch, version in due.items()]


def _find_last_selected(request: Request, changes: Sequence[Response]) -> int:
    """Return the last version that a watch must deliver, or 0."""
    labels = request.query.get("labelSelector", "")
    fields = request.query.get("fieldSelector", "")
    return max((change.version for change in changes if matches(msgspec.json.encode(change.body), labels, fields)), default=0)
