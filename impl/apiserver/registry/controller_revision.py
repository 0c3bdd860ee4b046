"""ControllerRevision: a former state of a StatefulSet or DaemonSet."""

from collections.abc import Iterator

from kubeproof.impl.apiserver.checks import at_least, immutable
from kubeproof.impl.apiserver.errors import Cause, required
from kubeproof.impl.apiserver.strategy import Kind, Object, Strategy


class ControllerRevisionStrategy(Strategy):
    """The state does not change, only its number."""

    def validate(self, value: Object, old: Object | None, subresource: str) -> Iterator[Cause]:  # noqa: ARG002
        yield from at_least("revision", value.get("revision"))
        if old is not None:
            yield from immutable("data", value.get("data"), old.get("data"))
        elif not isinstance(value.get("data"), dict):
            yield required("data", "data is mandatory")


CONTROLLER_REVISION = Kind("apps", "v1", "ControllerRevision", "controllerrevisions", ControllerRevisionStrategy())
