"""Common parts of plugins: the writes that they judge, and the rejection of one."""

from kubeproof.impl.apiserver.context import Write
from kubeproof.impl.apiserver.errors import ApiError, Cause


def is_about(write: Write, *resources: str) -> bool:
    """Whether the write is one of these resources itself, and not of a subresource."""
    return write.target.kind.resource in resources and not write.target.subresource


def forbidden(write: Write, message: str, *causes: Cause) -> ApiError:
    """The server does not accept this write."""
    kind, name = write.target.kind, write.target.name or (write.value or {}).get("metadata", {}).get("name", "")
    text = f'{kind.resource} "{name}" is forbidden: {message}'
    return ApiError(403, "Forbidden", text, group=kind.group, kind=kind.plural, name=name, causes=causes)
