"""Stands for a fork with a bug: runs an unmodified component behind a proxy on loopback, which rewrites its traffic.

usage: fork.py BUG COMMAND...    It needs only the standard library, so that it starts quickly.
"""

import base64
import json
import os
import re
import ssl
import subprocess
import sys
from contextlib import closing, suppress
from http.client import HTTPException, HTTPSConnection
from http.server import BaseHTTPRequestHandler, ThreadingHTTPServer
from pathlib import Path
from threading import Thread
from urllib.parse import urlsplit


class Release:
    """A component without a bug. The others change the bodies of its requests, or the objects that it receives."""

    def rewrite_request(self, method, body):
        pass

    def rewrite_object(self, path, value):
        pass


class DeletionByName(Release):
    """Deletions have no precondition."""

    def rewrite_request(self, method, body):
        if method == "DELETE":
            body.pop("preconditions", None)


class LostFinalizer(Release):
    """A patch that removes one finalizer removes all."""

    def rewrite_request(self, method, body):
        if method == "PATCH" and "finalizers" in body.get("metadata", {}):
            body["metadata"]["finalizers"] = None


class ExceededSurge(Release):
    """Each Deployment may surge by one more pod."""

    def rewrite_object(self, path, value):
        if "/deployments" in path and "rollingUpdate" in value.get("spec", {}).get("strategy", {}):
            value["spec"]["strategy"]["rollingUpdate"]["maxSurge"] += 1


class IgnoredBudget(Release):
    """Each disruption budget seems to allow a disruption."""

    def rewrite_object(self, path, value):
        if path.endswith("/poddisruptionbudgets") and "status" in value:
            value["status"]["disruptionsAllowed"] = 1


class UncountedPods(Release):
    """A running pod seems to request nothing."""

    def rewrite_object(self, path, value):
        if path.endswith("/pods") and value.get("status", {}).get("phase") == "Running":
            for container in (*value["spec"]["containers"], *value["status"]["containerStatuses"]):
                container["resources"] = {}
                container.pop("allocatedResources", None)


class ResetVictim(Release):
    """A victim of preemption gets the phase of its preemptor (kubernetes#126644)."""

    def rewrite_request(self, method, body):
        if method == "PATCH" and "PreemptionByScheduler" in json.dumps(body):
            body["status"]["phase"] = "Pending"


BUGS = {bug.__name__: bug() for bug in (Release, *Release.__subclasses__())}


class Proxy(ThreadingHTTPServer):
    """Forwards plain HTTP to the API server of a kubeconfig."""

    request_queue_size = 128  # all informers connect at the same time

    def __init__(self, bug, kubeconfig):
        super().__init__(("127.0.0.1", 0), Forwarder)
        self.bug = bug
        self.address = urlsplit(read_field(kubeconfig, "server")).netloc
        self.token = read_field(kubeconfig, "token")
        authority = base64.b64decode(read_field(kubeconfig, "certificate-authority-data"))
        self.tls = ssl.create_default_context(cadata=authority.decode())

    def write_kubeconfig(self, file):
        cluster = {"name": "proxy", "cluster": {"server": f"http://127.0.0.1:{self.server_port}"}}
        context = {"name": "proxy", "context": {"cluster": "proxy"}}
        file.write_text(json.dumps({"clusters": [cluster], "contexts": [context], "current-context": "proxy"}))


class Forwarder(BaseHTTPRequestHandler):
    """Serves one connection of the component by one to the API server."""

    protocol_version = "HTTP/1.1"
    disable_nagle_algorithm = True

    def handle(self):
        self.upstream = HTTPSConnection(self.server.address, context=self.server.tls)
        with closing(self.upstream), suppress(OSError, HTTPException):
            super().handle()

    def forward(self):
        path = urlsplit(self.path).path
        body = self.rfile.read(int(self.headers.get("Content-Length", 0)))
        if body.startswith(b"{"):
            value = json.loads(body)
            self.server.bug.rewrite_request(self.command, value)
            body = json.dumps(value).encode()
        headers = {name: self.headers[name] for name in ("Accept", "Content-Type", "User-Agent") if name in self.headers}
        self.upstream.request(self.command, self.path, body, headers | {"Authorization": f"Bearer {self.server.token}"})
        response = self.upstream.getresponse()

        self.send_response_only(response.status)
        self.send_header("Content-Type", response.headers["Content-Type"])
        self.send_header("Transfer-Encoding", "chunked")
        self.end_headers()
        documents = response if "watch=true" in self.path else [response.read()]
        for document in documents:
            self.send_chunk(self.rewrite_response(path, document))
        self.send_chunk(b"")

    do_GET = do_POST = do_PUT = do_PATCH = do_DELETE = forward  # noqa: N815

    def rewrite_response(self, path, document):
        """Rewrite an object, a list, or an event of a watch."""
        if not document.startswith(b"{"):
            return document
        value = json.loads(document)
        for item in value.get("items") or [value.get("object", value)]:
            self.server.bug.rewrite_object(path, item)
        return json.dumps(value).encode() + b"\n"

    def send_chunk(self, data):
        self.wfile.write(b"%x\r\n%s\r\n" % (len(data), data))


def read_field(kubeconfig, name):
    return re.search(rf'\b{name}"?: "?([^\s",]+)', kubeconfig)[1]


def main(bug, *command):
    original = Path(os.environ["KUBECONFIG"])
    proxy = Proxy(BUGS[bug], original.read_text())
    kubeconfig = original.with_name("proxy")
    proxy.write_kubeconfig(kubeconfig)
    Thread(target=proxy.serve_forever, args=(None,), daemon=True).start()
    return subprocess.call([*command, f"--kubeconfig={kubeconfig}", "--kube-api-content-type=application/json"])


if __name__ == "__main__":
    sys.exit(main(*sys.argv[1:]))
