"""A tiny container runtime: a helper process that creates Linux namespaces and starts commands in them.

The namespaces make an operator believe that it runs in a pod, with its own network, host name and service account files, and
need no root. The harness cannot create them itself: a process with threads may not enter a user namespace (unshare(2)), and no
process can leave one.

pod.py starts this script, which imports only the standard library, and calls it over a Unix socket. A request is a JSON list
with the name of a method of `Runtime` and its arguments. File descriptors travel with it, as in unix(7).
"""

import ctypes
import json
import os
import socket
import subprocess
import sys
from contextlib import suppress

MESSAGE_MAX = 1 << 18
HOSTNAME_MAX = 63
SERVICE_ACCOUNT = "/var/run/secrets/kubernetes.io/serviceaccount"
NAME_CACHE = "nscd"
"""Through the socket in this folder of /run, glibc would resolve names as the host does."""

CLONE_NEWNS = 0x20000
CLONE_NEWUTS = 0x4000000
CLONE_NEWUSER = 0x10000000
CLONE_NEWNET = 0x40000000
MS_BIND = 0x1000
MS_REC = 0x4000
MS_SLAVE = 0x80000


class Runtime:
    """The operations that the harness can request. The constructor raises OSError if the system forbids namespaces.

    Each method gets the file descriptors of its request, and returns a number. If its name starts with `open`, that number is a
    file descriptor to send back.
    """

    def __init__(self) -> None:
        self._libc = ctypes.CDLL(None, use_errno=True)
        self._children: dict[int, subprocess.Popen[bytes]] = {}
        try:
            self._call("unshare", CLONE_NEWNS)  # In a user namespace, root would lose its access to the files of others.
        except PermissionError:
            self._enter_user_namespace()
        self._mount("none", "/", MS_REC | MS_SLAVE)  # From here on, no mount reaches the host.
        self._make_mount_point(os.path.realpath(SERVICE_ACCOUNT), is_folder=True)
        self._mounts = os.open("/proc/self/ns/mnt", os.O_RDONLY)

    def open_network(self) -> int:
        """Return a new network namespace."""
        self._call("unshare", CLONE_NEWNET)
        with suppress(OSError):  # As in containerd's pods, any user may listen on port 443.
            _write("/proc/sys/net/ipv4/ip_unprivileged_port_start", "0")
        return os.open("/proc/self/ns/net", os.O_RDONLY)

    def open_socket(self, network: int, *, family: int, kind: int) -> int:
        """Return a socket of a network namespace."""
        self._call("setns", network, CLONE_NEWNET)
        return socket.socket(family, kind).detach()

    def start(
        self,
        output: int,
        network: int | None = None,
        *,
        command: list[str],
        environment: dict[str, str],
        directory: str,
        mounts: dict[str, str],
    ) -> int:
        """Start a command, and return its id. `mounts` has a source for each target."""
        if network is not None:
            self._call("setns", network, CLONE_NEWNET)
        self._call("setns", self._mounts, CLONE_NEWNS)
        for target, source in mounts.items():
            if not os.path.exists(target):
                self._make_mount_point(os.path.realpath(target), is_folder=os.path.isdir(source))
                self._call("setns", self._mounts, CLONE_NEWNS)  # This enters the new root, if the old one was covered.
        self._call("unshare", CLONE_NEWNS | CLONE_NEWUTS)
        socket.sethostname(environment["HOSTNAME"][:HOSTNAME_MAX])
        for target, source in mounts.items():
            self._mount(source, target, MS_BIND)
        child = subprocess.Popen(command, env=environment, cwd=directory, stdout=output, stderr=output, start_new_session=True)
        self._children[child.pid] = child
        return child.pid

    def wait(self, *, pid: int) -> int:
        """Return the exit code of a command."""
        return self._children.pop(pid).wait()

    def _enter_user_namespace(self) -> None:
        """Keep the ids of user and group. The capabilities that this process gains do not survive the start of a command."""
        user = os.geteuid()
        group = os.getegid()
        self._call("unshare", CLONE_NEWUSER | CLONE_NEWNS)
        _write("/proc/self/setgroups", "deny")
        _write("/proc/self/uid_map", f"{user} {user} 1")
        _write("/proc/self/gid_map", f"{group} {group} 1")

    def _make_mount_point(self, path: str, *, is_folder: bool) -> None:
        """Create a path where the user may not write: cover its nearest parent with a tmpfs, and mount the entries back."""
        parent = path
        while not os.path.exists(parent):
            parent = os.path.dirname(parent)
        if parent == path:
            return
        covered = os.open(parent, os.O_RDONLY)
        self._call("mount", b"tmpfs", os.fsencode(parent), b"tmpfs", ctypes.c_ulong(0), b"mode=755")
        if parent == "/":  # A lookup starts below a mount on the root, but crosses into it at "..".
            parent = "/.."
            path = parent + path
        for name in set(os.listdir(covered)) - {NAME_CACHE}:
            with suppress(OSError):  # An entry may vanish, or be closed to the user.
                self._restore(f"/proc/self/fd/{covered}/{name}", os.path.join(parent, name))
        os.close(covered)
        os.makedirs(path if is_folder else os.path.dirname(path), exist_ok=True)
        if not is_folder:
            _write(path, "")

    def _restore(self, source: str, target: str) -> None:
        if os.path.islink(source):
            os.symlink(os.readlink(source), target)
            return
        if os.path.isdir(source):
            os.mkdir(target)
        else:
            _write(target, "")
        self._mount(source, target, MS_BIND | MS_REC)

    def _mount(self, source: str, target: str, flags: int) -> None:
        self._call("mount", os.fsencode(source), os.fsencode(target), None, ctypes.c_ulong(flags), None)

    def _call(self, name: str, *arguments: object) -> None:
        if getattr(self._libc, name)(*arguments):
            number = ctypes.get_errno()
            raise OSError(number, f"{name}: {os.strerror(number)}")


def send(channel: socket.socket, message: object, files: list[int]) -> None:
    """Send a request or a response."""
    socket.send_fds(channel, [json.dumps(message).encode()], files)


def main(channel: socket.socket) -> None:
    """Report whether the start succeeded, then respond to each request with [result, error] until the harness exits."""
    try:
        runtime = Runtime()
    except OSError as error:
        send(channel, [None, [error.errno, error.strerror]], [])
        return
    send(channel, [0, None], [])
    while True:
        request, files, _, _ = socket.recv_fds(channel, MESSAGE_MAX, 2)
        if not request:
            return
        name, arguments = json.loads(request)
        try:
            result = getattr(runtime, name)(*files, **arguments)
        except OSError as error:
            send(channel, [None, [error.errno, error.strerror]], [])
        else:
            opened = [result] if name.startswith("open") else []
            send(channel, [result, None], opened)
            files += opened
        for file in files:
            os.close(file)


def _write(path: str, text: str) -> None:
    with open(path, "wb") as file:
        file.write(text.encode())


if __name__ == "__main__":
    main(socket.socket(fileno=int(sys.argv[1])))
