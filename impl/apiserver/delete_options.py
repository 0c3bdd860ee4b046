"""Options of a deletion (DeleteOptions in apimachinery, pkg/apis/meta/v1)."""

from collections.abc import Mapping
from typing import NamedTuple

from kubeproof.impl.apiserver.bodies import value_of
from kubeproof.impl.apiserver.errors import ApiError, bad_request, invalid_value, not_supported
from kubeproof.impl.apiserver.list_options import is_true
from kubeproof.impl.apiserver.messages import Request
from kubeproof.impl.apiserver.schema import NotDecodable, decode
from kubeproof.impl.apiserver.strategy import Object
from kubeproof.impl.apiserver.write_options import dry_run_problems, invalid_options
from kubeproof.impl.release import Behaviour, Release

KIND = "DeleteOptions"
FINALIZERS = {"Orphan": "orphan", "Foreground": "foregroundDeletion"}
"""The finalizer with which the garbage collector carries out a propagation policy."""


class DeleteOptions(NamedTuple):
    """None is whatever the kind does by default."""

    grace_period: int | None = None
    propagation: str | None = None
    uid: str | None = None
    resource_version: str | None = None
    dry_run: bool = False
    orphan_dependents: bool | None = None
    """The older option, from which `propagation` follows."""
    given: Object | None = None
    """The options as the client has sent them, which webhooks and policies see."""

    @classmethod
    def of(cls, given: Object) -> DeleteOptions:
        """Read a DeleteOptions object. Raises ApiError."""
        orphans, policy = given.get("orphanDependents"), given.get("propagationPolicy")
        causes = [*dry_run_problems(given.get("dryRun") or ())]
        if orphans is not None and policy is not None:
            message = "orphanDependents and deletionPropagation cannot be both set"
            causes.append(invalid_value("propagationPolicy", policy, message))
        if policy not in (None, "Background", *FINALIZERS):
            causes.append(not_supported("propagationPolicy", policy, ("Foreground", "Background", "Orphan", "nil")))
        if causes:
            raise invalid_options("DeleteOptions", causes)
        if orphans is not None:
            policy = "Orphan" if orphans else "Background"
        grace = given.get("gracePeriodSeconds")
        if grace is not None and grace < 0:
            grace = 1
        wanted = given.get("preconditions") or {}
        return cls(grace, policy, wanted.get("uid"), wanted.get("resourceVersion"), bool(given.get("dryRun")), orphans, given)


def delete_options(request: Request, release: Release) -> DeleteOptions:
    """The options in the body, or in the query if there is no body. Raises ApiError."""
    if not request.body:
        return DeleteOptions.of(_from_query(request.query))
    try:
        return DeleteOptions.of(_from_body(request))
    except ApiError as error:
        if error.code == 400 and not release.has(Behaviour.BAD_DELETE_OPTIONS_REJECTED):
            raise ApiError(500, "", error.message) from None
        raise


def _from_body(request: Request) -> Object:
    value = value_of(request, "v1", KIND)
    try:
        options, _ = decode(value, "v1", KIND)
    except NotDecodable as error:
        raise bad_request(f"the body of the request is no {KIND}: {error}") from None
    if options["kind"] != KIND:
        raise bad_request(f"decoded object cannot be converted to {KIND}")
    return options


def _from_query(query: Mapping[str, str]) -> Object:
    given: Object = {"propagationPolicy": query["propagationPolicy"]} if "propagationPolicy" in query else {}
    if "gracePeriodSeconds" in query:
        try:
            given["gracePeriodSeconds"] = int(query["gracePeriodSeconds"])
        except ValueError:
            raise bad_request(f"gracePeriodSeconds: expected an integer, found {query['gracePeriodSeconds']!r}") from None
    if "orphanDependents" in query:
        given["orphanDependents"] = is_true(query, "orphanDependents")
    if "dryRun" in query:
        given["dryRun"] = [query["dryRun"]]
    return given
