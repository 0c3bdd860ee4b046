"""The schema of an API server's trace: requests, responses, watch events, webhook calls and compactions.

`kubeproof serve` writes these events to a Run file (docs/run-format.md), and run.py replays them for `kubeproof check`. Events
that belong to one request have the same `number`.

The header has the `system` `apiserver`, and `Options`. Its `revision` is 1 if the store had no objects, and `admin_token_sha256`
is the hash of the token in the kubeconfig, by which TokenReviews recognise that token. The server handles requests one after the
other, except while one waits for a webhook.

- `request`: the client is the actor. `body` is a JSON value if the client sent JSON without spaces, a string if it sent other
  text, and `{"base64": TEXT}` if it sent binary data. The administrator's token is omitted. A request with the token of another
  cluster has the `authorization` `rejected`, and no body.
- `response`: the body is omitted for a watch, and if it has more than 4 MiB.
- `event`: the watch that this request opened delivers a change. The watches of the control plane's own components are not
  recorded.
- `webhook-request`: the server calls a webhook for this request or watch. A request with `skips_webhooks` calls none.
- `webhook-response`: the outcome `responded` has a `code`, and the body in `text`. The outcomes `failed`, `skipped` and `late`
  have the reason in `text`.
- `compact`: the server removes the states before this revision from its store.
"""

from typing import Annotated, Any

from msgspec import UNSET, Meta, Struct, UnsetType

from kubeproof.impl.apiserver.access import Authorization
from kubeproof.impl.apiserver.webhook_calls import Outcome
from kubeproof.impl.release import Release

Natural = Annotated[int, Meta(ge=0, le=2**63 - 1)]


class _Strict(Struct, forbid_unknown_fields=True, omit_defaults=True):
    """Unknown fields are errors."""


class Options(Struct, kw_only=True):
    """The options of the header: what the server's choices, its clock and its objects begin with."""

    seed: Natural
    time: str
    revision: Natural = 1
    authorization: Authorization = "AlwaysAllow"
    admin_token_sha256: str = ""
    release: Release | UnsetType = UNSET
    """The release of Kubernetes that was served. Runs of the former mix lack it, and its API server was that of the default."""
    hides_values: bool | UnsetType = UNSET
    """Whether confidential values are placeholders."""
    coordinates_elections: bool | UnsetType = UNSET
    """Whether the feature gate CoordinatedLeaderElection is on."""
    exact_definitions: bool = False
    """Runs of earlier releases lack it. Their server was wrong about some details of CustomResourceDefinitions."""
    exact_grace_periods: bool = False
    """Runs of earlier releases lack it. Their server let a shortened grace period end in the past."""


class _Event(_Strict, kw_only=True, tag_field="action"):
    actor: str
    time_ms: Natural | None = None


class RequestArgs(_Strict, kw_only=True):
    """`time` is that of the server, as metadata shows it. `body` is a JSON value, or a text if it is written in another way."""

    number: Natural
    time: str
    method: str
    path: str
    headers: dict[str, str] = {}
    body: Any = UNSET
    skips_webhooks: bool = False
    """The client is inside of the server, and cannot wait."""


class Request(_Event, kw_only=True, tag="request"):
    """A client sends a request. It gets its response before the next one, unless it waits for webhooks."""

    args: RequestArgs


class ResponseArgs(_Strict, kw_only=True):
    """A body that is very large, or that of a watch, is omitted."""

    number: Natural
    code: int
    body: Any = UNSET


class Response(_Event, kw_only=True, tag="response"):
    """The server responds to a request."""

    args: ResponseArgs


class WatchEventArgs(_Strict, kw_only=True):
    """`number` is that of the request that has opened the watch."""

    number: Natural
    time: str
    type: str
    object: Any


class WatchEvent(_Event, kw_only=True, tag="event"):
    """A watch shows a change."""

    args: WatchEventArgs


class WebhookRequestArgs(_Strict, kw_only=True):
    """`number` is that of the request, or of the watch, that waits. A body that is very large is omitted."""

    number: Natural
    webhook: str
    url: str
    body: Any = UNSET


class WebhookRequest(_Event, kw_only=True, tag="webhook-request"):
    """The server calls a webhook."""

    args: WebhookRequestArgs


class WebhookResponseArgs(_Strict, kw_only=True):
    """`text` is the body of the response, or the reason why there is none."""

    number: Natural
    outcome: Outcome
    code: int = 0
    text: str


class WebhookResponse(_Event, kw_only=True, tag="webhook-response"):
    """A call has ended. The results of calls that were made together follow each other, in the order of the calls."""

    args: WebhookResponseArgs


class CompactArgs(_Strict, kw_only=True):
    revision: Natural


class Compact(_Event, kw_only=True, tag="compact"):
    """The server removes the states of its store before a revision."""

    args: CompactArgs


Event = Request | Response | WatchEvent | WebhookRequest | WebhookResponse | Compact
