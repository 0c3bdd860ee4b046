"""The steps of a cluster's processes that no message shows, for whoever follows a run in a specification."""

from __future__ import annotations

from typing import TYPE_CHECKING

if TYPE_CHECKING:  # A search of a failover imports this module, and must not load Raft for it.
    from kubeproof.impl.apiserver.messages import Request, Response
    from kubeproof.impl.control_plane.messages import Call, Events, StoreAnswer, StoreCall, StoreEvents
    from kubeproof.impl.etcd.requests import Response as StoreResponse
    from kubeproof.impl.raft.types import Entry


class Steps:
    """Is told of each step as it happens, and must not change the cluster. This one ignores all steps."""

    def client_sends(self, client: str, request: Request) -> None:
        """A client sends a request that is no watch."""

    def client_gets(self, client: str, request: Request, response: Response) -> None:
        """A client is about to handle a response, or the lack of one."""

    def client_sees(self, client: str, request: Request, events: Events) -> None:
        """A client gets events of a watch."""

    def client_starts_work(self, client: str) -> None:
        """A component has updated its caches with all events so far, and starts to work."""

    def elector_has_acted(self, component: str) -> None:
        """An elector has handled a response, a timer or a signal. It has started or stopped the work, or is about to exit."""

    def server_asks(self, server: str, call: Call | None, message: StoreCall) -> None:
        """An API server sends a request to etcd, for a client or for itself."""

    def server_gets(self, server: str, message: StoreAnswer | StoreEvents) -> None:
        """An API server gets a message of etcd."""

    def server_responds(self, server: str, call: Call, response: Response) -> None:
        """An API server responds to a client."""

    def server_ends(self, server: str) -> None:
        """An API server crashes."""

    def member_gets(self, id_: int, message: StoreCall) -> None:
        """A member of etcd gives a request the id with which it appears in the log."""

    def member_has_applied(self, member: str, entry: Entry | None) -> None:
        """A member has applied an entry. Without one, it has loaded its store from its disk or from a snapshot."""

    def member_reads(self, member: str, id_: int, response: StoreResponse) -> None:
        """A member serves a linearizable read from its store."""
