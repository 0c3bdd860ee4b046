"""Reads a request script: the API requests that record.py sends to a real server.

A script has the same NDJSON format as a recording of an API server (`kubernetes-answers`), and its responses are not compared.
So a recording of one server can be repeated on another, unless it restarts the server or compacts its store, which a client
cannot do.

The first line is the header `{"format":"kubernetes-answers","version":1,"of":"api","namespace":"mine"}`, which names the
namespace that the script creates. Each further line is a request with `i` (its number), `method` and `path`, and optionally
`headers` and `body`.

- A request can use an earlier response. For example, `{{3:metadata/uid}}` stands for that field of the response to request 3.
- A watch with `"open": "NAME"` stays open until a line such as `{"i": 9, "close": "NAME"}`. Any other watch needs
  `timeoutSeconds`.
- A request for a discovery document may have `"entries"`: the groups, or the resources of a version, that are recorded and
  compared. A server updates these documents asynchronously. So for some seconds after a change of a CustomResourceDefinition,
  the request is repeated until it gets the `code` and the `answer` of its line.
- To protect your cluster, a write is sent as a dry run unless its path or its body contains the name of the script's namespace.
- Timestamps before 2026 are taken to come from the script, and later ones from the server.
- On a whole cluster, pods, volume claims, load balancers and Ingresses are changed so that nothing acts on them (inert.py).
- Requests that would harm the server, or that the reference cannot follow, are omitted (obstacles.py).
- The reference's calls to webhooks always fail.

The recorder adds some marks. `skipped` is a request that it has not sent, `failure` is a request without a response, and `ended`
is a watch that the server closed without an event. `foreign` names what other writers have stored (foreign.py). The recorder also
writes into the header how the server is configured (profile.py).

A file may have several scripts. Each starts with request 0, which has `"script": {"name": ..., "theme": ..., "namespace": ...}`.
"""

import json
from typing import Any, Literal, NamedTuple

import msgspec
from msgspec import Struct, field

from kubeproof.conformance.run.reading.ndjson import LineDecoder, explain_validation_error, read_blocks, split_first_line
from kubeproof.conformance.run.results.result import InvalidInput
from kubeproof.conformance.systems.kubernetes.recorded_responses.apiserver.api import Script

ANSWERS = ("code", "answer", "message", "warnings", "skipped", "failure", "ended", "foreign", "unconfirmed", "script")
"""The fields of a line that come from the server."""


class Header(Struct):
    """The fields of the first line that matter here."""

    format: Literal["kubernetes-answers"]
    version: Literal[1]
    of: Literal["api"]
    namespace: str = ""
    name: str = ""
    theme: str = ""


class Step(Struct):
    """A request, or the end of a watch. `i` is its number."""

    i: int
    method: str = ""
    path: str = ""
    headers: dict[str, str] = {}
    body: Any = None
    entries: tuple[str, ...] = ()
    open_: str = field(name="open", default="")
    close: str = ""


class Line(NamedTuple):
    """A line of a script. `shown` has the fields that do not come from the server, which the new recording copies."""

    number: int
    step: Step
    shown: dict[str, Any]
    recorded: tuple[Any, Any] = (None, None)
    """The status and the body that an earlier server has sent, if the script is a recording."""

    @property
    def is_write(self) -> bool:
        return self.step.method not in ("", "GET", "HEAD")

    @property
    def text(self) -> str:
        """The path and the body."""
        return f"{self.step.path} {json.dumps(self.step.body)}"

    def change(self, **fields: Any) -> Line:
        """Return the line with other values in some of its fields."""
        return self._replace(step=msgspec.structs.replace(self.step, **fields), shown=self.shown | fields)

    def omit(self, reason: str) -> Line:
        """Return a line that is recorded, but not sent."""
        return self._replace(shown=self.shown | {"skipped": reason})


class RequestScript(NamedTuple):
    """A script of the file `path`. Names start with the namespace's, so replacing it renames them, too."""

    path: str
    header: dict[str, Any]
    identity: Script
    lines: list[Line]

    @property
    def namespace(self) -> str:
        return self.identity.namespace


class NeedsServerAccess(InvalidInput):
    """A script restarts the server or compacts its store."""


def read_request_scripts(path: str) -> list[RequestScript]:
    """Read a file, also a compressed one. Raises InvalidInput."""
    number, text, blocks = split_first_line(read_blocks(path))
    header = LineDecoder[Header](path, Header).decode_line(text, number)
    assert header is not None
    scripts = [RequestScript(path, msgspec.json.decode(text), Script(header.name, header.theme, header.namespace), [])]
    decoder = LineDecoder[dict[str, Any]](path, dict[str, Any], number + 1)
    for block in blocks:
        for first, objects in decoder.decode(block):
            for line, fields in enumerate(objects, first):
                if fields is None:
                    continue
                if "script" in fields:
                    scripts.append(scripts[0]._replace(identity=_convert(path, line, fields["script"], Script), lines=[]))
                scripts[-1].lines.append(_parse_line(path, line, fields))
    scripts = [script for script in scripts if script.lines and not script.identity.repeats] or scripts[:1]
    if not all(script.namespace for script in scripts):
        raise InvalidInput(path, number, "namespace: expected the name of the namespace that the script creates")
    return scripts


def _convert[Part: Struct](path: str, number: int, value: Any, type_: type[Part]) -> Part:
    try:
        return msgspec.convert(value, type_)
    except msgspec.ValidationError as error:
        raise InvalidInput(path, number, explain_validation_error(str(error), type_)) from None


def _parse_line(path: str, number: int, value: dict[str, Any]) -> Line:
    for name, what in (("restart", "is restarted"), ("compact", "compacts its store")):
        if name in value:
            raise NeedsServerAccess(path, number, f"cannot be recorded: the server {what} here, which clients cannot request")
    step = _convert(path, number, value, Step)
    if not step.method and not step.close:
        raise InvalidInput(path, number, "expected method or close")
    shown = {name: content for name, content in value.items() if name not in ANSWERS}
    return Line(number, step, shown, (value.get("code"), value.get("answer")))
