"""An operator that logs all that it reads, and copies it into other fields. After a restart it does not finish its work."""

import base64
import json
import os
import re
import ssl
import urllib.request
from pathlib import Path

CONFIG = dict(re.findall(r"(\S+): (\S+)", Path(os.environ["KUBECONFIG"]).read_text()))
TLS = ssl.create_default_context(cadata=base64.b64decode(CONFIG["certificate-authority-data"]).decode())
OPENER = urllib.request.build_opener(urllib.request.ProxyHandler({}), urllib.request.HTTPSHandler(context=TLS))
WIDGETS = "/apis/demo.example/v1/namespaces/default/widgets"
SECRET = "/api/v1/namespaces/default/secrets/web"


def send(path, patch=None):
    headers = {"Authorization": f"Bearer {CONFIG['token']}", "Content-Type": "application/merge-patch+json"}
    body = patch and json.dumps(patch).encode()
    return OPENER.open(urllib.request.Request(CONFIG["server"] + path, body, headers, method="PATCH" if patch else "GET"))


for line in send(f"{WIDGETS}?watch=1"):
    widget = json.loads(line)["object"]
    login = base64.b64decode(json.load(send(SECRET))["data"]["login"]).decode()
    password = widget["spec"]["adminPassword"]
    print(f"reconciling {json.dumps(widget)}\nlogging in with {login} and {os.environ['LOGIN']}", flush=True)
    if "status" not in widget:
        send(f"{WIDGETS}/web", {"status": {"login": password}})
        send(SECRET, {"stringData": {"login": password}})
        send(f"{WIDGETS}/web", {"status": {"login": login}, "spec": {"env": {"DB": login}}})
