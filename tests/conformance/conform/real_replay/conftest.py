"""The reference's API server stands in for the real one."""

import ssl
from base64 import b64decode

import pytest
import urllib3
import yaml

from kubeproof.conformance.conform.real_replay.client import Client
from kubeproof.conformance.serve.background import serve_in_background
from kubeproof.conformance.serve.server import Options


@pytest.fixture(scope="module")
def client(tmp_path_factory):
    folder = tmp_path_factory.mktemp("server")
    with serve_in_background(Options(kubeconfig=str(folder / "kubeconfig")), folder / "run.ndjson") as cluster:
        config = yaml.safe_load(cluster.kubeconfig.read_text())
        authority = b64decode(config["clusters"][0]["cluster"]["certificate-authority-data"]).decode()
        with urllib3.connection_from_url(
            cluster.url, ssl_context=ssl.create_default_context(cadata=authority), maxsize=9
        ) as pool:
            client = Client(pool, config["users"][0]["user"]["token"])
            client.send("POST", "/api/v1/namespaces/default/serviceaccounts", {"metadata": {"name": "default"}})
            yield client
