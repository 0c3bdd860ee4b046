"""The API server: answers requests about objects (apiserver, pkg/endpoints/handlers)."""

from collections.abc import Iterable
from dataclasses import replace

from kubeproof.impl.apiserver import metadata, reads, representation
from kubeproof.impl.apiserver.access import OPEN, Access
from kubeproof.impl.apiserver.actions import action_of
from kubeproof.impl.apiserver.admission import AllPlugins
from kubeproof.impl.apiserver.authentication import authenticated
from kubeproof.impl.apiserver.authorization.authorizer import ALWAYS_ALLOW
from kubeproof.impl.apiserver.authorization.rbac import Rbac
from kubeproof.impl.apiserver.authorization.request_info import attributes_of
from kubeproof.impl.apiserver.bodies import named, object_of
from kubeproof.impl.apiserver.bugs import NO_BUGS, Bugs
from kubeproof.impl.apiserver.context import Context
from kubeproof.impl.apiserver.custom.served import ServedKinds
from kubeproof.impl.apiserver.delete_options import delete_options
from kubeproof.impl.apiserver.deletion import delete
from kubeproof.impl.apiserver.errors import ApiError, TooEarly, no_such_address, quoted
from kubeproof.impl.apiserver.impersonation import acting_user
from kubeproof.impl.apiserver.messages import OwnWarning, Request, Response
from kubeproof.impl.apiserver.patches import patch
from kubeproof.impl.apiserver.paths import Directory, Target
from kubeproof.impl.apiserver.registry.kinds import KINDS
from kubeproof.impl.apiserver.registry.lease_candidate import COORDINATED_KINDS
from kubeproof.impl.apiserver.representation import Representation
from kubeproof.impl.apiserver.routes import require_route, verb_of
from kubeproof.impl.apiserver.schema import encode
from kubeproof.impl.apiserver.settings import DEFAULT_SETTINGS, Settings
from kubeproof.impl.apiserver.storage import ObjectTooLarge, Operation, WatchCaches
from kubeproof.impl.apiserver.strategy import Kind, Object
from kubeproof.impl.apiserver.users import ADMIN, MASTERS, User
from kubeproof.impl.apiserver.watch import Watch
from kubeproof.impl.apiserver.write_options import read_options
from kubeproof.impl.apiserver.writes import create, not_found, update, update_or_create
from kubeproof.impl.release import Behaviour

CONNECTIONS = "pods/attach", "pods/exec", "pods/portforward"
NOT_ENFORCED = "kubeproof allows everything to {user} and to all other users: start it with --authorization RBAC to enforce roles"


class ApiServer:
    """Serves the objects of one store. Whoever runs it passes the events of the store to its `caches`, its only state."""

    def __init__(
        self,
        caches: WatchCaches,
        kinds: Iterable[Kind] = KINDS,
        bugs: Bugs = NO_BUGS,
        access: Access = OPEN,
        settings: Settings = DEFAULT_SETTINGS,
    ) -> None:
        self.caches = caches
        self.admission = AllPlugins(caches, lambda: self.directory.kinds, settings)
        self.access = access
        self.settings = settings
        self._authorizer = Rbac(caches) if access.authorization == "RBAC" else ALWAYS_ALLOW
        self._warns_of_roles = access.authorization == "AlwaysAllow"
        self._bugs = bugs
        if settings.coordinates_elections:
            kinds = (*kinds, *COORDINATED_KINDS)
        self._kinds = ServedKinds(
            [kind for kind in kinds if kind.api_version not in settings.disabled_versions], settings.release
        )
        self._accepted_tokens: dict[tuple[str, ...], tuple[str, User, list[str]]] = {}

    @property
    def directory(self) -> Directory:
        """The kinds that are served now."""
        return self._kinds.at(self.caches).directory

    def serves(self, path: str) -> bool:
        """Whether something is served at a path."""
        return self.directory.target(path) is not None

    def handle(self, request: Request, context: Context) -> Operation[Response]:
        """Answer a request. The body of the answer to a watch is a Watch."""
        try:
            context.bugs, context.accepted_tokens = self._bugs, self._accepted_tokens
            context.authorizer, context.admin_token_sha256 = self._authorizer, self.access.admin_token_sha256
            context.settings = self.settings
            context = yield from authenticated(request, context)
            context = _authorized(request, context)
            served = self._kinds.at(self.caches)
            if found := served.discovery.answer(request):
                return found
            target = served.directory.target(request.path)
            if target is None:
                if not self.directory.is_of_group(request.path):
                    return Response(404, "404 page not found\n")
                outer = self.directory.target(request.path.rpartition("/")[0])
                if outer and outer.name and outer.kind.strategy.is_custom:
                    raise not_found(outer)
                raise no_such_address()
            if self._warns_of_roles and MASTERS not in context.user.groups:
                self._warns_of_roles = False
                context.warnings.append(OwnWarning(NOT_ENFORCED.format(user=quoted(context.user.name))))
            if deprecation := target.kind.strategy.deprecation:
                context.warnings.append(deprecation)
            code, body = yield from self._answered(request, target, context)
            return Response(code, body, _distinct(context.warnings), awaited_version=context.awaited_version)
        except ObjectTooLarge as error:
            return Response(500, ApiError(500, "", str(error)).status(), _distinct(context.warnings))
        except ApiError as error:
            headers = {"Retry-After": str(error.retry_after)} if error.retry_after else {}
            awaited = error.version if isinstance(error, TooEarly) else 0
            return Response(error.code, error.status(), _distinct(context.warnings), headers, awaited, error.denied_verb)

    def _answered(self, request: Request, target: Target, context: Context) -> Operation[tuple[int, Object | Watch]]:
        action = action_of(target)
        verb = "" if action else verb_of(request, target)
        require_route(request, target)
        read_options(context, request)
        if action is not None:
            code, value = yield from action(self.admission, target, request, context)
            return code, encode(value) if isinstance(value, dict) else value
        show = representation.wanted(request, target.kind, context.now, verb, context.settings.release.minor)
        match verb:
            case "get":
                return 200, representation.shown((yield from reads.get(self.caches, request, target, context)), show)
            case "list":
                return 200, reads.shown((yield from reads.listed(self.caches, request, target, context)), target, show)
            case "watch":
                return 200, (yield from reads.watch(self.caches, request, target, show, context))
            case "create":
                value = object_of(request, target, context)
                metadata.wipe(value)
                return 201, representation.shown((yield from create(target, value, self.admission, context)), show)
            case "update":
                code, value = yield from self._replace(request, target, context)
                return code, representation.shown(value, show)
            case "patch":
                code, value = yield from patch(request, target, self.admission, context)
                return code, representation.shown(value, show)
            case "delete":
                options = delete_options(request, context.settings.release)
                value, is_gone = yield from delete(target, options, self.admission, context)
                return 200 if is_gone or options.orphan_dependents is not False else 202, representation.shown(value, show)
        return 200, (yield from self._delete_collection(request, target, context, show))

    # ---- writes

    def _replace(self, request: Request, target: Target, context: Context) -> Operation[tuple[int, Object]]:
        read = [named(object_of(request, target, context), target)]

        def value(_old: Object | None) -> Object:
            """The object of the request. It is read again if it has to be written again, since writing changes it."""
            return read.pop() if read else object_of(request, target, context)

        if target.kind.strategy.creates_by_put and not target.subresource:
            return (yield from update_or_create(target, value, self.admission, context))
        return 200, (yield from update(target, value, self.admission, context))

    def _delete_collection(self, request: Request, target: Target, context: Context, show: Representation) -> Operation[Object]:
        """Delete the objects one by one, in the order of names. Returns the list of them as it was before."""
        options = delete_options(request, context.settings.release)
        found = yield from reads.listed(self.caches, request, target, context)
        for item in found.items:
            try:
                yield from delete(target._replace(name=item["metadata"]["name"]), options, self.admission, context)
            except ApiError as error:
                if error.code != 404:
                    raise
        return reads.shown(found, target, show)


def _authorized(request: Request, context: Context) -> Context:
    """The context with the user who acts. Raises ApiError if that user may not make the request."""
    user = acting_user(request, context.user, context.authorizer)
    if user is ADMIN:
        return context
    attributes = attributes_of(request, user)
    context.authorizer.require(attributes)
    is_connection = not attributes.group and attributes.full_resource in CONNECTIONS
    if is_connection and context.settings.release.has(Behaviour.WEBSOCKETS_NEED_CREATE):
        # WebSockets open with GET, which must not suffice to run commands (kubernetes, pkg/registry/core/pod/rest/authorize.go).
        context.authorizer.require(attributes._replace(verb="create"))
    return replace(context, user=user)


def _distinct(warnings: list[str]) -> tuple[str, ...]:
    """A write that was tried again after a conflict has met its warnings twice."""
    return tuple(dict.fromkeys(warnings)) if warnings else ()
