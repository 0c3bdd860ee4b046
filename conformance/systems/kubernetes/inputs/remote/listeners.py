"""A script that runs first in a new network namespace, opens the ways out of it, and then becomes the real program.

A socket stays in the namespace in which it was made, whichever process holds it. So the script listens on some addresses of
loopback, and passes these sockets to kubeproof, whose proxy accepts their connections and makes its own ones outside.

Its arguments are the descriptor of a Unix socket, the addresses as HOST:PORT with commas between them, and the command.
"""

import fcntl
import os
import socket
import struct
import sys
from contextlib import suppress

# From netdevice(7).
SIOCSIFFLAGS = 0x8914
IFF_UP = 1


def main(descriptor: str, addresses: str, *command: str) -> None:
    """Send a message with each address and its listener, and run the command."""
    with socket.socket() as control:
        fcntl.ioctl(control, SIOCSIFFLAGS, struct.pack("16sH22x", b"lo", IFF_UP))
    with socket.socket(fileno=int(descriptor)) as channel:
        for address in addresses.split(","):
            name, _, port = address.rpartition(":")
            family = socket.AF_INET6 if name.startswith("[") else socket.AF_INET
            with (
                suppress(OSError, OverflowError),  # The system may lack IPv6, or two names may stand for one address.
                socket.create_server((name.strip("[]"), int(port)), family=family) as listener,
            ):
                socket.send_fds(channel, [address.encode()], [listener.fileno()])
        channel.shutdown(socket.SHUT_WR)  # Closing it would not end it if `unshare` is a script, which keeps a copy.
    os.execvp(command[0], command)


if __name__ == "__main__":
    main(*sys.argv[1:])
