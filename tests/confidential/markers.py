"""Objects with a marker in each confidential field, and the search for markers. Neither uses kubeproof's own list of fields."""

import json
import re
from base64 import b64encode
from copy import deepcopy
from functools import reduce
from operator import getitem
from random import Random

PREFIX = "zq7xj9kw"
"""Every marker starts with it, so that a shortened one is found, too."""
PIN = 73519086
LAST_APPLIED = "kubectl.kubernetes.io/last-applied-configuration"
LABELS = {"app": "web"}


def encode(text):
    return b64encode(text.encode()).decode()


# In base64 a text has three forms, depending on its offset. Their ends depend on the neighbouring bytes.
ENCODED = [encode("-" * offset + PREFIX)[start:end] for offset, start, end in ((0, 0, 10), (1, 2, 12), (2, 3, 13))]
MARKER = re.compile("|".join([PREFIX, str(PIN), *ENCODED]))


def find_markers(text):
    """Return each marker with its surroundings."""
    return [text[max(0, found.start() - 80) : found.end() + 20] for found in MARKER.finditer(text)]


def list_marked_paths(value, path=()):
    if isinstance(value, dict | list):
        members = value.items() if isinstance(value, dict) else enumerate(value)
        return [found for key, child in members for found in list_marked_paths(child, (*path, key))]
    return [path] if MARKER.search(str(value)) else []


def get(value, path):
    return reduce(getitem, path, value)


def put(value, path, new):
    changed = deepcopy(value)
    get(changed, path[:-1])[path[-1]] = new
    return changed


class Markers(Random):
    """Draws objects. Two of one kind differ in each confidential field, and in no other."""

    def __init__(self, seed):
        super().__init__(seed)
        self.number = seed

    def draw_word(self):
        return PREFIX + "".join(self.choices("abcXYZ0189", k=self.choice((4, 12, 150))))

    def draw_text(self):
        return self.draw_word() + self.choice(("", " ", '"', "\\", "<", "é", "\n")) + self.draw_word()

    def draw_container(self):
        return {
            "name": "web",
            "image": "web:1",
            "env": [{"name": "DB", "value": self.draw_text()}],
            "command": [self.draw_text()],
            "args": [f"--login={self.draw_word()}"],
            "livenessProbe": {"httpGet": {"port": 80, "httpHeaders": [{"name": "Cookie", "value": self.draw_word()}]}},
            "lifecycle": {"postStart": {"exec": {"command": [self.draw_text()]}}},
        }

    def draw_deployment(self):
        """Its rollout never ends on two nodes."""
        term = {"topologyKey": "kubernetes.io/hostname", "labelSelector": {"matchLabels": LABELS}}
        container = self.draw_container()
        pod = {
            "containers": [container],
            "initContainers": [{"name": "init", "image": "init:1", "args": [self.draw_text()]}],
            "affinity": {"podAntiAffinity": {"requiredDuringSchedulingIgnoredDuringExecution": [term]}},
        }
        spec = {"replicas": 2, "selector": {"matchLabels": LABELS}, "template": {"metadata": {"labels": LABELS}, "spec": pod}}
        value = _make_object("apps/v1", "Deployment", spec=spec)
        value["metadata"]["annotations"] |= {
            "example.com/backup": json.dumps(container),
            "example.com/copy": container["env"][0]["value"],
            "example.com/api-token": self.draw_word(),
            "kubernetes.io/change-cause": f"kubectl set env deployment/web DB={self.draw_word()}",
        }
        return value

    def draw_secret(self):
        return _make_object("v1", "Secret", data={"login": encode(self.draw_text())})

    def draw_plain_secret(self):
        return _make_object("v1", "Secret", "plain", stringData={"login": self.draw_text()})

    def draw_widget(self):
        spec = {
            "adminPassword": self.draw_text(),
            "auth": {"token": self.draw_word()},
            "env": {"DB": self.draw_text()},
            "parameters": [{"name": "API_KEY", "value": self.draw_word()}],
            "url": f"postgres://app:{self.draw_word()}@db/app",
            "tls": f"-----BEGIN PRIVATE KEY-----\n{self.draw_word()}\n-----END PRIVATE KEY-----\n",
        }
        return _make_object("demo.example/v1", "Widget", spec=spec)

    def draw_objects(self):
        return [self.draw_secret(), self.draw_deployment(), self.draw_widget(), self.draw_plain_secret()]

    def draw_versions(self):
        """Return two versions of an object that differ in one field. Consecutive seeds cover all fields."""
        old, new = self.draw_objects(), self.draw_objects()
        paths = list_marked_paths(old)
        path = paths[self.number % len(paths)]
        return old[path[0]], put(old, path, get(new, path))[path[0]]


def _make_object(api_version, kind, name="web", **fields):
    value = {"kind": kind, "apiVersion": api_version, "metadata": {"name": name, "namespace": "default"}, **fields}
    value["metadata"]["annotations"] = {LAST_APPLIED: json.dumps(value)}
    return value


FIELDS = len(list_marked_paths(Markers(0).draw_objects()))
