"""`kubeproof serve --api-only --data` that keeps its credentials, and may end right after the response to the first new pod.

No watch shows this pod. Usage: ending_server.py FOLDER PORT [ends]
"""

import asyncio
import os
import pickle
import signal
import sys
from datetime import UTC, datetime
from pathlib import Path
from typing import Any

from kubeproof.conformance.serve import server
from kubeproof.conformance.serve.application import Application
from kubeproof.conformance.serve.credentials import generate_certificate
from kubeproof.conformance.serve.handler import Handler

TOKEN, ANSWERED_S = "token", 0.5
"""The response is under way for so long."""
respond, events_of = Application.__call__, Handler.take_events
has_answered = False


async def respond_and_end(self: Application, scope: Any, receive: Any, send: Any) -> None:
    """Answer a request. After the response to a new pod the server ends."""
    global has_answered
    await respond(self, scope, receive, send)
    if not has_answered and scope["method"] == "POST" and scope["path"].endswith("/pods"):
        has_answered = True
        asyncio.get_running_loop().call_later(ANSWERED_S, os.kill, os.getpid(), signal.SIGKILL)


def events_before(self: Handler, *arguments: Any, **options: Any) -> Any:
    """The events of a watch, until the response."""
    return [] if has_answered else events_of(self, *arguments, **options)


def main(folder: Path, port: int, *, ends: bool) -> None:
    """Serve the objects in the folder."""
    kept = folder / "identity"
    if not kept.exists():
        kept.write_bytes(pickle.dumps(generate_certificate("127.0.0.1", datetime.now(UTC))))
    identity = pickle.loads(kept.read_bytes())
    vars(server).update(certificate=lambda *_: identity, token_urlsafe=lambda _: TOKEN)
    if ends:
        Application.__call__, Handler.take_events = respond_and_end, events_before
    options = server.Options(port=port, kubeconfig=str(folder / "kubeconfig"), data=str(folder / "data"))
    server.serve(options, lambda url, _: print(f"{url} is ready: ", flush=True))


if __name__ == "__main__":
    main(Path(sys.argv[1]), int(sys.argv[2]), ends="ends" in sys.argv)
