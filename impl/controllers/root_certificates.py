"""Each namespace has the certificates with which its pods verify the API server, in a ConfigMap.

See kubernetes, pkg/controller/certificates/rootcacertpublisher/publisher.go.
"""

from collections.abc import Iterable
from functools import partial

from kubeproof.impl.client.controller import Change, Controller, Watched, Work, sent
from kubeproof.impl.client.requests import CONFIG_MAPS, NAMESPACES, replace
from kubeproof.impl.client.view import Key, View
from kubeproof.impl.controllers.namespaces import created
from kubeproof.impl.controllers.options import Options

NAME = "kube-root-ca.crt"
DESCRIPTION = {"kubernetes.io/description": "Certificates with which pods verify the API server at kubernetes.default.svc."}


def root_certificates(options: Options) -> Controller:
    """The controller that publishes `root_ca`."""
    watches = (Watched(NAMESPACES), Watched(CONFIG_MAPS, _namespace))
    return Controller("root-ca-cert-publisher", watches, partial(_reconcile, {"ca.crt": options.root_ca}))


def _namespace(_view: View, change: Change) -> Iterable[Key]:
    metadata = change.value["metadata"]
    return (Key("", metadata["namespace"]),) if metadata["name"] == NAME else ()


def _reconcile(data: dict[str, str], view: View, _memory: None, key: Key, _now: float) -> Work:
    """Create the ConfigMap of a namespace, or restore its data."""
    found = view.get(CONFIG_MAPS, (key.name, NAME))
    if found is None:
        if view.get(NAMESPACES, key):
            yield from created(CONFIG_MAPS.path(key.name), {"metadata": {"name": NAME, "annotations": DESCRIPTION}, "data": data})
    else:
        annotations = found["metadata"].get("annotations") or {}
        if found.get("data") != data or not all(map(annotations.get, DESCRIPTION)):
            metadata = found["metadata"] | {"annotations": annotations | DESCRIPTION}
            yield from sent(replace(CONFIG_MAPS.path(key.name, NAME), found | {"metadata": metadata, "data": data}))
