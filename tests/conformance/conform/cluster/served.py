"""Serves a reference cluster in the current folder, and runs `conform cluster` on it."""

import json
import threading
import time
from contextlib import closing, contextmanager
from functools import partial
from pathlib import Path
from random import Random
from unittest.mock import patch

import kubeproof
from kubeproof.conformance.conform.cluster import sandbox
from kubeproof.conformance.conform.cluster.api import Api, get_path
from kubeproof.conformance.conform.cluster.watches import Watches
from kubeproof.conformance.record.kubernetes.kubeconfig import read_kubeconfig
from kubeproof.conformance.serve.background import serve_in_background
from kubeproof.conformance.serve.components import assemble_control_plane
from kubeproof.conformance.serve.handler import Handler
from kubeproof.conformance.serve.server import Options
from kubeproof.impl.client.requests import get
from kubeproof.impl.release import DEFAULT_RELEASE

PATIENT_S = 300
"""The tests outside `slow` never wait for this to pass."""
SCALING = """
nodes: 1
steps:
- create: {apiVersion: v1, kind: ConfigMap, metadata: {name: unrelated}}
- create:
    apiVersion: apps/v1
    kind: ReplicaSet
    metadata: {name: web}
    spec:
      selector: {matchLabels: {app: web}}
      template: {metadata: {labels: {app: web}}, spec: {containers: [{name: web, image: "web:1"}]}}
- patch: {apiVersion: apps/v1, kind: ReplicaSet, metadata: {name: web}, spec: {replicas: 0}}
"""


@contextmanager
def serving(mistake=lambda request: request, without=()):
    """Serve a cluster with the kubeconfig `config`. A mistake changes each request before it is handled."""
    start = Handler._start_operation
    assemble = partial(assemble_control_plane, 1, Random(0), without=without)
    with (
        patch.object(Handler, "_start_operation", lambda handler, request, webhooks: start(handler, mistake(request), webhooks)),
        serve_in_background(Options(kubeconfig="config", components=assemble), Path("served.ndjson")),
        closing(Api(read_kubeconfig("config"))) as api,
    ):
        yield api


def conform(*plans, patience_s=PATIENT_S, **options):
    return kubeproof.conform_cluster("config", plans, patience_s=patience_s, out="out", **options)


def list_features(tested):
    return {feature["name"]: feature["support"] for feature in tested.features}


def list_leftovers(api):
    paths = [get_path(value) for objects in api.discover().values() for value in objects]
    for collection in ("/apis/coordination.k8s.io/v1/leases", "/api/v1/events"):
        paths += [json.dumps(item["metadata"]) for item in api.send(get(collection)).body["items"]]
    return [path for path in paths if "kubeproof-" in path]


@contextmanager
def open_testbed(mistake=lambda request: request, without=()):
    with serving(mistake, without) as api, closing(Watches(api, kinds := [*api.discover()])) as watches:
        while watches.polled:
            time.sleep(0.1)
        yield sandbox.Testbed(api, watches, kinds, DEFAULT_RELEASE, None, PATIENT_S, threading.Event())
