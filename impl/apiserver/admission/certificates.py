"""Who requests, approves and signs certificates (kubernetes, plugin/pkg/admission/certificates)."""

from kubeproof.impl.apiserver.admission.rejection import forbidden
from kubeproof.impl.apiserver.authorization.attributes import Attributes
from kubeproof.impl.apiserver.context import Admission, Context, Write
from kubeproof.impl.apiserver.registry.certificate_signing_request import CERTIFICATE_SIGNING_REQUEST as KIND
from kubeproof.impl.apiserver.schema import encode
from kubeproof.impl.apiserver.storage import Operation

VERBS = {"approval": "approve", "status": "sign"}
PLUGINS = {"approve": "CertificateApproval", "sign": "CertificateSigning"}
"""The plugin of Kubernetes that requires each verb."""


class Certificates(Admission):
    """A request names the user who has created it. Approving and signing it need a verb on its signer."""

    resources = (KIND.resource,)

    def admit(self, write: Write, context: Context) -> Operation[None]:
        if write.value is not None and write.old is None:
            spec = {
                name: each for name, each in write.value["spec"].items() if name not in ("username", "uid", "groups", "extra")
            }
            write.value["spec"] = spec | context.user.shown()
        return
        yield

    def validate(self, write: Write, context: Context) -> Operation[None]:
        verb, value, old = VERBS.get(write.target.subresource), write.value, write.old
        if verb and PLUGINS[verb] in context.settings.disabled_plugins:
            return
        if verb and value and old and (verb == "approve" or encode(value)["status"] != encode(old)["status"]):
            signer = old["spec"]["signerName"]
            names = signer, f"{signer.partition('/')[0]}/*"
            wanted = (Attributes(context.user, verb, KIND.group, "signers", name=name) for name in names)
            if not any(context.authorizer.decide(each).is_allowed for each in wanted):
                raise forbidden(write, f'user not permitted to {verb} requests with signerName "{signer}"')
        return
        yield
