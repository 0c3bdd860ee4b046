"""ServiceAccount: the identity of pods towards the API server."""

from kubeproof.impl.apiserver.strategy import Kind, Object, Strategy


class ServiceAccountStrategy(Strategy):
    """Of references to secrets only the names are kept."""

    returns_deleted = True
    actions = ("token",)

    def prepare_for_create(self, value: Object) -> None:
        if value.get("secrets"):
            value["secrets"] = [{"name": secret["name"]} if secret.get("name") else {} for secret in value["secrets"]]

    def prepare_for_update(self, value: Object, old: Object, subresource: str) -> None:  # noqa: ARG002
        self.prepare_for_create(value)


SERVICE_ACCOUNT = Kind("", "v1", "ServiceAccount", "serviceaccounts", ServiceAccountStrategy(), short_names=("sa",))
