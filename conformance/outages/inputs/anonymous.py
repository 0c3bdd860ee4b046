"""Tells whether the API servers refuse a health check that has no credentials.

Such a check gets 401 from every server, so a balancer takes them all out. k3s, RKE2, Talos and some installers refuse it by
default. In the long form, the flag `anonymous-auth` stands for the AuthenticationConfiguration too, since kube-apiserver takes
only one of the two. So its value is `true`, `false`, the paths that are open, or `unknown`.
"""

from collections.abc import Iterable

from kubeproof.conformance.outages.inputs.plane import Plane
from kubeproof.conformance.outages.inputs.records import Setting
from kubeproof.impl.control_plane.cluster import API_SERVER

ANONYMOUS = "anonymous-auth"
UNKNOWN = "unknown"
READYZ = "/readyz"


def find_refusal(settings: Iterable[Setting], path: str) -> Setting | None:
    """Return the first value of that flag which does not surely admit anonymous requests to a path."""
    return next((setting for setting in settings if {"true", path}.isdisjoint(setting.text.split(","))), None)


def explain_refusal(refusal: Setting) -> str:
    """Return why a check needs credentials, as a sentence."""
    if refusal.text == UNKNOWN:
        return f"no file shows whether {refusal.source} lets {API_SERVER} accept anonymous requests"
    return f"{API_SERVER} refuses anonymous requests, according to {refusal.source}"


def ask_for_access(plane: Plane) -> str:
    """Return what a user has to do before a new check of /readyz can succeed, or "" if it needs nothing."""
    settings = [server.flags[ANONYMOUS] for server in plane.list_processes(API_SERVER) if ANONYMOUS in server.flags]
    refusal = find_refusal(settings, READYZ)
    if refusal is None:
        return ""
    return (
        f"give the health check credentials (HAProxy: `crt`, curl: `--cert`, a description: `credentials: true`), or open "
        f"{READYZ} under `anonymous` of an AuthenticationConfiguration, since {explain_refusal(refusal)}"
    )
