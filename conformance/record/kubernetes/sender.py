"""Sends requests whose responses are not recorded, such as those of the cleanup. A failure is a response like any other."""

import json
from queue import Empty, LifoQueue

from kubeproof.conformance.record.kubernetes.client import Client
from kubeproof.conformance.record.kubernetes.kubeconfig import Access
from kubeproof.conformance.record.kubernetes.retries import NO_RESPONSE, RETRY_AFTER, RETRY_S, send_with_retries
from kubeproof.conformance.run.results.result import InvalidInput
from kubeproof.conformance.systems.kubernetes.objects.fields import Object
from kubeproof.impl.apiserver.messages import Request, Response


class Sender:
    """A client that threads can share."""

    def __init__(self, access: Access) -> None:
        self.access = access
        self._idle: LifoQueue[Client] = LifoQueue()

    def close(self) -> None:
        """Close all connections."""
        while not self._idle.empty():
            self._idle.get().close()

    def send(self, request: Request, retry_s: float = RETRY_S) -> Response:
        """Send a request, and repeat it for some time after a transient failure."""
        return send_with_retries(self.send_once, request, retry_s)

    def send_once(self, request: Request) -> Response:
        """Send a request once. The body of the response is always a mapping, and its code may be `NO_RESPONSE`."""
        try:
            client = self._idle.get_nowait()
        except Empty:
            client = Client(self.access, follows_redirects=True)
        headers = {"Accept": "application/json", **request.headers}
        try:
            with client.request(request.method, request.url, headers, request.body or None) as response:
                pause = {RETRY_AFTER: response.headers[RETRY_AFTER]} if RETRY_AFTER in response.headers else {}
                return Response(response.status, _parse_body(response.read()), headers=pause)
        except InvalidInput as error:
            return Response(NO_RESPONSE, {"message": error.args[-1]})
        finally:
            self._idle.put(client)


def _parse_body(data: bytes) -> Object:
    try:
        body = json.loads(data)
    except ValueError:
        body = None
    return body if isinstance(body, dict) else {"message": data.decode(errors="replace")}
