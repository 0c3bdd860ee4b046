"""An elector with mistakes and harmless variations to choose from. It shares no code with the reference.

As a script it is a driver, whose arguments are its traits. simulated.py runs the same class in virtual time.
"""

import asyncio
import base64
import json
import os
import signal
import ssl
import sys
import time
from datetime import UTC, datetime
from urllib.parse import urlsplit

import yaml

NAME = os.environ.get("ELECTOR_NAME", "lock")
ANNOTATION = "control-plane.alpha.kubernetes.io/leader"


class Elector:
    """`host` has the clock, the API server and the output."""

    def __init__(self, host, identity, timers, traits):
        self.host = host
        self.identity = identity
        self.lease, self.renew, self.retry = timers
        self.traits = traits
        self.is_terminating = False
        self.leads = False
        self.renewed = None
        self.observed = None
        self.observed_at = None
        self.writes = 0
        self.has_timed_out = False
        self.path = "/apis/coordination.k8s.io/v1/namespaces/default/leases"
        if "config-map" in traits:
            self.path = f"/api/v1/namespaces/default/{'endpoints' if 'endpoints' in traits else 'configmaps'}"

    async def run(self):
        if "leads-at-start" in self.traits:
            self.renewed = self.host.now()
            self.say(leads=True)
            await self.host.sleep(1)
        while not self.is_terminating and not self.has_lost():
            began = self.host.now()
            if await self.attempt():
                self.renewed = began
                self.say(leads=True)
            if self.has_timed_out and self.writes > 1 and "stalls-later" in self.traits:
                await self.host.sleep(3600)
            if not self.has_lost():
                await self.host.sleep(self.retry)
        if self.leads:
            await self.step_down()
        elif "follower-releases" in self.traits:
            await self.write((await self.call("GET"))[1], "", 1)
        while "stays-up" in self.traits and not self.is_terminating:
            await self.host.sleep(self.retry)

    def has_lost(self):
        if "never-stops" in self.traits:
            return False
        if "waits-for-successor" in self.traits:
            return self.leads and self.observed.get("holderIdentity", self.identity) != self.identity
        return self.leads and self.host.now() - self.renewed >= (self.lease - 4 if "patient" in self.traits else self.renew)

    def say(self, *, leads):
        if leads != self.leads:
            self.leads = leads
            self.host.say("LEADING" if leads else "STOPPED")

    async def step_down(self):
        if "lingers" in self.traits and self.is_terminating:
            await self.host.sleep(3 * self.lease)
        if "releases-first" in self.traits or "works-after-release" in self.traits:
            await self.release()
            if "works-after-release" in self.traits:
                await self.host.sleep(self.renew)
        self.say(leads=False)
        if "keeps-lock" not in self.traits:
            await self.release()

    async def call(self, method, body=None):
        timeout = self.renew / 3
        if "no-timeout" in self.traits or ("follower-without-timeout" in self.traits and not self.leads):
            timeout = None
        code, content = await self.host.call(method, self.path + ("" if method == "POST" else f"/{NAME}"), body, timeout)
        self.has_timed_out = self.has_timed_out or not code
        return code, content

    async def attempt(self):
        if "never-reads" in self.traits:
            stored = {"metadata": {"resourceVersion": None}}
            if await self.write(None, self.identity, self.lease) == 201:
                return True
            return await self.write(stored, self.identity, self.lease) == 200
        code, stored = await self.call("GET")
        if code == 500 and self.leads and "work-dies" in self.traits:
            self.say(leads=False)
            self.say = lambda **_: None
        if code == 502 and "dies-of-html" in self.traits:
            await self.host.sleep(3600)
        if code == 500 and self.observed and not self.leads and "follower-dies" in self.traits:
            await self.host.sleep(3600)
        if code not in (200, 404):
            return False
        record = self.read(stored) if code == 200 else {}
        if record != self.observed:
            self.observed = record
            self.observed_at = self.host.now()
        if code == 200 and "leaseDurationSeconds" not in record and "needs-fields" in self.traits:
            return False
        if code == 200 and not record and "crashes-on-empty" in self.traits:
            raise KeyError("holderIdentity")
        holder = record.get("holderIdentity")
        if holder == self.identity and "trusts-own-name" in self.traits:
            self.renewed = self.host.now() if not self.leads else self.renewed
            self.say(leads=True)
        if holder and holder != self.identity:
            if self.leads and "ignores-successor" in self.traits:
                return True
            if not self.has_expired(record):
                return False
            if "clears-first" in self.traits:
                await self.write(stored, "", 1)
                return False
        if code == 404 and "never-creates" in self.traits:
            return False
        self.writes += 1
        duration = self.lease + (self.writes % 3 if "varies-duration" in self.traits else 0)
        code = await self.write(stored if code == 200 else None, self.identity, duration)
        return code in (200, 201) or (code == 409 and "ignores-conflict" in self.traits)

    def has_expired(self, record):
        age = self.host.now() - self.observed_at
        if "renewTime" not in record and "needs-times" in self.traits:
            return True
        if "renewTime" in record and "remote-clock" in self.traits:
            age = self.host.wall() - datetime.fromisoformat(record["renewTime"]).timestamp()
        if "own-duration-and-jitter" in self.traits:
            return age > 2.2 * self.lease
        duration = self.lease if "own-duration" in self.traits else int(record.get("leaseDurationSeconds", 0))
        if "impatient" in self.traits:
            return True
        return age > duration and "never-takes" not in self.traits

    async def release(self):
        code, stored = await self.call("GET")
        if code != 200:
            return
        holder = self.read(stored).get("holderIdentity")
        if holder != self.identity and "stale-release" not in self.traits:
            return
        if "deletes" in self.traits:
            await self.call("DELETE", {"preconditions": {"resourceVersion": stored["metadata"]["resourceVersion"]}})
        else:
            await self.write(stored, holder if "shortens" in self.traits else "", 0 if "invalid-release" in self.traits else 1)

    def read(self, stored):
        if "config-map" in self.traits:
            return json.loads(stored["metadata"].get("annotations", {}).get(ANNOTATION, "{}"))
        return stored.get("spec", {})

    async def write(self, stored, holder, duration):
        now = datetime.fromtimestamp(self.host.wall(), UTC).strftime("%Y-%m-%dT%H:%M:%S.%fZ")
        record = {"holderIdentity": holder, "leaseDurationSeconds": duration, "acquireTime": now, "renewTime": now}
        if stored and "keeps-duration" in self.traits and holder:
            record["leaseDurationSeconds"] = self.read(stored).get("leaseDurationSeconds", duration)
        if stored and "keeps-times" in self.traits and self.leads and holder:
            record = self.read(stored)
        if "short-duration" in self.traits and holder:
            record["leaseDurationSeconds"] = 3
        if "no-duration" in self.traits:
            del record["leaseDurationSeconds"]
        metadata = {"name": NAME}
        if stored and "no-version" not in self.traits:
            metadata["resourceVersion"] = stored["metadata"]["resourceVersion"]
        body = {"metadata": metadata, "spec": record}
        if "config-map" in self.traits:
            texts = {name: str(value) for name, value in record.items()}
            body = {"metadata": metadata | {"annotations": {ANNOTATION: json.dumps(texts)}}}
        code, _ = await self.call("PATCH" if stored else "POST", body)
        return code


def choose_content_type(method):
    return "application/merge-patch+json" if method == "PATCH" else "application/json"


class Machine:
    """The host of a real process. It opens a connection for each request."""

    now = staticmethod(time.monotonic)
    wall = staticmethod(time.time)
    sleep = staticmethod(asyncio.sleep)

    def __init__(self):
        with open(os.environ["KUBECONFIG"]) as file:
            config = yaml.safe_load(file)
        cluster = config["clusters"][0]["cluster"]
        self.url = urlsplit(cluster["server"])
        self.token = config["users"][0]["user"]["token"]
        self.tls = ssl.create_default_context(cadata=base64.b64decode(cluster["certificate-authority-data"]).decode())

    def say(self, line):
        print(line, flush=True)

    async def call(self, method, path, body, timeout):
        try:
            return await asyncio.wait_for(self.exchange(method, path, body), timeout)
        except OSError, IndexError:
            return 0, None

    async def exchange(self, method, path, body):
        data = json.dumps(body).encode() if body else b""
        headers = f"Host: {self.url.netloc}\r\nAuthorization: bearer {self.token}\r\n"
        headers += f"Content-Type: {choose_content_type(method)}\r\nConnection: close"
        reader, writer = await asyncio.open_connection(self.url.hostname, self.url.port, ssl=self.tls)
        try:
            writer.write(f"{method} {path} HTTP/1.1\r\n{headers}\r\nContent-Length: {len(data)}\r\n\r\n".encode() + data)
            head, _, content = (await reader.read()).partition(b"\r\n\r\n")
        finally:
            writer.transport.abort()
        code = int(head.split()[1])
        return code, json.loads(content) if code < 300 else None


async def main():
    timers = [int(os.environ[f"ELECTOR_{name}"]) for name in ("LEASE", "RENEW", "RETRY")]
    elector = Elector(Machine(), os.environ["ELECTOR_ID"], timers, sys.argv[1:])
    asyncio.get_running_loop().add_signal_handler(signal.SIGTERM, setattr, elector, "is_terminating", True)
    await elector.run()


if __name__ == "__main__":
    asyncio.run(main())
