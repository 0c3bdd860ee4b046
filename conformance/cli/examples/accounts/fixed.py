"""The operator of handlers.py without its bug: the stored password counts, not the one that an attempt has generated."""

import base64
import secrets

import kopf
import pykube


def ensure_secret(name: str, values: dict[str, str]) -> dict[str, str]:
    """Create a Secret that belongs to the Account, unless it exists. Return the values that it has."""
    body = {"apiVersion": "v1", "kind": "Secret", "metadata": {"name": name}, "stringData": values}
    kopf.adopt(body)
    secret = pykube.Secret(pykube.HTTPClient(pykube.KubeConfig.from_env()), body)
    if secret.exists():
        secret.reload()
    else:
        secret.create()
    return {key: base64.b64decode(value).decode() for key, value in secret.obj["data"].items()}


@kopf.on.create("accounts", backoff=1)
def create(name: str, **_: object) -> None:
    password = ensure_secret(f"{name}-server", {"password": secrets.token_hex(16)})["password"]
    ensure_secret(f"{name}-client", {"url": f"postgres://{name}:{password}@database"})
