"""Users, as requests and reviews show them (apiserver, pkg/authentication/user)."""

from collections.abc import Mapping
from typing import Any, NamedTuple


class User(NamedTuple):
    """Whoever sends a request. `extra` has lists of texts."""

    name: str
    uid: str
    groups: tuple[str, ...]
    extra: Mapping[str, tuple[str, ...]] = {}

    @classmethod
    def parse(cls, info: Mapping[str, Any]) -> User:
        """Read a UserInfo object."""
        extra = {name: tuple(values) for name, values in info.get("extra", {}).items()}
        return cls(info["username"], info.get("uid", ""), tuple(info.get("groups", ())), extra)

    def shown(self) -> dict[str, Any]:
        """The UserInfo object."""
        info = {
            "username": self.name,
            "uid": self.uid,
            "groups": [*self.groups],
            "extra": {name: [*values] for name, values in self.extra.items()},
        }
        return {name: each for name, each in info.items() if each}


AUTHENTICATED, UNAUTHENTICATED, MASTERS = "system:authenticated", "system:unauthenticated", "system:masters"
ANONYMOUS = "system:anonymous"
SERVICE_ACCOUNT = "system:serviceaccount:"
"""The names of service accounts have this prefix, then NAMESPACE:NAME."""
ADMIN = User("admin", "admin", (MASTERS, AUTHENTICATED))
"""The user of requests that bring no credentials: whoever runs the server has checked them."""


def groups_of_accounts(namespace: str) -> tuple[str, ...]:
    """The groups of the service accounts of a namespace."""
    return "system:serviceaccounts", f"system:serviceaccounts:{namespace}"
