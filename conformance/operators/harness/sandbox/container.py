"""Resolves the arguments and variables of the operator's container, as a kubelet does before it starts one.

The workload is read from the test's cluster, so it is valid and has its defaults. A replica that starts later gets the
ConfigMaps and Secrets as they are then. volumes.py mounts the container's volumes.

The container's `command` and `args` are appended to the user's command, without the executable, or without the interpreter and
its script. Its variables are resolved at each start, and the plan's `environment` overrides them.
"""

import re
from base64 import b64decode
from collections.abc import Callable, Mapping
from math import ceil
from posixpath import basename
from uuid import NAMESPACE_DNS, uuid5

from kubeproof.conformance.operators.harness.inputs import LOOPBACK, NODE, OwnContainer
from kubeproof.conformance.operators.harness.record import Key
from kubeproof.conformance.operators.harness.sandbox.environment import GO_RUNTIME
from kubeproof.conformance.operators.harness.sandbox.variables import LEAVES_CLUSTER, LOADS_CODE
from kubeproof.conformance.systems.kubernetes.objects.fields import at, items
from kubeproof.impl.apiserver.quantities import parse
from kubeproof.impl.apiserver.strategy import Object

REFERENCE = re.compile(r"\$\$|\$\(([^)]*)\)")
SHELL = re.compile(r"(ba|da|a)?sh")
LAUNCHER = re.compile(r"python[\d.]*|java|node|dotnet|tini|dumb-init|env")
"""These take the path of the operator in its image, which the user's command replaces."""
OTHER_CLUSTER = re.compile(r"--?(kubeconfig|master)(=.+)?")


class ContainerSpec:
    """The container in the pod of one replica. `objects` is a live view of the cluster. Its methods raise InvalidInput."""

    def __init__(self, own: OwnContainer, objects: Mapping[Key, Object], pod_name: str = "") -> None:
        self.own = own
        self.objects = objects
        self.namespace: str = own.workload.metadata["namespace"]
        key = Key(f"{own.workload.value['kind'].lower()}s.apps", self.namespace, own.workload.name)
        workload = objects.get(key, own.workload.value)
        template = workload["spec"]["template"]
        self._workload = workload
        identity = {"name": pod_name, "namespace": self.namespace, "uid": str(uuid5(NAMESPACE_DNS, pod_name))}
        self.pod: Object = {
            "metadata": template["metadata"] | identity,
            "spec": template["spec"] | {"nodeName": NODE, "serviceAccountName": own.service_account.partition("/")[2]},
            "status": dict.fromkeys(("podIP", "podIPs", "hostIP", "hostIPs"), LOOPBACK),
        }
        self._containers = {container["name"]: container for container in template["spec"]["containers"]}
        self.container: Object = self._containers[own.name]

    @property
    def named_ports(self) -> dict[str, int]:
        """The numbers of the ports that a Service can name."""
        return {port["name"]: port["containerPort"] for port in items(self.container, "ports") if "name" in port}

    def make_pod_object(self, name: str) -> Object:
        """Return the Pod that a replica finds under its name.

        It has no labels, and no scheduler binds it, so that it changes neither Services nor the placement of other pods.
        """
        spec = {field: self.pod["spec"].get(field) for field in ("serviceAccountName", "securityContext")}
        spec["containers"] = [{field: self.container.get(field) for field in ("name", "image", "securityContext")}]
        spec["schedulerName"] = "kubeproof"
        metadata: Object = {"name": name, "namespace": self.namespace}
        # A program may give its objects the topmost owner of its Pod. A StatefulSet would disown a Pod without its labels.
        if self._workload["kind"] == "Deployment":
            owner = {field: self._workload["metadata"][field] for field in ("name", "uid")}
            metadata["ownerReferences"] = [{"apiVersion": "apps/v1", "kind": "Deployment", "controller": True, **owner}]
        return {"apiVersion": "v1", "kind": "Pod", "metadata": metadata, "spec": spec}

    def read_arguments(self, variables: Mapping[str, str]) -> list[str]:
        """Return the words that follow the executable."""
        if not self.own.takes_arguments:
            return []
        executable, *words = self.container.get("command") or [""]
        words += items(self.container, "args")
        advice = "write `args: false` under `deploy`, and add the arguments to the command"
        if SHELL.fullmatch(basename(executable)):
            raise self.own.workload.invalid(f"its container runs a shell: {advice}")
        if LAUNCHER.fullmatch(basename(executable)):
            path = next((index for index, word in enumerate(words) if not word.startswith("-")), len(words))
            words = words[path + 1 :]
        words = [expand_references(word, variables) for word in words]
        if any(map(OTHER_CLUSTER.fullmatch, words)):
            raise self.own.workload.invalid(f"an argument directs the operator to another cluster: {advice}")
        return words

    def read_variables(self, warn: Callable[[str], None]) -> dict[str, str]:
        """Return the variables of `envFrom` and `env`, as far as a plan may set them."""
        found: dict[str, str] = {}
        for source in items(self.container, "envFrom"):
            resource = "secrets" if "secretRef" in source else "configmaps"
            for name, content in self.read_data(resource, source.get("secretRef") or source["configMapRef"]).items():
                found[source.get("prefix", "") + name] = content.decode(errors="replace")
        for variable in items(self.container, "env"):
            if not variable.get("valueFrom"):
                found[variable["name"]] = expand_references(variable.get("value", ""), found)
            elif (value := self.read_source(variable["valueFrom"])) is not None:
                found[variable["name"]] = value
        withheld = [name for name in found if LOADS_CODE.fullmatch(name) or LEAVES_CLUSTER.fullmatch(name)]
        for name in withheld:
            warn(f"the container's variable {name} is not set, since it may choose code or a server: use `env` in the command")
        return {name: value for name, value in found.items() if name not in withheld and name not in GO_RUNTIME}

    def read_source(self, source: Object) -> str | None:
        """Return the value of a `valueFrom` or of an item of the downward API, or None if it is optional and absent."""
        if reference := source.get("fieldRef"):
            path, _, key = reference["fieldPath"].removesuffix("']").partition("['")
            value = at(self.pod, *path.split("."), *([key] if key else []))
            if isinstance(value, dict):
                return "\n".join(f'{name}="{text}"' for name, text in sorted(value.items()))
            return str(value or "")
        if reference := source.get("resourceFieldRef"):
            return str(self._read_resource(reference))
        if reference := source.get("secretKeyRef") or source.get("configMapKeyRef"):
            data = self.read_data("secrets" if "secretKeyRef" in source else "configmaps", reference)
            if reference["key"] in data:
                return data[reference["key"]].decode(errors="replace")
            if not reference.get("optional"):
                raise self.own.workload.invalid(f"its container needs the key {reference['key']} of {reference['name']}")
        return None

    def read_data(self, resource: str, reference: Object) -> dict[str, bytes]:
        """Return the content of a ConfigMap or Secret."""
        key = Key(resource, self.namespace, reference.get("secretName") or reference["name"])
        value = self.objects.get(key, {})
        if not value and not reference.get("optional"):
            raise self.own.workload.invalid(f"its container cannot start without {key}: add that to `setup`")
        encoded = value.get("data" if resource == "secrets" else "binaryData") or {}
        plain = {name: text.encode() for name, text in (value.get("data") or {}).items()}
        return plain | {name: b64decode(text) for name, text in encoded.items()}

    def _read_resource(self, reference: Object) -> int:
        """Return a request or limit. A request defaults to the limit, and that to what the node can allocate."""
        bound, _, name = reference["resource"].partition(".")
        resources = at(self._containers, reference.get("containerName") or self.own.name, "resources")
        amount = at(resources, bound, name) or at(resources, "limits", name)
        if amount is None and bound == "limits":
            amount = at(self.objects.get(Key("nodes", "", NODE)), "status", "allocatable", name)
        return ceil(parse(amount or "0").nanos / (parse(reference.get("divisor") or "0").nanos or 10**9))


def expand_references(text: str, variables: Mapping[str, str]) -> str:
    """Replace each $(NAME) that is defined, and $$ by $."""
    return REFERENCE.sub(lambda found: "$" if found[0] == "$$" else variables.get(found[1], found[0]), text)
