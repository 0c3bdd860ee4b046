"""Records a trace of an etcd-compatible store that is in use by others: `kubeproof record etcd --endpoint URL`.

Concurrent clients and one watcher work under a fresh random key prefix, and its keys are deleted at the end. Nothing is
compacted and no faults are injected, so other users are not disturbed.

The clients send only the kinds of request that kube-apiserver sends: get, list, and compare-and-swap on a key's revision. Any
store that can back Kubernetes supports these, even if it implements only part of etcd's API.
"""

from __future__ import annotations

import time
from collections.abc import Callable, Mapping
from concurrent.futures import FIRST_EXCEPTION, ThreadPoolExecutor, wait
from contextlib import suppress
from dataclasses import asdict
from functools import partial
from random import Random
from secrets import token_hex
from threading import Event as Flag
from typing import BinaryIO

from kubeproof.conformance.record.etcd.cleanup import remove_keys
from kubeproof.conformance.record.etcd.client import JSON, PERMISSION_DENIED, Client, Failed, Stream
from kubeproof.conformance.record.etcd.endpoint import NotReachable, Security, connect
from kubeproof.conformance.record.etcd.leftovers import describe_leftover
from kubeproof.conformance.record.etcd.record import CATCH_UP_S, CLIENT_TIMEOUT_S, IDLE_S, RETRY_S, Log, Plan
from kubeproof.conformance.record.interruption import defer_signals
from kubeproof.conformance.run.run import Header, RunWriter
from kubeproof.conformance.systems.etcd.recording import classify_outcome

KEYS = 5
PREFIX = "/kubeproof/"
MEMBER = "endpoint"


class Requests:
    """Generates the random requests of one client. Pass each response to `learn`."""

    def __init__(self, prefix: str, seed: int, client: int) -> None:
        self._prefix = prefix
        self._client = client
        self._random = Random(f"{seed}/{client}")
        self._known: dict[str, int] = {}
        """The last revision of each key that the client has seen; 0 if the key was absent."""
        self._revision = 0
        self._count = 0

    def generate_request(self) -> tuple[str, JSON]:
        """Return the method and body of a read, or of a write that is conditional on the key's last known revision."""
        key = f"{self._prefix}{self._random.randrange(KEYS)}"
        kind = self._random.choices(("get", "list", "write", "delete"), (3, 2, 6, 2))[0]
        if kind == "get":
            return "Range", {"key": key}
        if kind == "list":
            limit = {"limit": self._random.randrange(1, KEYS)} if self._random.random() < 0.3 else {}
            past = {"revision": self._revision} if self._revision and self._random.random() < 0.2 else {}
            return "Range", make_prefix_range(self._prefix) | limit | past
        expected = self._known.get(key, 0)
        compare = {"target": "MOD", "key": key, "mod_revision": expected}
        self._count += 1
        put = {"request_put": {"key": key, "value": f"{self._client}-{self._count}"}}
        if not expected:
            return "Txn", {"compare": [compare], "success": [put]}
        change = {"request_delete_range": {"key": key}} if kind == "delete" else put
        return "Txn", {"compare": [compare], "success": [change], "failure": [{"request_range": {"key": key}}]}

    def learn(self, op: str, req: JSON, resp: JSON) -> None:
        """Remember the revisions that a response contains."""
        self._revision = resp.get("header", {}).get("revision", self._revision)
        if op == "Txn":
            key = req["compare"][0]["key"]
            has_put = resp.get("succeeded") and "request_put" in req["success"][0]
            found = [kv for part in resp.get("responses", ()) for kv in part.get("response_range", {}).get("kvs", ())]
            if has_put:
                self._known[key] = self._revision
            elif found:
                self._known[key] = found[0]["mod_revision"]
            else:
                self._known[key] = 0
            if not resp.get("succeeded") and "failure" not in req:
                del self._known[key]  # another client has created it
        else:
            self._known |= {kv["key"]: kv["mod_revision"] for kv in resp.get("kvs", ())}


def make_prefix_range(prefix: str) -> JSON:
    """Return the range of all keys under a prefix that ends with "/". In ASCII, "0" follows "/"."""
    return {"key": prefix, "range_end": f"{prefix[:-1]}0"}


def record_endpoint(url: str, plan: Plan, file: BinaryIO, security: Security, tell: Callable[[str], object]) -> Mapping[str, int]:
    """Write a Run, and `tell` the user if keys may remain. Returns the number of events of each action. Raises NotReachable."""
    with connect(url, security, CLIENT_TIMEOUT_S) as endpoint:
        prefix = f"{PREFIX}{token_hex(8)}/"
        first = endpoint.ask("Range", make_prefix_range(prefix))
        if "err" in first:
            raise NotReachable(f"{url}: {first['err']['msg']}")
        revision = first["resp"]["header"]["revision"]
        options = asdict(plan) | {"endpoint": url, "prefix": prefix, "revision": revision}
        log = Log(RunWriter(file, Header(system="etcd", source="kubeproof record etcd", options=options)))
        stop = Flag()
        watcher = Watcher(endpoint, log, prefix, revision + 1, stop)
        threads = ThreadPoolExecutor(plan.clients + 1)
        try:
            with defer_signals():  # The pool would not wait for a thread that it was just starting.
                watching = threads.submit(watcher.run)
                run_client = partial(_run_client, endpoint, plan, prefix, log, stop)
                clients = [threads.submit(run_client, number) for number in range(plan.clients)]
            for client in wait(clients, return_when=FIRST_EXCEPTION).done:
                client.result()
            watcher.catch_up()
        finally:
            with defer_signals():
                stop.set()
                threads.shutdown()
                if reason := remove_keys(endpoint, {prefix: map(str, range(KEYS))}):
                    tell(describe_leftover(url, prefix, reason))
        watching.result()
        return log.counts


def _run_client(endpoint: Client, plan: Plan, prefix: str, log: Log, stop: Flag, number: int) -> None:
    actor = f"client-{number}"
    requests = Requests(prefix, plan.seed, number)
    count, remainder = divmod(plan.operations, plan.clients)
    if number < remainder:
        count += 1
    for _ in range(count):
        if stop.is_set():
            return
        op, req = requests.generate_request()
        log.write("invoke", actor, member=MEMBER, op=op, req=req)
        result = classify_outcome(endpoint.ask(op, req))
        log.write("return", actor, **result)
        if result.get("err", {}).get("code") == PERMISSION_DENIED:
            raise NotReachable(f"--user: {result['err']['msg']}: expected a role that may read and write the prefix {PREFIX}")
        if "resp" in result:
            requests.learn(op, req, result["resp"])


class Watcher:
    """Watches the prefix. When the watch breaks, it resumes after the last event received."""

    def __init__(self, endpoint: Client, log: Log, prefix: str, revision: int, stop: Flag) -> None:
        self._endpoint = endpoint
        self._log = log
        self._prefix = prefix
        self._next = revision
        self._stopped = stop

    def run(self) -> None:
        """Watch until `stop` is set."""
        while not self._stopped.is_set():
            with suppress(Failed), self._endpoint.watch() as stream:
                self._watch(stream)
            self._stopped.wait(RETRY_S)

    def _watch(self, stream: Stream) -> None:
        req = {"create_request": {**make_prefix_range(self._prefix), "start_revision": self._next, "prev_kv": True}}
        self._log.write("watch_request", "watcher-0", member=MEMBER, req=req)
        stream.send(req)
        while True:
            resp = stream.receive(IDLE_S)
            if self._stopped.is_set():
                return
            if resp is None:
                continue
            self._log.write("watch_response", "watcher-0", resp=resp)
            for event in resp.get("events", ()):
                self._next = event["kv"]["mod_revision"] + 1
            if resp.get("canceled"):
                self._next = max(self._next, resp.get("compact_revision", 0))
                return

    def catch_up(self) -> None:
        """Wait until the watch has delivered the latest version of every existing key."""
        found = self._endpoint.ask("Range", make_prefix_range(self._prefix)).get("resp", {})
        last = max((kv["mod_revision"] for kv in found.get("kvs", ())), default=0)
        deadline = time.monotonic() + CATCH_UP_S
        while self._next <= last and time.monotonic() < deadline:
            time.sleep(RETRY_S)
