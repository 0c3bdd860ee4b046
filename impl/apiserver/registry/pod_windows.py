"""Security options of Windows containers (kubernetes, validateWindowsSecurityContextOptions)."""

import re
from collections.abc import Iterable, Iterator

from kubeproof.impl.apiserver.checks import formed
from kubeproof.impl.apiserver.errors import Cause, invalid_value
from kubeproof.impl.apiserver.names import SUBDOMAIN
from kubeproof.impl.apiserver.strategy import Object

SPEC_MAX, DOMAIN_MAX = 64 * 1024, 255
_LABEL = r"[a-zA-Z0-9](?:[a-zA-Z0-9-]{0,61}[a-zA-Z0-9])?"
DOMAIN = re.compile(rf'[^\\/:*?"<>|.][^\\/:*?"<>|]{{0,14}}|{_LABEL}(?:\.{_LABEL})*')
USER = re.compile(r'(?![. ]*$)[^"/\\:;|=,+*?<>@\[\]\x00-\x1f\x7f]{1,104}')


def problems(options: Object | None, field: str) -> Iterator[Cause]:
    """Problems with the options of a pod or container."""
    options = options or {}
    if (name := options.get("gmsaCredentialSpecName")) is not None:
        yield from formed(f"{field}.gmsaCredentialSpecName", name, SUBDOMAIN)
    if (spec := options.get("gmsaCredentialSpec")) is not None and not 0 < len(spec.encode()) <= SPEC_MAX:
        yield invalid_value(f"{field}.gmsaCredentialSpec", "", "must not be empty, and be under 64 KiB")
    if (name := options.get("runAsUserName")) is not None:
        domain, slash, user = name.rpartition("\\")
        if not USER.fullmatch(user) or (slash and (len(domain) > DOMAIN_MAX or not DOMAIN.fullmatch(domain))):
            yield invalid_value(f"{field}.runAsUserName", name, r"must be a user name, or DOMAIN\user")


def host_process_problems(spec: Object, containers: Iterable[tuple[str, Object]], field: str) -> Iterator[Cause]:
    """If one container is a process of its host, all are, and they share its network."""
    of_pod = _is_host_process(spec)
    found = []
    for path, container in containers:
        own = _is_host_process(container)
        if None not in (of_pod, own) and own != of_pod:
            message = f"pod hostProcess value must be identical if both are specified, was {of_pod}"
            yield invalid_value(f"{path}.securityContext.windowsOptions.hostProcess", own, message)
        found.append(bool(of_pod if own is None else own))
    if any(found):
        if not all(found):
            yield invalid_value(field, "", "If pod contains any hostProcess containers then all containers must be HostProcess")
        if not spec.get("hostNetwork"):
            yield invalid_value(f"{field}.hostNetwork", False, "must be true if pod contains any hostProcess containers")


def _is_host_process(value: Object) -> bool | None:
    options = (value.get("securityContext") or {}).get("windowsOptions") or {}
    is_host_process: bool | None = options.get("hostProcess")
    return is_host_process
