"""Serves `kubectl logs` and `kubectl exec` for the pods of `kubeproof serve`, in the role of the kubelet.

No container really runs, so the output is scripted by a stand-in (impl/node/stand_in.py). application.py calls this module
after the API server has authorized and validated the request. It checks the container's state, applies options such as
`tailLines` and `follow`, and reports errors in the kubelet's words.
"""

import asyncio
import re
from collections.abc import Callable, Mapping
from typing import Any, NamedTuple

from kubeproof.conformance.serve.http import Receive, Send, send_head, wait_until_closed
from kubeproof.conformance.serve.remote_command import send_result
from kubeproof.impl.apiserver.actions.streams import FLAGS
from kubeproof.impl.apiserver.errors import ApiError, bad_request
from kubeproof.impl.apiserver.messages import Request, Response
from kubeproof.impl.apiserver.strategy import Object
from kubeproof.impl.node.stand_in import StandIn

PATH = re.compile("(/api/v1/namespaces/[^/]+/pods/[^/]+)/(log|exec)")
ACCEPTED = {"log": 200, "exec": 501}
"""The codes with which the API server ends its part (impl/apiserver/actions/streams.py)."""
POLL_S = 0.25


class Container(NamedTuple):
    """A container of a pod, with its specification and its status."""

    pod: Object
    spec: Object
    status: Object

    def __str__(self) -> str:
        return f'container "{self.spec["name"]}" in pod "{self.pod["metadata"]["name"]}"'


class PodStreams:
    """Responds with the texts of a stand-in. `handle` reads from the API server."""

    def __init__(self, stand_in: StandIn, handle: Callable[[Request], Response]) -> None:
        self._stand_in = stand_in
        self._handle = handle
        self.is_stopping = False

    async def serve(self, request: Request, code: int, scope: Mapping[str, Any], receive: Receive, send: Send) -> bool:
        """Serve a `log` or `exec` request whose `code` shows that the API server has accepted it.

        Return whether it was served. Raises ApiError.
        """
        found = PATH.fullmatch(request.path)
        if not found or code != ACCEPTED[found[2]]:
            return False
        path = found[1]
        name = request.query.get("container", "")
        container = self._find_container(path, name)
        if container is None:
            return False
        if found[2] == "exec":
            await self._execute(container, request, scope)
            return True
        text = self._read_logs(container, request)
        await send_head(send, Response(200), "text/plain")
        await send({"type": "http.response.body", "body": text, "more_body": True})
        if request.is_set("follow") and not request.is_set("previous"):
            closed = asyncio.ensure_future(wait_until_closed(receive))
            while not (self.is_stopping or closed.done()) and _is_running(self._find_container(path, name)):
                await asyncio.wait([closed], timeout=POLL_S)
            closed.cancel()
        await send({"type": "http.response.body"})
        return True

    def _find_container(self, path: str, name: str) -> Container | None:
        """Return the container of this name, or the only one. Return None if no kubelet has reported it."""
        response = self._handle(Request("GET", path))
        if response.code != 200:
            return None
        pod = response.body
        name = name or pod["spec"]["containers"][0]["name"]
        specs = (*pod["spec"].get("initContainers", ()), *pod["spec"]["containers"])
        statuses = (*pod["status"].get("initContainerStatuses", ()), *pod["status"].get("containerStatuses", ()))
        pairs = ((spec, status) for spec in specs for status in statuses if spec["name"] == status["name"] == name)
        return next((Container(pod, *pair) for pair in pairs), None)

    def _read_logs(self, container: Container, request: Request) -> bytes:
        """Return the logs of the current or the previous run (kubelet.go, validateContainerLogStatus)."""
        state = container.status.get("state", {})
        previous = container.status.get("lastState", {}).get("terminated")
        run = previous if request.is_set("previous") else state.get("running") or state.get("terminated") or previous
        if run is None and request.is_set("previous"):
            raise bad_request(f"previous terminated {container} not found")
        if run is None:
            reason = state.get("waiting", {}).get("reason", "")
            if reason == "ImagePullBackOff":
                reason = "trying and failing to pull image"
            raise bad_request(f"{container} is waiting to start: {reason}")
        prefix = f"{run.get('startedAt')} " if request.is_set("timestamps") else ""
        lines = [prefix + line for line in self._stand_in.logs(container.pod, container.spec).splitlines(keepends=True)]
        tail = _parse_count(request.query, "tailLines")
        text = "".join(lines if tail is None else lines[max(0, len(lines) - tail) :])
        return text.encode(errors="replace")[: _parse_count(request.query, "limitBytes")]

    async def _execute(self, container: Container, request: Request, scope: Mapping[str, Any]) -> None:
        if not _is_running(container):
            raise ApiError(
                500, "InternalError", f'unable to upgrade connection: container not found ("{container.spec["name"]}")'
            )
        flags = {name for name in FLAGS if request.is_set(name)}
        headers: dict[str, str] = {}
        for name, value in scope["headers"]:  # client-go repeats a header for each protocol that it offers
            headers[name.decode("latin-1")] = f"{headers.get(name.decode('latin-1'), '')},{value.decode('latin-1')}".lstrip(",")
        result = self._stand_in.execute(container.pod, container.spec, request.command)
        await send_result(result, flags, headers, scope.get("take_over"))


def _is_running(container: Container | None) -> bool:
    return container is not None and "running" in container.status.get("state", {})


def _parse_count(query: Mapping[str, str], name: str) -> int | None:
    text = query.get(name)
    if text is not None and not re.fullmatch("[0-9]{1,18}", text):
        raise bad_request(f"{name}: expected a number that is not negative, got {text!r}")
    return None if text is None else int(text)
