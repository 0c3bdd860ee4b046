"""Servers on loopback: one for files, charts and git's `http-backend`, a proxy, and Debian's docker-registry."""

import gzip
import json
import os
import re
import select
import socket
import subprocess
import tarfile
from base64 import b64encode
from contextlib import contextmanager, suppress
from hashlib import sha256
from http.server import BaseHTTPRequestHandler, ThreadingHTTPServer
from io import BytesIO
from socketserver import StreamRequestHandler, ThreadingTCPServer
from threading import Thread

from kubeproof.conformance.record.etcd.server import find_free_ports
from tests.conformance.cli.test_repositories import CHART
from tests.conformance.manifests.reading.test_reading import BOTH
from tests.packaging.repositories import commit
from tests.timing import wait_until

PASSWORD = "planted-marker"
LOGIN = b64encode(f"user:{PASSWORD}".encode()).decode()
REPLICAS = {"1.0.0": 2, "1.9.0": 3, "1.10.0": 4, "2.0.0": 1, "2.1.0-rc.1": 5}
"""The default of each version of the chart `shop`. One replica blocks a drain."""


def make_chart(version):
    return {
        "shop/Chart.yaml": f"{{apiVersion: v2, name: shop, version: {version}}}",
        "shop/values.yaml": f"replicas: {REPLICAS[version]}",
        "shop/large.yaml": "replicas: 9",
        "shop/plain/web.yaml": BOTH,
        "shop/templates/web.yaml": CHART["charts/web/templates/web.yaml"],
    }


def pack(files):
    content = BytesIO()
    with tarfile.open(fileobj=content, mode="w") as archive:
        for name, text in files.items():
            member = tarfile.TarInfo(name)
            member.size = len(text)
            archive.addfile(member, BytesIO(text.encode()))
    return gzip.compress(content.getvalue(), mtime=0)


class Server(ThreadingHTTPServer):
    """Serves a folder. `routes` has a function of the request's headers for each path that gets another response."""

    def __init__(self, folder):
        super().__init__(("127.0.0.1", 0), Handler)
        self.folder = folder
        self.host = f"127.0.0.1:{self.server_port}"
        self.url = f"http://{self.host}"
        self.requests = []
        self.routes = {}
        self.is_private = False

    def rename(self, name):
        """Go by a reserved name, which only the tests lead to loopback. Go uses a proxy for a name, but not for loopback."""
        self.url = self.url.replace("127.0.0.1", name)
        self.host = f"{name}:{self.server_port}"

    def publish_charts(self, prefix="", edits=None, *, has_digests=True):
        entries = []
        for version in REPLICAS:
            archive = pack(make_chart(version) | (edits or {}))
            (self.folder / f"shop-{version}.tgz").write_bytes(archive)
            entry = {"apiVersion": "v2", "name": "shop", "version": version, "urls": [f"{prefix}shop-{version}.tgz"]}
            entries.append(entry | {"digest": sha256(archive).hexdigest() if has_digests else ""})
        (self.folder / "index.yaml").write_text(json.dumps({"apiVersion": "v1", "entries": {"shop": entries}}))

    def push(self, tag, files, kind="application/vnd.cncf.helm.chart.content.v1.tar+gzip", repository="shop"):
        """Serve a layer as a registry does."""

        def add(folder, media_type, content, *aliases):
            digest = f"sha256:{sha256(content).hexdigest()}"
            headers = {"Content-Type": media_type, "Docker-Content-Digest": digest}
            for name in digest, *aliases:
                self.routes[f"/v2/{repository}/{folder}/{name}"] = lambda _: (200, headers, content)
            return {"mediaType": media_type, "digest": digest, "size": len(content)}

        config = add("blobs", "application/vnd.cncf.helm.config.v1+json", b"{}")
        manifest = {"schemaVersion": 2, "config": config, "layers": [add("blobs", kind, pack(files))]}
        add("manifests", "application/vnd.oci.image.manifest.v1+json", json.dumps(manifest).encode(), tag)
        self.routes[f"/v2/{repository}/tags/list"] = lambda _: (200, {}, json.dumps({"tags": [tag]}).encode())

    def commit(self, files, name="their/bases.git"):
        return commit(self.folder / name, files)

    def redirect(self, path, url):
        self.routes[path] = lambda _: (302, {"Location": url}, b"")


class Handler(BaseHTTPRequestHandler):
    def do_GET(self):
        self.server.requests.append((self.path, self.headers["Authorization"]))
        status, headers, body = self._respond(self.rfile.read(int(self.headers["Content-Length"] or 0)))
        with suppress(ConnectionError):
            self.send_response(status)
            for name, text in ({"Content-Length": len(body)} | headers).items():
                self.send_header(name, text)
            self.end_headers()
            if self.command != "HEAD":
                self.wfile.write(body)

    def handle(self):
        if self.rfile.peek(1).startswith(b"\x16"):  # A greeting of TLS may lack the line break that would end a request.
            self.wfile.write(b"HTTP/1.0 400 Bad Request\r\n\r\n")
        else:
            super().handle()

    def do_HEAD(self):
        self.do_GET()

    def do_POST(self):
        self.do_GET()

    def log_message(self, *_):
        pass

    def _respond(self, sent):
        path, _, query = self.path.partition("?")
        if self.server.is_private and self.headers["Authorization"] != f"Basic {LOGIN}":
            return 401, {"WWW-Authenticate": 'Basic realm="test"'}, b""
        if path in self.server.routes:
            return self.server.routes[path](self.headers)
        if ".git/" in path:
            return self._run_git(path, query, sent)
        file = self.server.folder / path.lstrip("/")
        return (200, {}, file.read_bytes()) if file.is_file() else (404, {}, b"")

    def _run_git(self, path, query, sent):
        variables = {
            "PATH": os.environ["PATH"],
            "GIT_PROJECT_ROOT": str(self.server.folder),
            "GIT_HTTP_EXPORT_ALL": "1",
            "GIT_PROTOCOL": self.headers.get("Git-Protocol", ""),
            "CONTENT_TYPE": self.headers.get("Content-Type", ""),
            "HTTP_CONTENT_ENCODING": self.headers.get("Content-Encoding", ""),
            "REQUEST_METHOD": self.command,
            "PATH_INFO": path,
            "QUERY_STRING": query,
        }
        done = subprocess.run(["git", "http-backend"], input=sent, env=variables, capture_output=True, check=False)
        head, _, body = done.stdout.partition(b"\r\n\r\n")
        headers = dict(line.split(": ", 1) for line in head.decode().splitlines())
        return int(headers.pop("Status", "200")[:3]), headers, body


class UserProxy(ThreadingTCPServer):
    """A proxy of HTTP and SOCKS that leads each name to loopback. `requests` has each host, and whether it had the login."""

    daemon_threads = True

    def __init__(self):
        super().__init__(("127.0.0.1", 0), ProxyHandler)
        self.host = f"127.0.0.1:{self.server_address[1]}"
        self.url = f"http://{self.host}"
        self.requests = []


class ProxyHandler(StreamRequestHandler):
    def handle(self):
        host, has_login, first = self._greet_socks() if self.rfile.peek(1).startswith(b"\5") else self._greet_http()
        self.server.requests.append((host, has_login))
        with suppress(OSError), socket.create_connection(("127.0.0.1", int(host.rpartition(":")[2]))) as server:
            server.sendall(first)
            sinks = {self.connection: server, server: self.connection}
            while True:
                source = select.select([*sinks], [], [])[0][0]
                if not (data := source.recv(1 << 16)):
                    return
                sinks[source].sendall(data)

    def _greet_http(self):
        data = self.rfile.read1()
        has_login = f"Proxy-Authorization: Basic {LOGIN}".encode() in data
        if found := re.match(rb"CONNECT (\S+)", data):
            self.wfile.write(b"HTTP/1.1 200 OK\r\n\r\n")
            return found[1].decode(), has_login, b""
        found = re.search(rb"http://([^/]+)", data)
        return found[1].decode(), has_login, data.replace(found[0], b"", 1)

    def _greet_socks(self):
        self.rfile.read1()
        self.wfile.write(b"\5\2")
        has_login = self.rfile.read1() == b"\1\4user%c%s" % (len(PASSWORD), PASSWORD.encode())
        self.wfile.write(b"\1\0")
        request = self.rfile.read1()
        self.wfile.write(b"\5\0\0\1" + bytes(6))
        return f"{request[5:-2].decode()}:{int.from_bytes(request[-2:])}", has_login, b""


def serve(folder, context=None):
    return run_server(Server(folder), context)


@contextmanager
def run_server(server, context=None):
    with server:
        if context:
            server.socket = context.wrap_socket(server.socket, server_side=True)
            server.url = f"https://{server.host}"
        Thread(target=server.serve_forever, args=[0.01], daemon=True).start()
        try:
            yield server
        finally:
            server.shutdown()


@contextmanager
def run_registry(folder):
    """Yield the host of a registry. The configuration of the package, which listens on all interfaces, is not read."""
    address = ("127.0.0.1", *find_free_ports(1))
    host = f"127.0.0.1:{address[1]}"
    settings = {"version": "0.1", "storage": {"filesystem": {"rootdirectory": str(folder)}}, "http": {"addr": host}}
    (folder / "config.yml").write_text(json.dumps(settings))

    def is_listening():
        with socket.socket() as client:
            return client.connect_ex(address) == 0

    variables = {"PATH": os.environ["PATH"], "OTEL_TRACES_EXPORTER": "none"}
    command = ["docker-registry", "serve", folder / "config.yml"]
    with subprocess.Popen(command, env=variables, stdout=subprocess.DEVNULL, stderr=subprocess.DEVNULL) as process:
        try:
            wait_until(is_listening)
            yield host
        finally:
            process.kill()
