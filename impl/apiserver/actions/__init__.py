"""Requests that do something else than read or write their target: a file for each. A strategy names those that its kind has."""

from collections.abc import Callable, Mapping
from typing import Any

from kubeproof.impl.apiserver.actions.binding import bind, bind_named
from kubeproof.impl.apiserver.actions.eviction import evict
from kubeproof.impl.apiserver.actions.reviews import review
from kubeproof.impl.apiserver.actions.scale import scale
from kubeproof.impl.apiserver.actions.streams import log, stream
from kubeproof.impl.apiserver.actions.token_request import request_token
from kubeproof.impl.apiserver.context import Admission, Context
from kubeproof.impl.apiserver.messages import Request
from kubeproof.impl.apiserver.paths import Target
from kubeproof.impl.apiserver.registry.pod_binding import BINDING
from kubeproof.impl.apiserver.storage import Operation

Action = Callable[[Admission, Target, Request, Context], Operation[tuple[int, Any]]]
"""Responds with an HTTP status and a body. Raises ApiError."""

_OF_SUBRESOURCES: Mapping[str, Action] = {
    "binding": bind,
    "eviction": evict,
    "log": log,
    "scale": scale,
    "token": request_token,
    **dict.fromkeys(("attach", "exec", "portforward"), stream),
}


def action_of(target: Target) -> Action | None:
    """The action at an address; None if objects are read and written there."""
    if target.subresource not in target.kind.strategy.actions:
        return None
    if target.subresource:
        return _OF_SUBRESOURCES[target.subresource]
    return bind_named if target.kind == BINDING else review
