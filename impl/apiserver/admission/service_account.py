"""Pods run as a service account (plugin ServiceAccount)."""

from collections.abc import Iterator

from kubeproof.impl.apiserver.admission.lookup import looked_up
from kubeproof.impl.apiserver.admission.rejection import forbidden
from kubeproof.impl.apiserver.context import Admission, Context, Write
from kubeproof.impl.apiserver.metadata import generated_name
from kubeproof.impl.apiserver.storage import Operation, WatchCaches
from kubeproof.impl.apiserver.strategy import Object

MOUNT_PATH = "/var/run/secrets/kubernetes.io/serviceaccount"
VOLUME = "kube-api-access-"
TOKEN_SECONDS = 3607
MIRROR = "kubernetes.io/config.mirror"
"""The annotation of pods that a kubelet has from a file. They are shown as they are."""
ONLY_LISTED = "kubernetes.io/enforce-mountable-secrets"
"""The annotation of accounts whose pods may only use the secrets that the account lists."""
TRUE = ("1", "t", "T", "TRUE", "true", "True")
CONTAINERS = {"initContainers": "init container", "containers": "container", "ephemeralContainers": "ephemeral container"}


class ServiceAccount(Admission):
    """Gives a pod the account `default`, a volume with its token, and its secrets for pulling images."""

    resources = ("pods",)

    def __init__(self, caches: WatchCaches) -> None:
        self._caches = caches

    def admit(self, write: Write, context: Context) -> Operation[None]:
        if write.value is None or write.old is not None or write.target.subresource:
            return
        if _is_mirror(write.value):
            _require_independent(write)
            return
        spec = write.value["spec"]
        spec["serviceAccountName"] = spec["serviceAccount"] = spec.get("serviceAccountName") or "default"
        account = yield from self._account(write)
        if spec.get("automountServiceAccountToken", account.get("automountServiceAccountToken", True)):
            _mount_token(spec, context)
        if not spec.get("imagePullSecrets") and account.get("imagePullSecrets"):
            spec["imagePullSecrets"] = [{"name": each.get("name", "")} for each in account["imagePullSecrets"]]
        _require_listed(write, account, "initContainers", "containers")

    def validate(self, write: Write, context: Context) -> Operation[None]:  # noqa: ARG002
        if write.value is not None and write.target.subresource == "ephemeralcontainers":
            _require_listed(write, (yield from self._account(write)), "ephemeralContainers")

    def _account(self, write: Write) -> Operation[Object]:
        """The service account of a pod. Raises ApiError if there is none."""
        assert write.value is not None
        namespace, name = write.target.namespace, write.value["spec"]["serviceAccountName"]
        account = yield from looked_up(self._caches, f"/serviceaccounts/{namespace}", name)
        if not account:
            raise forbidden(write, f'error looking up service account {namespace}/{name}: serviceaccount "{name}" not found')
        return account


def _is_mirror(pod: Object) -> bool:
    return MIRROR in pod["metadata"].get("annotations", {})


def _mount_token(spec: Object, context: Context) -> None:
    """Mount the token in every container that has nothing else at that place."""
    volumes = spec.get("volumes", [])
    present = next((each["name"] for each in volumes if each.get("name", "").startswith(VOLUME)), None)
    name = present or generated_name(VOLUME, context.random)
    is_mounted = False
    for container in (*spec.get("initContainers", ()), *spec.get("containers", ())):
        mounts = container.get("volumeMounts", [])
        if all(mount.get("mountPath") != MOUNT_PATH for mount in mounts):
            container["volumeMounts"] = [*mounts, {"name": name, "readOnly": True, "mountPath": MOUNT_PATH}]
            is_mounted = True
    if is_mounted and not present:
        spec["volumes"] = [*volumes, {"name": name, "projected": {"defaultMode": 0o644, "sources": _sources()}}]


def _sources() -> list[Object]:
    namespace = {"apiVersion": "v1", "fieldPath": "metadata.namespace"}
    return [
        {"serviceAccountToken": {"expirationSeconds": TOKEN_SECONDS, "path": "token"}},
        {"configMap": {"name": "kube-root-ca.crt", "items": [{"key": "ca.crt", "path": "ca.crt"}]}},
        {"downwardAPI": {"items": [{"path": "namespace", "fieldRef": namespace}]}},
    ]


# ---- secrets


def _require_listed(write: Write, account: Object, *fields: str) -> None:
    """Reject secrets that the account does not list, if it says that its pods may only use those."""
    if account["metadata"].get("annotations", {}).get(ONLY_LISTED) not in TRUE:
        return
    assert write.value is not None
    spec, name = write.value["spec"], account["metadata"]["name"]
    listed, for_images = [{each.get("name") for each in account.get(field) or ()} for field in ("secrets", "imagePullSecrets")]
    used = [
        (f"{CONTAINERS[field]} {each.get('name')}", secret)
        for field in fields
        for each in spec.get(field) or ()
        for secret in _of(each)
    ]
    if "containers" in fields:
        used += [("volume", each["secret"].get("secretName")) for each in spec.get("volumes", ()) if each.get("secret")]
        for each in spec.get("imagePullSecrets", ()):
            if each.get("name") not in for_images:
                raise forbidden(write, f"service account {name} does not reference the imagePullSecret {each.get('name')!r}")
    for title, secret in used:
        if secret not in listed:
            raise forbidden(
                write, f"{title} is not allowed to use the secret {secret!r}: service account {name} does not reference it"
            )


def _require_independent(write: Write) -> None:
    """A mirror pod runs without the API server: it uses nothing that is stored there."""
    assert write.value is not None
    spec = write.value["spec"]
    volumes = spec.get("volumes", [])
    projected = [source for each in volumes for source in each.get("projected", {}).get("sources") or ()]
    containers = [container for field in CONTAINERS for container in spec.get(field) or ()]
    if spec.get("serviceAccountName"):
        raise forbidden(write, "a mirror pod may not reference service accounts")
    if spec.get("imagePullSecrets") or any(map(_has_secret, (*volumes, *projected))) or any([*_of(each)] for each in containers):
        raise forbidden(write, "a mirror pod may not reference secrets")
    if any(each.get("serviceAccountToken") for each in projected):
        raise forbidden(write, "a mirror pod may not use ServiceAccountToken volume projections")


def _of(container: Object) -> Iterator[str]:
    """The secrets that a container reads its environment from."""
    for each in container.get("env", ()):
        if reference := each.get("valueFrom", {}).get("secretKeyRef"):
            yield reference.get("name", "")
    for each in container.get("envFrom", ()):
        if reference := each.get("secretRef"):
            yield reference.get("name", "")


def _has_secret(source: Object) -> bool:
    """Whether a volume, or a part of a projected one, has a secret or needs one."""
    parts = [each for each in source.values() if isinstance(each, dict)]
    return bool(source.get("secret")) or any("secret" in name.lower() and part[name] for part in parts for name in part)
