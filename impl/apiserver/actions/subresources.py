"""Subresources that read an object of another kind, such as Binding, Eviction and Scale."""

from kubeproof.impl.apiserver.bodies import object_of
from kubeproof.impl.apiserver.context import Admission, Context, Write
from kubeproof.impl.apiserver.messages import Request
from kubeproof.impl.apiserver.paths import Target
from kubeproof.impl.apiserver.storage import Operation
from kubeproof.impl.apiserver.strategy import Kind, Object

CREATED: Object = {"kind": "Status", "apiVersion": "v1", "metadata": {}, "status": "Success", "code": 201}
"""The answer to a request that has changed another object."""


def admitted(admission: Admission, target: Target, value: Object, context: Context) -> Operation[None]:
    """Let the admission plugins see what is sent to a subresource. Raises ApiError."""
    yield from admission.admit(Write(target, value, None), context)


def body_of(request: Request, target: Target, kind: Kind, context: Context) -> Object:
    """The object of another kind in the body of a request. Raises ApiError."""
    return object_of(request, Target(kind, target.namespace), context)
