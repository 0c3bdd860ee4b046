"""Rejects the well-known setups that a description cannot name, and says what to write instead.

It also rejects a description that kubeproof has printed, until the user has completed it.
"""

from collections.abc import Mapping

from kubeproof.conformance.outages.inputs.readers.installers import OTHER_STORE
from kubeproof.conformance.outages.inputs.readers.texts import Field
from kubeproof.conformance.run.settings.configuration import reject_key

ROUTED = "a `balancer` whose `check` is that of the route, and `clients: {NAME: cp-1}` for traffic that stays on its node"
STORES = dict.fromkeys(("dqlite", "kine", "sqlite", "mysql", "postgres", "postgresql", "nats"), OTHER_STORE)
ADDRESSES = dict.fromkeys(("anycast", "bgp", "ecmp"), ROUTED)
WIPING = ("wipe", "reinstall")
PLACEHOLDER = "FILL_IN"


def reject_unsupported(written: Field) -> None:
    """Check a description before its types are. Raises InvalidKey."""
    for field in written.walk():
        if PLACEHOLDER in (field.value, *field.list_keys()):
            raise reject_key(field.keys, f"expected your own value in place of {PLACEHOLDER}")
    _reject_value(written.get("distribution"), {"microk8s": f"no `distribution`, but {OTHER_STORE}"})
    _reject_value(written.get("etcd"), STORES)
    for key in ("endpoint", "node-endpoint"):
        _reject_value(written.get(key), ADDRESSES)
        _reject_value(written.get(key, "kind"), ADDRESSES)
    for key in ("stories", "procedures"):
        for name in written.get(key).list_keys():
            for step in written.get(key, name).list_items():
                if any(verb in WIPING for verb in step.list_keys()):
                    advice = "write `lose` without `for`, since such a member stays out until it is removed and added again"
                    raise reject_key(step.keys, f"the loss of data is not modelled: {advice}")


def _reject_value(field: Field, advice: Mapping[str, str]) -> None:
    if isinstance(field.value, str) and (name := field.value.lower()) in advice:
        raise reject_key(field.keys, f"{name} is not modelled: write {advice[name]}")
