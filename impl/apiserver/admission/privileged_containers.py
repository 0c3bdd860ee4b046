"""Without --allow-privileged, no container is privileged (kubernetes, pkg/apis/core/validation, ValidateSecurityContext)."""

from kubeproof.impl.apiserver.admission.service_account import CONTAINERS
from kubeproof.impl.apiserver.context import Admission, Context, Write
from kubeproof.impl.apiserver.errors import forbidden_field
from kubeproof.impl.apiserver.registry.pod_template import TEMPLATES, template_of
from kubeproof.impl.apiserver.storage import Operation
from kubeproof.impl.apiserver.writes import invalid


class NoPrivilegedContainers(Admission):
    """Rejects pods and templates that have a privileged container."""

    resources = ("pods", *TEMPLATES)

    def validate(self, write: Write, context: Context) -> Operation[None]:  # noqa: ARG002
        if write.value is None or write.target.subresource not in ("", "ephemeralcontainers"):
            return
        resource = write.target.kind.resource
        pod = template_of(write.value, resource) if resource in TEMPLATES else write.value
        path = ".".join((*TEMPLATES.get(resource, ()), "spec"))
        causes = [
            forbidden_field(f"{path}.{field}[{index}].securityContext.privileged", "disallowed by cluster policy")
            for field in CONTAINERS
            for index, container in enumerate(pod["spec"].get(field) or ())
            if (container.get("securityContext") or {}).get("privileged")
        ]
        if causes:
            raise invalid(write.target, write.value, causes)
        return
        yield
