"""A ClusterRole with an aggregationRule has the rules of the ClusterRoles that it selects.

See kubernetes, pkg/controller/clusterroleaggregation/clusterroleaggregation_controller.go.
"""

import json
from collections.abc import Iterable

from kubeproof.impl.apiserver.label_selectors import selector_of
from kubeproof.impl.apiserver.messages import Request
from kubeproof.impl.apiserver.selectors import labels_of
from kubeproof.impl.apiserver.write_options import APPLY_PATCH
from kubeproof.impl.client.controller import Change, Controller, Watched, Work, sent
from kubeproof.impl.client.requests import Object, Resource
from kubeproof.impl.client.view import Key, View, key_of

NAME = "clusterrole-aggregation-controller"
VERSION = "rbac.authorization.k8s.io/v1"
CLUSTER_ROLES = Resource(f"/apis/{VERSION}", "clusterroles")


def _aggregated(view: View, _change: Change) -> Iterable[Key]:
    """Any role may select the changed one."""
    return [key_of(role) for role in view.all(CLUSTER_ROLES) if role.get("aggregationRule")]


def _reconcile(view: View, _memory: None, key: Key, _now: float) -> Work:
    role = view.get(CLUSTER_ROLES, key)
    if role is None or not role.get("aggregationRule"):
        return
    rules: list[Object] = []
    for selector in map(selector_of, role["aggregationRule"].get("clusterRoleSelectors") or ()):
        for part in view.all(CLUSTER_ROLES):
            if part is not role and selector.matches(labels_of(part)):
                rules += (rule for rule in part.get("rules") or () if rule not in rules)
    if rules != (role.get("rules") or []):
        # Without a uid, the apply creates the role again if it was deleted meanwhile (applyClusterRoles).
        applied: Object = {"apiVersion": VERSION, "kind": "ClusterRole", "metadata": {"name": key.name}}
        if rules:  # An apply removes the field that it omits, unless another manager owns it.
            applied["rules"] = rules
        body = json.dumps(applied).encode()
        query = {"fieldManager": NAME, "force": "true"}
        yield from sent(Request("PATCH", CLUSTER_ROLES.path(*key), query, {"content-type": APPLY_PATCH}, body))


ROLE_AGGREGATION = Controller(NAME, (Watched(CLUSTER_ROLES, _aggregated),), _reconcile, is_serial=True)
"""Two roles that select each other swap their rules as long as both are synced from one cache. In Kubernetes, an event soon comes
between their syncs."""
