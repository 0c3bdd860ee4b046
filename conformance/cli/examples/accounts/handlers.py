"""An operator for kopf. Each Account gets a password, in one Secret for the database and in one for its clients."""

import secrets

import kopf
import pykube


def ensure_secret(name: str, values: dict[str, str]) -> None:
    """Create a Secret that belongs to the Account, unless it exists."""
    body = {"apiVersion": "v1", "kind": "Secret", "metadata": {"name": name}, "stringData": values}
    kopf.adopt(body)
    secret = pykube.Secret(pykube.HTTPClient(pykube.KubeConfig.from_env()), body)
    if not secret.exists():
        secret.create()


@kopf.on.create("accounts", backoff=1)
def create(name: str, **_: object) -> None:
    password = secrets.token_hex(16)
    ensure_secret(f"{name}-server", {"password": password})
    ensure_secret(f"{name}-client", {"url": f"postgres://{name}:{password}@database"})
