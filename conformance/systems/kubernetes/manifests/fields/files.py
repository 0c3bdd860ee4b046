"""The conditions under which the mounts of a container do not give it the files that its manifest calls for."""

from __future__ import annotations

import re
from pathlib import PurePosixPath

from kubeproof.conformance.systems.kubernetes.manifests.app_version import may_have
from kubeproof.conformance.systems.kubernetes.manifests.fields.containers import (
    find_mount,
    is_non_root,
    is_projected,
    is_writable,
    list_words,
    read_inline_settings,
    read_repository,
)
from kubeproof.conformance.systems.kubernetes.manifests.fields.permissions import has_token
from kubeproof.conformance.systems.kubernetes.manifests.fields.programs import SHELL
from kubeproof.conformance.systems.kubernetes.manifests.fields.rows import Use, list_containers, unmodelled
from kubeproof.conformance.systems.kubernetes.objects.references import Json, Ref

SYSTEM_FOLDERS = ("/", "/bin", "/etc", "/lib", "/usr", "/usr/bin", "/usr/lib")
ABOVE_TOKEN = ("/run", "/run/secrets", "/run/secrets/kubernetes.io")
"""In most images, /var/run is a link to /run."""
FILE = r"(?<![\w./-])/[\w./-]+\.(?:ya?ml|json|toml|conf|cfg|ini|properties|xml|sh|py|crt|key|pem)(?![\w./-])"
WRITTEN = re.compile(
    r"(?:(?<![-=\w])>>? *|\b(?:mkdir|touch|tee) (?:-\w+ )*|\b(?:chown|chmod|cp|mv) (?:-\w+ )*[^-+\s]\S* "
    r"|(?i:(?:data|cache|te?mp|logs?|storage)[._-]?(?:dir|path))[= ])(/[\w./-]+)(?![\w./*-]| /)"
)
"""The paths to which a command writes, or a setting says that the program does."""
WRITING_IMAGES = re.compile(
    r"(?:bitnami\w*/)?(?:nginx|httpd|apache|tomcat|wordpress|postgres(?:ql)?|mysql|mariadb|mongo(?:db)?|zookeeper|kafka)"
    r"|nginxinc/nginx-unprivileged"
)
"""They write their configuration, a socket or a process id outside of their data when they start."""


@unmodelled()
def lacks_variable(use: Use) -> object:
    """The container lacks a variable of this expression, without which the kubelet does not create it."""
    container = use.get_parent(3)
    names = {variable["name"] for variable in container.get("env", ())}
    return "envFrom" not in container and not names.issuperset(re.findall(r"\$\((\w+)\)", use.value))


@unmodelled()
def lacks_sub_path(use: Use) -> object:
    """Its ConfigMap or Secret has no such file, so the kubelet mounts an empty folder instead."""
    return _lacks_file(use, use.container["volumeMounts"][use.keys[-2]]["volume"], use.value.removeprefix("./"))


def _lacks_file(use: Use, volume: Json, path: str) -> bool:
    source = volume.get("configMap") or volume.get("secret")
    if not source or source.get("optional"):
        return False
    if "items" in source:
        return not any(item["path"].removeprefix("./").startswith(path) for item in source["items"])
    target = Ref(
        "ConfigMap" if "configMap" in volume else "Secret", use.ref.namespace, source.get("name") or source["secretName"]
    )
    return target in use.version.unread and not may_have(use.version.unread[target], path)


@unmodelled()
def writes_read_only_path(use: Use) -> object:
    """The container's command or settings write to a path that is read-only."""
    container = use.container
    return not all(is_writable(container, path) for path in WRITTEN.findall(read_inline_settings(container)))


@unmodelled()
def lacks_scratch_volume(use: Use) -> object:
    """The image writes temporary files when it starts, and the container mounts no emptyDir for them."""
    container = use.container
    has_scratch = any("emptyDir" in mount["volume"] for mount in container["volumeMounts"])
    return not (has_scratch or "command" in container) and WRITING_IMAGES.fullmatch(read_repository(container))


@unmodelled()
def lacks_named_file(use: Use) -> object:
    """The container's settings name a file in this folder that the volume lacks, or run one that its user cannot execute."""
    container = use.container
    mount = container["volumeMounts"][use.keys[-2]]
    source = mount["volume"].get("configMap") or mount["volume"].get("secret")
    if not source or source.get("optional"):
        return False
    modes = [source["defaultMode"], *[item.get("mode", 0) for item in source.get("items", ())]]
    executable = 0o011 if is_non_root(container) else 0o111  # The files belong to root.
    program = SHELL.sub("", " ".join(list_words(container))).partition(" ")[0].strip() if "command" in container else ""
    if find_mount(container, program) is mount and not any(mode & executable for mode in modes):
        return True
    paths = [path for path in re.findall(FILE, read_inline_settings(container)) if find_mount(container, path) is mount]
    names = [str(PurePosixPath(path).relative_to(mount["mountPath"])) for path in paths]
    return "subPath" not in mount and any(_lacks_file(use, mount["volume"], name) for name in names if name != ".")


@unmodelled()
def is_misplaced(use: Use) -> object:
    """It hides the system's files, puts a folder in the place of a file, or needs a mount point in a read-only volume."""
    container = use.container
    mount = container["volumeMounts"][use.keys[-2]]
    path = mount["mountPath"]
    if "hostPath" in mount["volume"]:
        return False
    if not mount.keys() & {"subPath", "subPathExpr"}:
        hides_logs = path in ("/var", "/var/log") and read_repository(container) == "nginx"  # It does not create its folder.
        return hides_logs or path in SYSTEM_FOLDERS or re.fullmatch(FILE, path)
    outer = find_mount(container, str(PurePosixPath(path).parent))
    return outer and is_projected(outer) and is_projected(mount)


@unmodelled()
def blocks_token(use: Use) -> object:
    """The account's token is mounted below this read-only volume, in which the runtime cannot create its mount point."""
    container = use.container
    path = container["volumeMounts"][use.keys[-2]]["mountPath"]
    return path.removeprefix("/var") in ABOVE_TOKEN and not is_writable(container, path) and has_token(use.version, use.ref)


@unmodelled()
def belongs_to_root(use: Use) -> object:
    """Without an fsGroup the volume belongs to root, and the container's user may be denied access."""
    container = use.container
    if not is_non_root(container) or "fsGroup" in use.pod.get("securityContext", {}):
        return False
    mount = container["volumeMounts"][use.keys[-2]]
    if is_projected(mount):
        return any(not source["defaultMode"] & 0o044 for source in mount["volume"].values() if isinstance(source, dict))
    name = mount["volume"].get("persistentVolumeClaim", {}).get("claimName")
    if not name or mount.get("readOnly") or re.search("chown|chmod", str(use.pod.get("initContainers"))):
        return False
    if claim := use.version.by_ref.get(Ref("PersistentVolumeClaim", use.ref.namespace, name)):
        return "volumeName" not in claim.value["spec"] and "ReadWriteMany" not in claim.value["spec"]["accessModes"]
    return "volumeClaimTemplates" in use.owner["spec"]


@unmodelled()
def is_unmounted(use: Use) -> object:
    """The containers mount other volumes but not this claim, so what they write may not last."""
    mounts = [
        mount for own in list_containers(use.pod) for name in ("volumeMounts", "volumeDevices") for mount in own.get(name, ())
    ]
    names = {claim["metadata"].get("name") for claim in use.value} if isinstance(use.value, list) else {use.get_parent()["name"]}
    return mounts and names - {mount["name"] for mount in mounts}
