"""The endpoints of the service `kubernetes`: the API servers that run (kubernetes, pkg/controlplane/reconcilers/lease.go).

Each server registers itself again and again, and writes the endpoints from all registrations that are young enough.
"""

from kubeproof.impl.apiserver import storage
from kubeproof.impl.apiserver.context import Admission, Context
from kubeproof.impl.apiserver.errors import ApiError
from kubeproof.impl.apiserver.metadata import later
from kubeproof.impl.apiserver.paths import Target
from kubeproof.impl.apiserver.registry.endpoints import ENDPOINTS
from kubeproof.impl.apiserver.schema import load
from kubeproof.impl.apiserver.storage import ListOptions, Operation
from kubeproof.impl.apiserver.strategy import Object
from kubeproof.impl.apiserver.writes import create, update

SERVICE = "kubernetes"
PORT = 6443
REGISTRATIONS = "/masterleases"
VALID_S = 15
"""The time after which a server counts as ended that has not registered itself again. It does so every 10 seconds."""


def register(address: str, context: Context) -> Operation[None]:
    """Register a server under its IP address, and write the endpoints."""
    key = f"{REGISTRATIONS}/{address}"
    yield from storage.update(key, lambda _: {"address": address, "time": context.now}, ignore_not_found=True)
    found = yield from storage.list_(REGISTRATIONS, ListOptions(recursive=True))
    addresses = {each["address"] for each in found.items if context.now <= later(each["time"], VALID_S)}
    target = Target(ENDPOINTS, "default", SERVICE)
    present = yield from storage.get(target.key, ignore_not_found=True)
    if context.bugs.ended_servers_keep_their_address and present:
        addresses |= {each["ip"] for subset in present["subsets"] for each in subset["addresses"]}
    subsets = [
        {"addresses": [{"ip": each} for each in sorted(addresses)], "ports": [{"name": "https", "port": PORT, "protocol": "TCP"}]}
    ]
    if present:
        yield from update(target, lambda old: load(old) | {"subsets": subsets}, Admission(), context)
        return
    value: Object = {
        "kind": ENDPOINTS.name,
        "apiVersion": "v1",
        "metadata": {"name": SERVICE, "namespace": "default"},
        "subsets": subsets,
    }
    try:
        yield from create(target._replace(name=""), value, Admission(), context)
    except ApiError as error:
        if error.reason != "AlreadyExists":  # another server begins, too: the next registration writes both
            raise
