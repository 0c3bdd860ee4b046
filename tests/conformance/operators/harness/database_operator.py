"""An operator for tests that runs only in a pod, and dials its pods. With the argument `database` it is their stub.

Each Widget gets a pod with a database and a Service. The operator adds a user there, and reports the number of users.
With the argument `adds-again` it has a bug: it takes a missing report as proof that there is no user.
"""

import http.client
import json
import os
import socket
import ssl
import sys
import threading
import time

ACCOUNT = "/var/run/secrets/kubernetes.io/serviceaccount"
WIDGETS = "/apis/demo.example/v1/namespaces/default/widgets"
CORE = "/api/v1/namespaces/default"


def complain():
    """A replica of a real database does so in a stub, where it finds no primary."""
    while True:
        print("cannot connect to the primary: Network is unreachable", flush=True)
        time.sleep(0.1)


def serve():
    threading.Thread(target=complain, daemon=True).start()
    users = 0
    with socket.create_server(("", 5432)) as listener:
        while True:
            with listener.accept()[0] as connection:
                users += connection.recv(10) == b"add"
                connection.sendall(json.dumps({"users": users, "pod": os.environ["POD_NAME"]}).encode())


def query(host, port, request):
    with socket.create_connection((host, port)) as connection:
        connection.sendall(request)
        return json.loads(connection.recv(100))


def call(method, path, body=None):
    media_type = "application/merge-patch+json" if method == "PATCH" else "application/json"
    server.request(method, path, body and json.dumps(body), {"Authorization": f"Bearer {token}", "Content-Type": media_type})
    response = server.getresponse()
    value = json.load(response)
    if response.status >= 500:
        raise ConnectionError(value["message"])
    return value


def ensure(resource, name, spec):
    found = call("GET", f"{CORE}/{resource}/{name}")
    if found["kind"] != "Status":
        return found
    return call("POST", f"{CORE}/{resource}", {"metadata": {"name": name, "labels": {"app": name}}, "spec": spec})


def reconcile(name):
    ensure("services", name, {"selector": {"app": name}, "ports": [{"port": 80, "targetPort": "sql"}]})
    pod = ensure("pods", name, {"containers": [{"name": "db", "image": "db", "ports": [{"name": "sql", "containerPort": 5432}]}]})
    if pod["status"]["phase"] != "Running":
        return
    if "adds-again" in sys.argv or not query(pod["status"]["podIP"], 5432, b"count")["users"]:
        query(pod["status"]["podIP"], 5432, b"add")
    call("PATCH", f"{WIDGETS}/{name}", {"status": query(name, 80, b"count")})


if "database" in sys.argv:
    serve()
with open(f"{ACCOUNT}/token") as file:
    token = file.read()
tls = ssl.SSLContext(ssl.PROTOCOL_TLS_CLIENT)
tls.load_verify_locations(f"{ACCOUNT}/ca.crt")
server = http.client.HTTPSConnection(os.environ["KUBERNETES_SERVICE_HOST"], os.environ["KUBERNETES_SERVICE_PORT"], context=tls)
while True:
    try:
        for widget in call("GET", WIDGETS)["items"]:
            if "status" not in widget:
                reconcile(widget["metadata"]["name"])
    except OSError as error:
        print(error)
    time.sleep(0.1)
