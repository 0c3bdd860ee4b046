"""Sends one request script to a real API server, and turns the responses into the lines of a recording.

The server may be a cluster that is in use. So the script's namespace is replaced by a random name (naming.py), writes that do
not mention it are sent as dry runs, and everything that was created is noted for cleanup.py. The responses are normalized, and
values that differ between runs become placeholders (numbering.py).
"""

import json
import re
import time
from threading import Event
from typing import Any
from urllib.parse import unquote

from kubeproof.conformance.record.kubernetes.cleanup import NAMESPACES, POLL_S, Cleanup
from kubeproof.conformance.record.kubernetes.client import Client, HttpResponse, Watch
from kubeproof.conformance.record.kubernetes.foreign import OtherWriters, is_own_page
from kubeproof.conformance.record.kubernetes.numbering import Numbering
from kubeproof.conformance.record.kubernetes.ownership import Ownership
from kubeproof.conformance.record.kubernetes.retries import RETRY_S, TRANSIENT
from kubeproof.conformance.record.kubernetes.sender import Sender
from kubeproof.conformance.record.kubernetes.story import Line, RequestScript
from kubeproof.conformance.run.results.result import InvalidInput
from kubeproof.conformance.systems.kubernetes.objects.fields import Object, at
from kubeproof.conformance.systems.kubernetes.recorded_responses.apiserver.discovery import normalize_entries
from kubeproof.conformance.systems.kubernetes.recorded_responses.apiserver.references import (
    UnresolvedReference,
    resolve_references,
)

JSON = "application/json"
COLLECTION = re.compile(r"(?:/api/v1|/apis/[^/]+/[^/]+)(?:/namespaces/(?P<namespace>[^/]+))?/(?P<plural>[^/]+)")
FINALIZE = re.compile(rf"{NAMESPACES}/([^/]+)/finalize/?")
FROM_CACHE = re.compile(r"[?&](watch=(1|true)\b|resourceVersion=\d)")
FOR_ADMISSION = re.compile(
    r"/(resourcequotas|limitranges|\w+classes|serviceaccounts|\w*roles|\w*rolebindings|customresourcedefinitions)\b"
    r"|/admissionregistration\.|/namespaces/[^/]*$"
)
"""The resources that admission plugins, authorizers and the handler of custom resources read from an informer cache."""
TIMEOUT = re.compile(r"(?<=[?&]timeoutSeconds=)[1-9]\d*")
REQUEST_S = 0.02
"""The time that a request usually takes."""
CATCH_UP_S = 0.3
"""The time that such a cache is usually behind at most."""
PATIENT_CATCH_UP_S = 2.0
"""That time on a busy server. A watch then gets as much more time for its events."""
DISCOVERY_S = 2.0
"""How long after a change of a definition a discovery document is read again, if it is not yet the recorded one."""
PATIENT_DISCOVERY_S = 20.0
"""That time on a busy server."""
SERVICE_PREFIX = "10.96.0."
"""The start of the cluster IPs that scripts request."""
FAILURES_MAX = 3
"""After so many requests in a row without a response, the others are skipped."""


def estimate_seconds(script: RequestScript) -> float:
    """Return roughly how long a script takes. Most of that is spent in watches and pauses."""
    watches = sum(int(seconds) for line in script.lines for seconds in TIMEOUT.findall(line.step.path))
    pauses = sum(line.is_write and bool(FOR_ADMISSION.search(line.step.path)) for line in script.lines)
    return watches + CATCH_UP_S * pauses + REQUEST_S * len(script.lines)


class _Withheld(Exception):
    """A request is not sent, for the reason in the message."""


class ScriptRunner:
    """Sends a script with another `name` for its namespace, and reverses that in the responses.

    It does the same for the cluster IPs that the script requests, if those of the server start with another `service_prefix`.
    """

    def __init__(
        self, sender: Sender, ownership: Ownership, script: RequestScript, name: str, service_prefix: str, *, is_patient: bool
    ) -> None:
        self.script = script
        self._namespace = script.namespace
        self.name = name
        self._ownership = ownership
        self._service_prefix = service_prefix
        requested = re.findall(rf"{re.escape(SERVICE_PREFIX)}(\d+)", " ".join(line.text for line in script.lines))
        self._own_addresses = re.compile(rf'(?<="){re.escape(service_prefix)}(?=({"|".join(("0", *requested))})")')
        self._catch_up_s = PATIENT_CATCH_UP_S if is_patient else CATCH_UP_S
        self._extra_s = round(PATIENT_CATCH_UP_S) if is_patient else 0
        self._discovery_s = PATIENT_DISCOVERY_S if is_patient else DISCOVERY_S
        self._discovery_deadline = 0.0
        self._has_written = False
        """Whether it has sent a write since its last pause."""
        self._is_behind = False
        """Whether admission reads one of those writes from a cache."""
        self._client = Client(sender.access, self._translate_back)
        self.answers: dict[int, HttpResponse] = {}
        self._bodies: dict[int, Any] = {}
        self._unpaged: dict[int, Any] = {}
        """The whole collection of each page, which shows the objects of other writers."""
        self.marks: dict[int, dict[str, Any]] = {}
        """The fields that say why a request has no response, or a watch no events."""
        self._failures = 0
        self._opened: dict[str, Line] = {}
        self._cleanup = Cleanup([sender], ownership, RETRY_S)
        self._watches: dict[str, Watch] = {}
        self._stopped = Event()
        self._is_reading = False
        self.created: dict[str, Object] = {}
        """By their paths, the objects that it may have created, the oldest first. `run` drops those that are gone."""
        self.finalized: set[str] = set()
        """The namespaces that the script has finalized, whose content may outlive them."""

    def run(self) -> None:
        """Send the requests, and delete what they have created. Raises InvalidInput."""
        try:
            for line in self.script.lines:
                if not self._stopped.is_set():
                    self._replay(self.script.path, line)
        finally:
            for watch in self._watches.values():
                watch.end()
            self._client.close()
            found = self._cleanup.read(dict(reversed(self.created.items())))
            self.created = {each.path: each.value for each in reversed(found)}
            self._cleanup.start(sorted(found, key=lambda each: each.is_namespace))

    def stop(self) -> None:
        """Make `run` end early, from another thread. Only its response says what a write has created, so it waits for that."""
        self._stopped.set()
        if self._is_reading:
            self._client.interrupt()

    def _translate(self, text: str) -> str:
        return text.replace(self._namespace, self.name).replace(SERVICE_PREFIX, self._service_prefix)

    def _translate_back(self, text: str) -> str:
        return self._own_addresses.sub(SERVICE_PREFIX, text.replace(self.name, self._namespace))

    def _replay(self, path: str, line: Line) -> None:
        """Send a request, or close a watch. Raises InvalidInput."""
        step = line.step
        if step.close:
            self._close_watch(path, line)
            return
        if step.open_:
            self._opened[step.open_] = line
        if "skipped" in line.shown:
            self.marks[step.i] = {}
            return
        if self._failures >= FAILURES_MAX:
            self.marks[step.i] = {"skipped": "the server no longer responds"}
            return
        try:
            request = resolve_references([step.path, step.headers, step.body], self._bodies)
            response = self._send(line, *request)
            while self._may_be_outdated(line, response) and not self._stopped.wait(POLL_S):
                response = self._send(line, *request)
            self.answers[step.i] = response
            self._bodies[step.i] = self.answers[step.i].body
            self._failures = 0
        except UnresolvedReference as problem:
            if problem.request not in self.answers and problem.request not in self.marks:
                raise InvalidInput(path, line.number, f"cannot be recorded: {problem}") from None
            self.marks[step.i] = {"skipped": str(problem)}
        except _Withheld as reason:
            self.marks[step.i] = {"skipped": str(reason)}
        except InvalidInput as problem:
            self.marks[step.i] = {"failure": problem.gist.replace(self.name, self._namespace)}
            self._failures += 1

    def _may_be_outdated(self, line: Line, response: HttpResponse) -> bool:
        """Return whether a discovery document may not yet show the latest change of a definition."""
        if line.is_write or not line.step.entries or time.monotonic() >= self._discovery_deadline:
            return False
        code, body = line.recorded
        if code == response.code == 200 and at(body, "kind") != at(response.body, "kind"):
            return False  # No lag explains another kind of document.
        return (response.code, normalize_entries(response.body, line.step.entries)) != (code, body)

    def _close_watch(self, path: str, line: Line) -> None:
        step = line.step
        if step.close not in self._opened:
            raise InvalidInput(path, line.number, f"close: expected an open watch, got {step.close!r}")
        has_timeout = "timeoutSeconds=" in self._opened.pop(step.close).step.path
        watch = self._watches.pop(step.close, None)
        if watch is None:
            self.marks[step.i] = {"skipped": "the watch has not started"}
            return
        events = watch.end(self._extra_s)
        self.answers[step.i] = HttpResponse(200, events)
        self._bodies[step.i] = events
        if watch.was_ended and not has_timeout and not any(at(event, "type") for event in events):
            self.marks[step.i] = {"ended": True}

    def _send(self, line: Line, path: str, headers: dict[str, str], body: Any) -> HttpResponse:
        method = line.step.method
        is_write = line.is_write
        if body is None:
            text = ""
        elif isinstance(body, str):
            text = body
        else:
            text = json.dumps(body)
        headers = {"Accept": JSON} | ({"Content-Type": JSON} if text else {}) | headers
        if is_write and self._namespace not in f"{path} {text}":
            path += f"{'&' if '?' in path else '?'}dryRun=All"  # the object does not belong to this recording
        # A series of policies or webhooks needs only one pause, at its end.
        is_cached = bool(is_write and FOR_ADMISSION.search(path))
        if (self._has_written and FROM_CACHE.search(path)) or (self._is_behind and "/admissionregistration." not in path):
            self._stopped.wait(self._catch_up_s)
            self._has_written = self._is_behind = False
        self._has_written |= is_write
        path = self._translate(path)
        text = self._translate(text)
        headers = {name: self._translate(value) for name, value in headers.items()}
        if line.step.open_:
            watch = self._watches[line.step.open_] = self._client.watch(path, headers)
            return HttpResponse(watch.code)
        path = TIMEOUT.sub(lambda seconds: str(int(seconds[0]) + self._extra_s), path)
        if is_write:
            self._require_harmless(path)
        self._is_reading = not is_write
        if self._stopped.is_set():
            raise _Withheld("the recorder was interrupted")
        try:
            response = self._client.send(method, path, headers, text.encode() if text else None)
        except InvalidInput:
            self._note_created(line, path, body, None)
            raise
        finally:
            self._is_reading = False
        self._note_created(line, path, body, response)
        if response.code == 200 and is_own_page(line, self._namespace):
            self._unpaged[line.step.i] = self._client.send("GET", path.partition("?")[0], {"Accept": JSON}).body
        if not {name.lower() for name in headers} & {"authorization", "impersonate-user"}:
            _conceal_extra(response.body)
        self._is_behind |= is_cached and response.code < 300 and "dryRun" not in path
        if is_write and "/customresourcedefinitions" in path and response.code < 300:
            self._discovery_deadline = time.monotonic() + self._discovery_s
        return response

    def _require_harmless(self, path: str) -> None:
        """Raise _Withheld if a write would finalize a namespace that has objects of others, and so hide them in the store."""
        found = FINALIZE.fullmatch(path.partition("?")[0])
        if found and self.name in found[1] and "dryRun=All" not in path:
            if not self._cleanup.may_finalize(found[1]):
                raise _Withheld("the namespace may have objects of others")
            self.finalized.add(found[1])

    def _note_created(self, line: Line, url: str, sent: Any, response: HttpResponse | None) -> None:
        """Note the object that a request has created. After a timeout or an error of the server, it may exist all the same."""
        method = line.step.method
        path = unquote(url.partition("?")[0].rstrip("/"))
        if response and (response.code == 201 or (response.code, method) == (200, "POST")):
            value = response.body
        elif response is None or (response.code in TRANSIENT and response.code != 429):
            may_create = method in ("POST", "PUT") or "apply-patch" in str(line.step.headers)
            value = {"metadata": {key: at(sent, "metadata", key) for key in ("name", "finalizers")}} if may_create else None
        else:
            return
        collection, name = (path, at(value, "metadata", "name")) if method == "POST" else path.rsplit("/", 1)
        target = COLLECTION.fullmatch(collection)
        if not (target and isinstance(value, dict) and isinstance(name, str)) or collection.endswith("reviews"):
            return
        name = name.replace(self._namespace, self.name)
        path = f"{collection}/{name}"
        uid = at(value, "metadata", "uid")
        is_dry_run = "dryRun=All" in url
        # Without a new uid, only the random name shows that an object is the script's. A faulty server may store a dry run.
        if (self.name in path and (uid or not is_dry_run)) or (uid and response and response.code == 201):
            self.created.pop(path, None)
            self.created[path] = value
            self._ownership.note(target["plural"], target["namespace"] or "", name, uid)

    def list_lines(self) -> list[dict[str, Any]]:
        """Return each request with its normalized response."""
        lines = self.script.lines
        others = OtherWriters(self.script, self._bodies)
        concealed = [others.conceal(line, self._bodies.get(line.step.i), self._unpaged.get(line.step.i)) for line in lines]
        responses = [normalize_entries(body, line.step.entries) for line, (body, _) in zip(lines, concealed, strict=True)]
        numbering = Numbering(responses, "\n".join(json.dumps(line.shown) for line in lines))
        recorded = []
        for line, response, (_, foreign) in zip(lines, responses, concealed, strict=True):
            shown = line.shown | self.marks.get(line.step.i, {})
            if line.step.i in self.answers:
                code, body, warnings = self.answers[line.step.i]
                message = body.get("message") if isinstance(body, dict) and body.get("kind") == "Status" else None
                messages = {name: text for name, text in (("message", message), ("warnings", warnings)) if text}
                shown |= {"code": code, "answer": numbering.substitute(response)} | messages
                shown |= {"foreign": numbering.substitute(foreign)} if foreign else {}
                if line.step.method == "DELETE" and code < 300 and "dryRun" not in json.dumps(line.shown):
                    numbering.note_deletion(response)
            recorded.append(shown)
        return recorded


def _conceal_extra(review: Any) -> None:
    """Mask what an authenticator has added to the recorder's user. Clouds put signed assertions and the IDs of keys there."""
    extra = at(review, "status", "userInfo", "extra")
    if isinstance(extra, dict):
        extra.update({name: ["<extra>"] for name in extra})
