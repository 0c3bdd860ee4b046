"""The `etcd` of envtest. It responds to the health check, and tells the API server its arguments.

The API server has the store in its own process, and saves it in etcd's --data-dir. So the objects last as long as with a real
etcd. This file runs as a script without site-packages, which takes a hundredth of a second.
"""

import os
import signal
import socket
import sys

ARGUMENTS = "/kubeproof/arguments"
"""The response to this path has the arguments, separated by null bytes."""
URLS = "--listen-client-urls"
POLL_S = 1


def main(arguments: list[str]) -> None:
    """Serve until SIGTERM, or until the suite has exited."""
    suite = os.getppid()
    signal.signal(signal.SIGTERM, lambda *_: sys.exit())
    try:
        listener = _listen(arguments)
    except (OSError, OverflowError, ValueError) as error:
        print(f"kubeproof envtest: etcd: {URLS}: {error}", file=sys.stderr)
        sys.exit(3)
    with listener:
        listener.settimeout(POLL_S)
        while os.getppid() == suite:
            try:
                with listener.accept()[0] as client:
                    client.settimeout(POLL_S)
                    client.sendall(_respond(client.recv(1 << 16), arguments))
            except OSError:  # No client has come, or one has left.
                continue


def _listen(arguments: list[str]) -> socket.socket:
    urls = [word.removeprefix(f"{URLS}=") for word in arguments if word.startswith(f"{URLS}=")]
    scheme, _, address = "".join(urls[-1:]).partition(",")[0].partition("://")
    host, _, port = address.rstrip("/").rpartition(":")
    if scheme != "http" or not host or not port.isdecimal():
        raise ValueError("expected http://HOST:PORT")
    return socket.create_server((host.strip("[]"), int(port)), family=socket.AF_INET6 if ":" in host else socket.AF_INET)


def _respond(request: bytes, arguments: list[str]) -> bytes:
    if request.startswith(b"GET /health"):
        return b'HTTP/1.0 200 OK\r\n\r\n{"health":"true"}'
    if request.startswith(f"GET {ARGUMENTS} ".encode()):
        return b"HTTP/1.0 200 OK\r\n\r\n" + os.fsencode("\0".join(arguments))
    return b"HTTP/1.0 501 Not Implemented\r\n\r\nThe etcd of kubeproof envtest serves only the kube-apiserver of its folder.\n"


if __name__ == "__main__":
    main(sys.argv[1:])
