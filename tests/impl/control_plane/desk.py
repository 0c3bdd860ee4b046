"""People in front of an API server without controllers."""

from kubeproof.impl.apiserver.messages import Response
from kubeproof.impl.client.process import answered
from kubeproof.impl.client.requests import NODES, PODS, SERVICE_ACCOUNTS
from kubeproof.impl.control_plane.manifests import pod_spec
from tests.impl.apiserver.client import Client
from tests.impl.choices import Choices


class Desk(Client):
    def __init__(self, kind, nodes=3):
        super().__init__()
        self.create("default", SERVICE_ACCOUNTS.path("default"))
        self.choices = Choices()
        self.people = kind(self.choices, nodes)

    def act(self, *picks, is_lucky=False, fails=None, code=504):
        """Return the requests of the next action, such as `GET pods, DELETE pods/a`. The one that `fails` gets a code."""
        self.choices.picks = [*picks]
        self.choices.is_lucky = is_lucky
        sent = []

        def handle(request):
            assert request.headers["user-agent"] == "kubectl"
            sent.append(f"{request.method} {request.path.partition('/v1/')[2].removeprefix('namespaces/default/')}")
            if fails and sent[-1].startswith(fails):
                return Response(code, {"kind": "Status"})
            return self.server.handle(request)

        for _ in answered(self.people.work(0), handle):
            pass
        return ", ".join(sent)

    def repeat(self, *picks):
        """Return the requests of an action that is repeated after its write has timed out."""
        failed = self.act(*picks, fails=("POST", "PUT", "PATCH", "DELETE"))
        sent = self.act(*picks)
        assert failed
        assert sent.startswith(failed)
        return sent

    def add_pod(self, name, app, node="node-1"):
        return self.create(name, PODS.path("default"), metadata={"labels": {"app": app}}, spec=pod_spec() | {"nodeName": node})

    def add_node(self, name, **fields):
        return self.create(name, NODES.everywhere, metadata={"labels": {"zone": "a"}}, **fields)

    def read_spec(self, resource, name, namespace="default"):
        return self.get(resource.path(namespace, name))["spec"]
