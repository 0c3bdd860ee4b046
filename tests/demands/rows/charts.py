"""The options of `manifests` that are meant for charts."""

from tests.demands.table import Case, Demand

DEPLOYMENT = """\
apiVersion: apps/v1
kind: Deployment
metadata: {name: web}
spec:
  replicas: {{ .Values.replicas | default 3 }}
  selector: {matchLabels: {app: web}}
  template:
    metadata: {labels: {app: web}}
    spec: {containers: [{name: web, image: "web:1"}]}
"""
BUDGET = """\
apiVersion: policy/v1
kind: PodDisruptionBudget
metadata: {name: web}
spec: {selector: {matchLabels: {app: web}}, minAvailable: 2}
"""
PLAIN = {"web.yaml": DEPLOYMENT.replace("{{ .Values.replicas | default 3 }}", "3")}
METADATA = "apiVersion: v2\nname: web\nversion: 1.0.0\n"
CHART = {"web/Chart.yaml": METADATA, "web/templates/web.yaml": DEPLOYMENT, "web/templates/budget.yaml": BUDGET}
VALUES = CHART | {"two.yaml": "replicas: 2", "misspelt.yaml": "replcas: 2"}
REMOTE = {
    **{f"store/{name}": text for name, text in CHART.items()},
    "app/Chart.yaml": METADATA.replace("web", "app") + "dependencies: [{name: web, version: 1.0.0, repository: '@none'}]",
}
TWICE = "[{name: A, value: a}, {name: A, value: b}]"
RENDERED = {"web.yaml": "# Source: web/templates/web.yaml\n" + PLAIN["web.yaml"].replace('"web:1"', f'"web:1", env: {TWICE}')}
DRAIN = "--event drain --jobs 1 --no-suggestions"
INSTALL = "--event install --jobs 1 --no-suggestions"
PASS = Case(f"manifests web {DRAIN}", 0, CHART)

ROWS = {
    "manifests --values": Demand(
        PASS,
        Case(f"manifests web --values two.yaml {DRAIN}", 1, VALUES),
        Case(f"manifests web --values misspelt.yaml {INSTALL}", 2, VALUES, "--values misspelt.yaml uses any of its keys"),
        needs=("helm",),
    ),
    "manifests --set": Demand(
        PASS,
        Case(f"manifests web --set replicas=2 {DRAIN}", 1, CHART),
        Case(f"manifests web --set replcas=2 {INSTALL}", 2, CHART, "--set replcas uses that key, did you mean replicas?"),
        needs=("helm",),
    ),
    "manifests --set-string": Demand(
        PASS,
        Case(f"manifests web --set-string replicas=2 {DRAIN}", 1, CHART),
        Case(f"manifests web.yaml --set-string replicas=2 {INSTALL}", 2, PLAIN, "no chart gets --set-string replicas"),
        needs=("helm",),
    ),
    "manifests --charts": Demand(
        Case(f"manifests app {INSTALL}", 2, REMOTE),
        Case(f"manifests app --charts store {INSTALL}", 0, REMOTE),
        Case(f"manifests web --charts web {INSTALL}", 2, CHART, "remote chart of --charts web"),
        needs=("helm",),
    ),
    "manifests --helm": Demand(
        Case(f"manifests web.yaml {INSTALL}", 0, RENDERED),
        Case(f"manifests web.yaml --helm 4 {INSTALL}", 1, RENDERED),
        Case(f"manifests web.yaml --helm 4 {INSTALL}", 2, PLAIN, "--helm is given, but Helm deploys no application"),
    ),
}
