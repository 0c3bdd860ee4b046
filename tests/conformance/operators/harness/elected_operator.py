"""An elected operator for tests, with nothing but the standard library. It keeps the size of each Widget in a ConfigMap.

A standby fills its cache. A leader that loses its Lease stops its work and campaigns again, and at SIGTERM it finishes its work
and then releases the Lease. It answers probes at `port=N`. The other arguments change that:

    exits            exits when it loses the Lease
    keeps-record     writes a ConfigMap that is named after its pod, also as a standby
    keeps-lease      does not release the Lease at SIGTERM
    ignores-sigterm  keeps running and leading after SIGTERM
    lock=NAME        has another Lease
    for-life         takes a ConfigMap that its Pod owns, instead of a Lease
    clears-evicted   deletes the Pod that has that ConfigMap, if it was evicted
    unelected        works without any lock
    version=V        writes V into a ConfigMap with each Widget
    duration=S       takes the Lease for S seconds
    timeout=S        abandons a request for the Lease after S seconds; without it, a busy machine cannot make it step down
    campaigns-once   bug: stays a standby for ever after its first term
    works-once       bug: its work does not start again in a second term
    ignores-rival    bug: goes on when the Lease names another holder
    drops-events     bug: ignores the events that come while it is a standby
    forgets-deleted  bug: ignores the deletions that come while it is a standby
    always-works     bug: works as a standby, too
    releases-early   bug: releases the Lease at SIGTERM before its work has stopped
    releases-any     bug: releases the Lease at SIGTERM, whoever holds it
    same-identity    bug: all replicas have one identity
    tires            bug: as a standby, stops campaigning at the first error
    stalls           bug: as a standby, does not take a free Lease, but keeps writing a counter
    generates        bug: without an election, each replica creates a ConfigMap of its own for a Widget
    unready          bug: fails its probes as a standby
"""

import base64
import http.client
import http.server
import json
import os
import re
import signal
import ssl
import sys
import threading
import time

OPTIONS = dict([*each.split("=", 1), ""][:2] for each in sys.argv[1:])
WIDGETS = "/apis/demo.example/v1/namespaces/default/widgets"
MAPS = "/api/v1/namespaces/default/configmaps"
LEASES = "/apis/coordination.k8s.io/v1/namespaces/default/leases"
LOCK = OPTIONS.get("lock", "widgets")
IDENTITY = "the-one" if "same-identity" in OPTIONS else f"{os.environ['HOSTNAME']}_{os.getpid()}"
DURATION_S = int(OPTIONS.get("duration", 600))
RETRY_S = 0.2

with open(os.environ["KUBECONFIG"]) as file:
    CONFIG = dict(re.findall(r"(\S+): (\S+)", file.read()))
TLS = ssl.SSLContext(ssl.PROTOCOL_TLS_CLIENT)
TLS.load_verify_locations(cadata=base64.b64decode(CONFIG["certificate-authority-data"]).decode())
sizes = {}
queue = set()
changed, leading, stopping = threading.Event(), threading.Event(), threading.Event()
working, electing = threading.Lock(), threading.Lock()
local = threading.local()


def send(method, path, body=None, timeout_s=None):
    if not hasattr(local, "connection"):
        local.connection = http.client.HTTPSConnection(CONFIG["server"].removeprefix("https://"), timeout=timeout_s, context=TLS)
    headers = {"Authorization": f"Bearer {CONFIG['token']}", "Content-Type": "application/json"}
    local.connection.request(method, path, body and json.dumps(body).encode(), headers)
    return local.connection.getresponse()


def call(method, path, body=None, timeout_s=None):
    try:
        response = send(method, path, body, timeout_s)
        return response.status, json.load(response)
    except OSError:
        del local.connection
        return 0, {}


def enqueue(name, *, is_deleted=False):
    is_ignored = "drops-events" in OPTIONS or (is_deleted and "forgets-deleted" in OPTIONS)
    if leading.is_set() or not is_ignored:
        queue.add(name)
        changed.set()
    else:
        queue.discard(name)


def inform():
    for line in send("GET", f"{WIDGETS}?watch=1"):
        event = json.loads(line)
        name = event["object"]["metadata"]["name"]
        sizes[name] = None if event["type"] == "DELETED" else str(event["object"]["spec"]["size"])
        enqueue(name, is_deleted=sizes[name] is None)


def keep(name, size):
    value = {"metadata": {"name": name}, "data": {"size": size}}
    if "generates" in OPTIONS:
        call("POST", MAPS, {"metadata": {"generateName": f"{name}-"}})
    elif size is None:
        call("DELETE", f"{MAPS}/{name}")
    elif call("POST", MAPS, value)[0] == 409:
        call("PUT", f"{MAPS}/{name}", value)


def work():
    while changed.wait():
        changed.clear()
        with working:
            while queue and (leading.is_set() or "always-works" in OPTIONS) and not stopping.is_set():
                name = queue.pop()
                keep(name, sizes[name])
                if "version" in OPTIONS:
                    keep("version", OPTIONS["version"])


def write_lock(holder, *, is_forced=False):
    """Return whether the lock was written, or None after an error."""
    timeout_s = float(OPTIONS["timeout"]) if "timeout" in OPTIONS else None
    spec = {"holderIdentity": holder, "leaseDurationSeconds": DURATION_S, "leaseTransitions": time.monotonic_ns() // 1000 % 2**31}
    status, lease = call("GET", f"{LEASES}/{LOCK}", timeout_s=timeout_s)
    if status == 404:
        status, _ = call("POST", LEASES, {"metadata": {"name": LOCK}, "spec": spec}, timeout_s)
    elif status == 200 and (is_forced or lease["spec"].get("holderIdentity", "") in ("", IDENTITY)):
        status, _ = call("PUT", f"{LEASES}/{LOCK}", lease | {"spec": spec}, timeout_s)
    elif status == 200:
        return False
    return True if status in (200, 201) else None


def campaign():
    while not (has_won := write_lock(IDENTITY)):
        if has_won is None and "tires" in OPTIONS:
            threading.Event().wait()
        time.sleep(RETRY_S)
        if "stalls" in OPTIONS:
            stall()


def stall():
    while True:
        if not call("GET", f"{LEASES}/{LOCK}")[1]["spec"].get("holderIdentity"):
            keep("counter", str(time.monotonic_ns()))
        time.sleep(2 * RETRY_S)


def renew():
    failures = 0
    while failures < 2:
        time.sleep(min(DURATION_S / 10, 1))
        with electing:
            is_renewed = write_lock(IDENTITY)
        if is_renewed is False and "ignores-rival" not in OPTIONS:
            return
        failures = failures + 1 if is_renewed is None else 0


def elect_for_life():
    pod = call("GET", f"/api/v1/namespaces/default/pods/{os.environ['HOSTNAME']}")[1]["metadata"]
    owners = [{"apiVersion": "v1", "kind": "Pod", "name": pod["name"], "uid": pod["uid"]}]
    if call("GET", f"{MAPS}/{LOCK}")[1].get("metadata", {}).get("ownerReferences") != owners:
        while call("POST", MAPS, {"metadata": {"name": LOCK, "ownerReferences": owners}})[0] != 201:
            if "clears-evicted" in OPTIONS:
                for other in call("GET", "/api/v1/namespaces/default/pods")[1]["items"]:
                    if other["status"].get("reason") == "Evicted":
                        call("DELETE", f"/api/v1/namespaces/default/pods/{other['metadata']['name']}")
            time.sleep(RETRY_S)
    leading.set()
    changed.set()


def elect():
    if "unelected" in OPTIONS:
        leading.set()
        changed.set()
        return
    is_first = True
    while is_first or "campaigns-once" not in OPTIONS:
        campaign()
        if is_first or "works-once" not in OPTIONS:
            leading.set()
            changed.set()
        is_first = False
        renew()
        leading.clear()
        if "exits" in OPTIONS:
            os._exit(1)


def shut_down():
    if "ignores-sigterm" in OPTIONS:
        threading.Event().wait()
    stopping.set()
    electing.acquire()
    if "releases-early" not in OPTIONS:
        working.acquire()
    if (leading.is_set() and not OPTIONS.keys() & {"keeps-lease", "for-life", "unelected"}) or "releases-any" in OPTIONS:
        write_lock("", is_forced="releases-any" in OPTIONS)
    if "releases-early" in OPTIONS:
        working.acquire()
    os._exit(0)


class Probes(http.server.BaseHTTPRequestHandler):
    def do_GET(self):
        self.send_response(503 if "unready" in OPTIONS and not leading.is_set() else 200)
        self.end_headers()


def start(function):
    threading.Thread(target=function, daemon=True).start()


signal.pthread_sigmask(signal.SIG_BLOCK, {signal.SIGTERM})
if "port" in OPTIONS:
    start(http.server.HTTPServer(("127.0.0.1", int(OPTIONS["port"])), Probes).serve_forever)
if "keeps-record" in OPTIONS:
    keep(f"record-{os.environ['HOSTNAME']}", "0")
for each in (inform, work, elect_for_life if "for-life" in OPTIONS else elect):
    start(each)
signal.sigwait({signal.SIGTERM})
shut_down()
