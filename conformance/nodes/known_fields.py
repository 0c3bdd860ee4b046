"""The fields of each library's messages and stored values that its adapter knows.

An adapter copies these values field by field. It would still compile with a checkout that adds a field, but lose that on the
network or the disk, and the library would be blamed for the consequences. So such a checkout is refused.
"""

import re
from collections.abc import Mapping

KnownFields = Mapping[str, Mapping[str, str]]
"""The names of fields, by the file that declares their type, and by that type."""

ETCD_FIELDS: KnownFields = {
    "raftpb/raft.pb.go": {
        "Message": "Type To From Term LogTerm Index Entries Commit Vote Snapshot Reject RejectHint Context Responses",
        "Entry": "Term Index Type Data",
        "HardState": "Term Vote Commit",
        "Snapshot": "Data Metadata",
        "SnapshotMetadata": "ConfState Index Term",
        "ConfState": "Voters Learners VotersOutgoing LearnersNext AutoLeave",
    }
}
HASHICORP_FIELDS: KnownFields = {
    "commands.go": {
        "RPCHeader": "ProtocolVersion ID Addr",
        "AppendEntriesRequest": "RPCHeader Term Leader PrevLogEntry PrevLogTerm Entries LeaderCommitIndex",
        "AppendEntriesResponse": "RPCHeader Term LastLog Success NoRetryBackoff",
        "RequestVoteRequest": "RPCHeader Term Candidate LastLogIndex LastLogTerm LeadershipTransfer",
        "RequestVoteResponse": "RPCHeader Term Peers Granted",
        "RequestPreVoteRequest": "RPCHeader Term LastLogIndex LastLogTerm",
        "RequestPreVoteResponse": "RPCHeader Term Granted",
        "InstallSnapshotRequest": (
            "RPCHeader SnapshotVersion Term Leader LastLogIndex LastLogTerm Peers Configuration ConfigurationIndex Size"
        ),
        "InstallSnapshotResponse": "RPCHeader Term Success",
        "TimeoutNowRequest": "RPCHeader",
        "TimeoutNowResponse": "RPCHeader",
    },
    "log.go": {"Log": "Index Term Type Data Extensions AppendedAt"},
}
TIKV_FIELDS: KnownFields = {
    "proto/proto/eraftpb.proto": {
        "Message": (
            "msg_type to from term log_term index entries commit commit_term snapshot request_snapshot reject reject_hint "
            "context deprecated_priority priority"
        ),
        "Entry": "entry_type term index data context sync_log",
        "Snapshot": "data metadata",
        "SnapshotMetadata": "conf_state index term",
        "ConfState": "voters learners voters_outgoing learners_next auto_leave",
    }
}

_TYPE = re.compile(r"^(?:type|message) (\w+) (?:struct )?\{$(.*?)^\}", re.MULTILINE | re.DOTALL)
_EXPORTED_GO_FIELD = re.compile(r"(?:^\t|, )([A-Z]\w*)", re.MULTILINE)
_PROTOBUF_FIELD = re.compile(r"(\w+) *= *\d")


def explain_unknown_field(known: KnownFields, sources: Mapping[str, bytes]) -> str | None:
    """Name the first field in the sources of a library that its adapter would lose. Return None if there is none."""
    for path, types in known.items():
        code = re.sub(r"//.*|\r", "", sources.get(path, b"").decode(errors="replace"))
        field = _EXPORTED_GO_FIELD if path.endswith(".go") else _PROTOBUF_FIELD
        for name, body in _TYPE.findall(code):
            if name in types and (unknown := [each for each in field.findall(body) if each not in types[name].split()]):
                return f"its adapter would lose the new field {name}.{unknown[0]} of {path}"
    return None
