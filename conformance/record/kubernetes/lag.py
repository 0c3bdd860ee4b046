"""Tells which differences a correct server may show because one of its caches lacks an earlier write of the script.

A cache explains only the responses of the requests that read it, and in those only the statuses and fields that it decides. Once
it has changed the outcome of a write, later responses about that resource may differ in any way.
"""

import re
from collections.abc import Mapping, Sequence
from typing import Any, NamedTuple

from kubeproof.conformance.record.kubernetes.story import Line, RequestScript
from kubeproof.conformance.systems.kubernetes.recorded_responses.apiserver.causes import Cause


class _Cache(NamedTuple):
    """The patterns of the writes that a cache lags behind and of the requests that read it, and what it decides of those."""

    writes: str
    readers: str
    codes: tuple[int, ...] = ()
    fields: str = ""


_ANY = "."
_STORES = "^(POST|PUT|PATCH) .*"
_WRITES = "^(POST|PUT|PATCH|DELETE) .*"
_CHANGES = "^(PUT|PATCH|DELETE) .*"
_RBAC = r"/\w*role(binding)?s\b"
_DEFINITIONS = r"/customresourcedefinitions\b"
_CUSTOM = r" /apis/(?![^/]*\.k8s\.io/)[^/]*\."
_DISCOVERY = r"^GET /(openapi/|apis(/[^/ ]*){0,2} )"
_NOT_OLDER = r"^GET (?!.*(watch=|=Exact)).*[?&]resourceVersion=[^& ]"
_BEHIND_TOKENS = rf"{_CHANGES}/(serviceaccounts|pods|secrets|nodes)\b"
_CACHES = (
    _Cache(_ANY, r"[?&]resourceVersion=0\b", (404,), _ANY),
    _Cache(_ANY, _NOT_OLDER, (404,), _ANY),
    _Cache(r"/limitranges\b", rf"{_STORES}/(pods|persistentvolumeclaims)\b", (403, 422), "resources|annotations|qosClass"),
    _Cache(r"/resourcequotas\b", _STORES, (403,)),
    _Cache(r"/resourcequotas\b", r"/resourcequotas\b", (409,), r"status|resourceVersion|\[\]"),  # Admission writes the usage.
    _Cache(
        r"/\w+classes\b",
        rf"{_STORES}/(pods|persistentvolumeclaims|ingresses|priorityclasses)\b",
        (403,),
        "priority|preemptionPolicy|ClassName|overhead|nodeSelector|tolerations",
    ),
    # If admission misses a service account in its cache, it reads the store. So a new one causes no lag.
    _Cache(rf"{_CHANGES}/serviceaccounts\b", r"^POST .*/pods\b", (403,), "imagePullSecrets|volume"),
    _Cache(_BEHIND_TOKENS, " authorization", (401,)),
    _Cache(_BEHIND_TOKENS, r"/tokenreviews\b", (), "status"),
    _Cache(_RBAC, " (authorization|impersonate-user)", (403,)),
    _Cache(_RBAC, r"/\w*rolebindings\b.* (authorization|impersonate-user)", (404,)),  # The check for escalation reads the role.
    _Cache(_RBAC, r"/\w*(access|rules)reviews\b", (), "status"),
    _Cache(rf"{_CHANGES}/namespaces/[^/ ]* ", _WRITES, (403,)),
    _Cache(r"/admissionregistration\.", _WRITES, (401, 403, 413, 422, 500)),
    _Cache(r"/mutatingadmissionpolic", _STORES, (), _ANY),
    _Cache(_DEFINITIONS, _CUSTOM, (404,)),
    _Cache(_CHANGES + _DEFINITIONS, _CUSTOM, (400, 403, 405, 406, 409, 422, 500), _ANY),
    _Cache(_DEFINITIONS, _DISCOVERY, (404,), _ANY),
    _Cache(_DEFINITIONS, _DEFINITIONS, (404, 409), r"status|metadata|\[\]"),  # The server establishes and finalizes them later.
)
_RESOURCE = re.compile(r"(?:/api/v1|/apis/[^/]+/[^/]+)(?:/namespaces/[^/]+)?/([^/?]+)")


def find_lags(script: RequestScript, causes: Mapping[Cause, int], recorded: Sequence[Mapping[str, Any]]) -> set[Cause]:
    """Return the differences of a run that too short pauses or watches explain. `causes` has the first request of each."""
    lags = set()
    diverged: dict[str, int] = {}
    for cause, number in sorted(causes.items(), key=lambda item: item[1]):
        line = _find_request(script.lines[: number + 1])
        resource = "".join(_RESOURCE.findall(line.step.path))
        if cause.is_lack_of_last_events or diverged.get(resource, number) < number:
            lags.add(cause)
        elif any(_decides(cache, cause, recorded[number]["code"]) for cache in _list_stale_caches(line, script.lines[:number])):
            lags.add(cause)
            if _may_store(line):
                diverged.setdefault(resource, number)
    return lags


def _find_request(lines: Sequence[Line]) -> Line:
    """Return the last of some lines, or the one that has opened the watch that it closes."""
    watch = lines[-1].step.close
    return next(line for line in lines[::-1] if not watch or line.step.open_ == watch)


def _list_stale_caches(line: Line, earlier: Sequence[Line]) -> list[_Cache]:
    writes = [_describe(each) for each in earlier if _may_store(each)]
    read = [cache for cache in _CACHES if re.search(cache.readers, _describe(line))]
    return [cache for cache in read if any(re.search(cache.writes, write) for write in writes)]


def _decides(cache: _Cache, cause: Cause, code: int) -> bool:
    if code >= 500:
        return code in cache.codes
    if cause.codes or code >= 400:
        return any(each in cache.codes for each in cause.codes or [code])
    return bool(cache.fields and re.search(cache.fields, cause.name))


def _may_store(line: Line) -> bool:
    return line.is_write and "dryRun" not in line.step.path and "skipped" not in line.shown


def _describe(line: Line) -> str:
    """Return what the patterns match: the method, the path and the names of the headers."""
    return f"{line.step.method} {line.step.path} {' '.join(line.step.headers).lower()}"
