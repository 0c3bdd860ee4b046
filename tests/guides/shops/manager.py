#!/usr/bin/env python
"""The operator of the guides' examples: each Shop gets a StatefulSet of its size."""

import base64
import http.client
import json
import os
import ssl
from pathlib import Path

import yaml

CONFIG = yaml.safe_load(Path(os.environ["KUBECONFIG"]).read_text())
CLUSTER = CONFIG["clusters"][0]["cluster"]
TLS = ssl.create_default_context(cadata=base64.b64decode(CLUSTER["certificate-authority-data"]).decode())
HEADERS = {"Authorization": f"Bearer {CONFIG['users'][0]['user']['token']}", "Content-Type": "application/apply-patch+yaml"}


def send(method, path, body=None):
    connection = http.client.HTTPSConnection(CLUSTER["server"].removeprefix("https://"), context=TLS)
    connection.request(method, path, body, HEADERS)
    return connection.getresponse()


def apply(path, value):
    send("PATCH", f"{path}?fieldManager=shops&force=true", json.dumps(value)).read()


def reconcile(shop):
    name = shop["metadata"]["name"]
    namespace = shop["metadata"]["namespace"]
    kind = {"apiVersion": "example.com/v1", "kind": "Shop"}
    metadata = {"name": name, "ownerReferences": [kind | {"name": name, "uid": shop["metadata"]["uid"]}]}
    template = {"metadata": {"labels": {"app": name}}, "spec": {"containers": [{"name": "shop", "image": "shop"}]}}
    spec = {"replicas": shop["spec"]["size"], "selector": {"matchLabels": {"app": name}}, "template": template}
    child = {"apiVersion": "apps/v1", "kind": "StatefulSet", "metadata": metadata, "spec": spec}
    apply(f"/apis/apps/v1/namespaces/{namespace}/statefulsets/{name}", child)
    status = kind | {"metadata": {"name": name}, "status": {"ready": True}}
    apply(f"/apis/example.com/v1/namespaces/{namespace}/shops/{name}/status", status)


while True:
    for event in map(json.loads, send("GET", "/apis/example.com/v1/shops?watch=true")):
        if event["type"] in ("ADDED", "MODIFIED"):
            reconcile(event["object"])
