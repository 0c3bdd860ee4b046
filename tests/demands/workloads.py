"""The small manifests of the rows for `manifests`, `verify` and kubeproof.toml."""

import yaml

from tests.conformance.manifests import builders as b
from tests.conformance.manifests import mechanisms


def dump(*objects):
    return yaml.safe_dump_all(objects)


def make_web(replicas=2, namespace="default", **spec):
    value = b.workload("web", replicas, **spec)
    value["metadata"] |= {"namespace": namespace, "labels": {"tier": namespace}}
    return value


SERVICE = mechanisms.service("web")
WEB = dump(make_web())
BLOCKED = dump(make_web(), b.budget("web", maxUnavailable=0))
"""No drain ends."""
