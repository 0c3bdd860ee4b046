"""The table of the log messages that kubeproof recognizes in etcd 3.4 to 3.7, hashicorp/raft and client-go.

Each row of PATTERNS maps a wording, such as "8e9e05c5 became leader at term 5", to a `Kind`, and captures its values. The
messages are about elections, Leases, crashes, damaged data and errors. To support a new wording, add a row; the first row that
matches wins.

Nearly all lines of a log match nothing. So each row has a literal keyword, and `find_keywords` scans whole blocks for these
before any line is parsed.
"""

import re
from enum import Enum, auto
from functools import cache, lru_cache
from typing import NamedTuple

from kubeproof.conformance.systems.kubernetes.logs.readers.components.errors import KNOWN_ERRORS, Depth, KnownError
from kubeproof.conformance.systems.kubernetes.logs.readers.dependencies import DEPENDENCIES


class Kind(Enum):
    """What a message says. The comments name the groups of its pattern."""

    NAME = auto()  # other: the name of an etcd member
    TEMPORARY = auto()  # k3s or RKE2 starts an etcd on a copy of its data
    CLUSTER = auto()  # member, other: the id of its cluster
    FORCED = auto()  # the same, with --force-new-cluster
    START = auto()  # member, term, the last entry, commit, other: the servers of hashicorp/raft; it has read its state from disk
    PEERS = auto()  # other: some servers of hashicorp/raft
    CAMPAIGNS = auto()  # other: the message
    ROLE = auto()  # member, term, other: the role
    REQUESTS = auto()  # member, term, the last entry
    VOTE = auto()  # member, term, the last entry, other: the candidate, and its last entry
    TRUNCATES = auto()
    CORRUPT = auto()  # other: the message, as for the next three
    LOG_LOST = auto()
    DAMAGED = auto()
    CRASHES = auto()  # perhaps error: its cause
    KNOWS = auto()  # member, term, other: the leader
    LOSES = auto()  # member, term, other: the leader
    NO_QUORUM = auto()
    UNREACHABLE = auto()  # other: a peer
    PROBE_FAILS = auto()  # other: a peer, as for the next three
    REACHABLE = auto()
    REMOVES = auto()
    FOREIGN = auto()  # perhaps member; the peer has another cluster id
    VOTERS = auto()  # member, other: the ids of the voters and learners, as decimal numbers
    DISARMS = auto()  # other: an alarm
    SERVES = auto()  # kube-apiserver starts to serve
    DRAINS = auto()  # kube-apiserver starts to shut down
    STORE_ERROR = auto()  # a request to etcd fails
    ENTERS = auto()  # member: an address, other: the role in hashicorp/raft, perhaps term
    WINS = auto()  # perhaps term
    ATTEMPTS = auto()  # other: a Lease, as for the next three
    ACQUIRES = auto()
    RENEWS = auto()
    FAILS = auto()
    LEASE_ERROR = auto()  # perhaps other: a Lease
    EXPIRED = auto()  # other: the Lease of a coordinated election, as for the next two
    GRANTS = auto()
    PREFERS = auto()
    WORKS = auto()  # only the holder of a Lease does this, whose component is the hint
    BEGINS = auto()  # one of the first lines of a process, whose component is the hint
    READY = auto()  # a process has started successfully; other: a kubelet's node, or a cache for authentication
    PRINTS = auto()  # other: an error without the header of a logger (last_words.py)
    EXITS = auto()
    STOPS = auto()
    HINT = auto()  # perhaps other: a duration
    HEARTBEAT = auto()  # a kubelet or an API server cannot renew the Lease that shows that it is alive
    ERROR = auto()  # any other message with an error of errors.py
    COMPLAINS = auto()  # an unknown message that its program marks as an error (levels.py)
    ALIVE = auto()  # any other line of a known program
    SOME_LEASE = auto()  # a message about the holder of a Lease, but cut off, or without the field that names the Lease
    SOME_TERM = auto()  # the same for the leader of a term
    OTHER_RAFT = auto()  # an election in a library whose logs are not read
    HEADING = auto()  # other: the file or the container whose lines follow


FAILURES = (Kind.CRASHES, Kind.LOG_LOST, Kind.DAMAGED)
"""A process exits with these messages, and not by request."""


class Pattern(NamedTuple):
    """One wording of a message. Only lines with the `keyword` are decoded, and only then is the `expression` compiled.

    `hint` is a verb phrase for a sentence about the process, such as "syncs its disk slowly".
    """

    kind: Kind
    keyword: str
    expression: str
    hint: str = ""


class MessageMatch(NamedTuple):
    """A pattern that matches a text, with its groups, and the offsets `at` which it matches and where that ends."""

    pattern: Pattern
    groups: dict[str, str | None]
    text: str
    at: int
    end: int


def _pattern(kind: Kind, keyword: str, expression: str = "", hint: str = "") -> Pattern:
    return Pattern(kind, keyword, expression or re.escape(keyword), hint)


def _quote(kind: Kind, keyword: str, expression: str = "", hint: str = "") -> Pattern:
    """Return a pattern whose group `other` is the whole match."""
    return Pattern(kind, keyword, f"(?P<other>{expression or re.escape(keyword)})", hint)


def _match_error(known: KnownError) -> Pattern:
    """Return the pattern of a line with an error. Any program has timeouts, so those need the header of a component's logger."""
    is_common = known.depth < Depth.ROOT
    header = rf"(?=.{{0,4096}}?(?:\.go:\d|\d [EWNI] \| |raft: |etcd\[\d|{OF_K3S}|(?:WARN|ERRO)\[2))" if is_common else ""
    return Pattern(Kind.ERROR, known.keyword, f"^{header}(?=.{{0,4096}}?(?:{known.expression}))", known.meaning)


# Every repetition that may fail has a bound. Otherwise a long line would take quadratic time.
_GAP = ".{0,1000}"
_ID = "[0-9a-f]{1,16}"
_MEMBER = rf"\b(?P<member>{_ID})"
_OTHER = f"(?P<other>{_ID})"
_TERM = r"(?P<term>\d{1,20})"
_LEASE = r"""(?:\.\.\.)?"?(?:.{0,1000}?\block[\\"]{0,2}[=:] ?[\\"]{0,2}| {1,2})(?P<other>[\w.-]{1,63}/[\w.:-]{0,252}\w)"""
_NODE = r"Node at (?P<member>\S{1,255})"
_ENTERS = rf"entering (?P<other>(?i:follower|candidate|leader)) state(?:{_GAP}term[= ]{_TERM})?"
_DURATION = r"(?P<other>\d[\d.hm]{0,30}[µnm]?s)"
_LAST = r"\[logterm: (?P<last_term>\d{1,20}), index: (?P<last_index>\d{1,20})[^\]]{0,64}\]"
_OFFERED = _LAST.replace("last_", "offered_")
_STORED = r", commit: (?P<commit>\d{1,20}), .{0,64} lastindex: (?P<last_index>\d{1,20}), lastterm: (?P<last_term>\d{1,20})"
_PEER = r"\{(?:Voter|Nonvoter) [^}]{1,512}\}|\.ID=\S{1,255} \w{1,16}\.Address=\S{1,255}"
_QUOTED = r'(?:[^"\\]|\\.)'
_REASON = r"(?P<other>[^\n]{1,160})"
_IDS = f"(?={_GAP} local-member-id={_MEMBER})(?={_GAP} cluster-id={_OTHER})"
_NUMBERS = r"\([\d ]{0,1000}\)"
_LEARNERS = f"(?: learners={_NUMBERS})?"
_LOCAL_MEMBER = f"(?:(?={_GAP}? local-member-id={_MEMBER}))?"
_REMOTE_PEER = rf"(?:(?={_GAP}?(?: remote-peer-(?:id|server-name)=|(?:remote|peer)\[){_OTHER}))?"
_KLOG_FATAL = rf"(?<![a-z])F[01]\d{{3}} [\d:.]{{8,18}} {{1,8}}\d{{1,10}} \S{{1,255}}\] {_REASON}"
_LEVEL = r"^(?P<other>[^\n=]{{1,160}}) level={}\b"
_LAST_WORDS = (
    "Error starting controllers",
    "Error building controller",
    "Error creating lock",
    "problem running manager",
    "unable to start manager",
)
"""kube-controller-manager and the operators that Kubebuilder generates log these as errors, and then exit."""
_LAST_LINE = r"(?P<other>{}(?:s| context)?)"
_DAEMON = r"(?:etcd|k3s|rke2|k0s|kubelet|kube-|consul|nomad|vault)[\w-]{0,30}"
_STATUS = r"status=(?!0/|15/|143)\d+(?:/\w+)?"
_BAD_WAL = "reports a corrupt write-ahead log"
_BAD_SNAPSHOT = "reports a corrupt or missing snapshot"
_BAD_DATABASE = "reports a corrupt database file"
_PANICS = "panics"
FATAL = "exits with a fatal error"
_UNANSWERED = "(?:code = DeadlineExceeded|code = Unavailable|latest balancer error)"
_NOT_ROUTINE = rf"(?!{_GAP}(?:cancell?ed|resource version))"
_CACHER = rf"cacher \(\S{{1,255}}\): unexpected ListAndWatch error(?=: (?!{_GAP}webhook){_NOT_ROUTINE})"
"""An API server logs this every second while it cannot read a resource. A conversion webhook is one of the DEPENDENCIES."""
_NO_STORE = "gets no response from etcd"
_NO_HEARTBEAT = "cannot renew its heartbeat"
OF_K3S = r'(?:(?:k3s|rke2)[\w-]{0,16}\[\d{1,10}\]: time="[\dT:.-]{19,29}|(?<!\]: )time="[\dT:-]{19})(?:Z|[+-][\d:]{5})" level='
"""k3s and RKE2 use logrus. A journal names them. Elsewhere, only their whole seconds tell them from containerd."""
_UNLOGGED = r"(?:^|(?<=^\* )|(?<=\dZ )|(?<=[+-]\d\d:\d\d )|(?<=stderr F )|(?<=\d\]: ))"
"""The start of what a process has printed: that of the line, or the end of a collector's prefix."""
PRINTED = rf"{_UNLOGGED}(?P<other>(?:Error: |exec /\S{{1,255}}: |standard_init_linux\.go:).{{1,2000}})"
_OF_FLAGS = rf'unknown (?:shorthand )?flag|flag (?:provided|needs)|invalid (?:boolean )?value "{_GAP}" for (?:flag )?-'
_BAD_FLAG = rf"{_UNLOGGED}(?:Error: )?(?:{_OF_FLAGS}){_GAP}"
_UNQUOTED = r"^(?!\t)(?!.{0,1000}?\.go:\d+\] .{0,1000}?\.go:\d+\] ).{0,1000}?"
"""minikube and operators quote the first lines of a failed container: indented, or after a header of their own."""
_FOR_AUTHENTICATION = "(?:.{1,32}?(?P<other>tokens|client-ca|RequestHeader))?"
ETCD = "etcd"
API_SERVER = "kube-apiserver"
MANAGER = "kube-controller-manager"
SCHEDULER = "kube-scheduler"
KUBELET = "kubelet"
BUNDLE = "k3s or RKE2"
MINIKUBE = "minikube start"
REPORTS = "is reported to have exited"
FAILS_TO_START = "fails to start"
FAILS_TO_READ = "cannot read a resource from its storage"
NO_LEADER = "reports that there is no leader"
IS_REMOVED = "reports that a member was removed from the cluster"
REPAIRS_LOG = "repairs its write-ahead log, whose last write was incomplete"
APPLIES_SLOWLY = "applies a request slowly"
SYNCS_SLOWLY = "syncs its disk slowly"
QUERIES_SLOWLY = "waits for a slow SQL query of its datastore"
LOSES_EVENTS = "loses audit events, since its audit backend fails"
_REGISTERED = rf'(?:(?:{_GAP}? node(?:\.name)?=[\\"]{{0,2}}| )(?P<other>[a-z0-9][a-z0-9.-]{{0,252}}+)(?!=))?'

# A keyword lacks its first letter if some versions write that as a capital, as older ones of hashicorp/raft do.
PATTERNS = (
    _pattern(Kind.HEADING, "==> ", r"^(?:\* )?==> (?P<other>.{1,1024}) <==$"),  # head, tail and minikube
    _pattern(Kind.HEADING, "==== START logs", r"^==== START logs for container \S+ of pod \S{1,63}/(?P<other>\S+)"),  # kubectl
    _pattern(Kind.HINT, "Error in audit plugin", "", LOSES_EVENTS),
    # These quote other messages, or stored objects. The first is from minikube, and the others from kine, the store of k3s.
    _pattern(Kind.CRASHES, "Exiting due to ", r"Exiting due to (?P<other>[A-Z][A-Z\d_]{2,64}): (?P<error>.*)", FATAL),
    _pattern(Kind.HINT, "Slow SQL", rf"Slow SQL \(started: (?:.{{0,128}}?\(total time: {_DURATION})?", QUERIES_SLOWLY),
    _pattern(Kind.HINT, "Slow SQL", rf"Slow SQL: {_GAP}?\bkine\b(?:.{{0,4096}} duration={_DURATION})?", QUERIES_SLOWLY),
    _pattern(Kind.TEMPORARY, "Starting temporary etcd"),
    _pattern(Kind.TEMPORARY, "starting an etcd server", r"data-dir\W{1,4}\S{0,255}/etcd-tmp\b"),
    _pattern(Kind.TEMPORARY, "embed: data dir = ", r"data dir = \S{0,255}/etcd-tmp\b"),
    _pattern(Kind.NAME, "Starting etcd for "),
    _pattern(Kind.NAME, "starting an etcd server", rf"starting an etcd server{_GAP}? name=(?P<other>\S+)"),
    _pattern(Kind.NAME, "embed: name = ", r"name = (?P<other>\S+)"),
    _pattern(Kind.NAME, "etcdserver: name = ", r"name = (?P<other>\S+)"),
    _pattern(Kind.CLUSTER, "starting member ", rf"starting member {_MEMBER} in cluster {_OTHER}"),
    _pattern(Kind.CLUSTER, " local member", f" local member{_IDS}"),
    _pattern(Kind.FORCED, "forcing restart", rf"forcing restart of member {_MEMBER} in cluster {_OTHER}"),
    _pattern(Kind.FORCED, "forcing restart", f"forcing restart(?:{_IDS})?"),
    _pattern(Kind.START, "newRaft ", rf"newRaft {_MEMBER} \[peers: \[[^\]]{{0,1000}}\], term: {_TERM}(?:{_STORED})?"),
    # hashicorp/raft logs no term here, but one without a configuration has none.
    _pattern(Kind.START, "nitial configuration", r"raft: [Ii]nitial configuration.{0,255}?\bindex=(?P<term>0\b)?(?P<other>.*)"),
    _quote(Kind.PEERS, "pdating configuration", r"\{Suffrage:.*"),
    _quote(Kind.PEERS, "pipelining replication", _PEER),
    _quote(Kind.PEERS, "equestVote RPC", _PEER),
    _pattern(Kind.CAMPAIGNS, "is starting a new election", rf"{_MEMBER} (?P<other>is starting a new election) at term"),
    _quote(Kind.CAMPAIGNS, "Election timeout reached"),
    _quote(Kind.CAMPAIGNS, "pre-vote campaign failed"),
    _pattern(Kind.ROLE, " became ", rf"{_MEMBER} became (?P<other>follower|(?:pre-)?candidate|leader) at term {_TERM}"),
    _pattern(Kind.UNREACHABLE, " became ", rf"peer (?=became inactive{_GAP} peer-id={_OTHER})"),
    _pattern(Kind.UNREACHABLE, " became ", rf"peer {_OTHER} became inactive"),
    _pattern(Kind.REACHABLE, " became ", rf"peer (?=became active{_GAP} peer-id={_OTHER})"),
    _pattern(Kind.REACHABLE, " became ", rf"peer {_OTHER} became active"),
    _pattern(Kind.PROBE_FAILS, "unhealthy status", rf"prober detected unhealthy status(?={_GAP} remote-peer-id={_OTHER})"),
    _pattern(Kind.PROBE_FAILS, "health check for peer", rf"health check for peer {_OTHER} could not connect"),
    # In 3.7, the streams to a paused peer stay open, and only the leader's request for its version fails.
    _pattern(Kind.PROBE_FAILS, "reach the peer URL", rf"failed to reach the peer URL(?={_GAP} remote-member-id={_OTHER})"),
    _pattern(Kind.VOTERS, "voters=(", rf"{_MEMBER} switched to configuration voters=(?P<other>{_NUMBERS}{_LEARNERS})"),
    _pattern(Kind.REMOVES, "removed member", rf"removed member(?:{_GAP} removed-remote-peer-id=| ){_OTHER}\b"),
    _pattern(Kind.DISARMS, "alarm disarmed", rf"alarm disarmed{_GAP}(?P<other>NOSPACE|CORRUPT)"),
    _pattern(Kind.FOREIGN, "cluster ID mismatch", f"cluster ID mismatch{_LOCAL_MEMBER}{_REMOTE_PEER}"),
    _pattern(Kind.VOTE, " MsgVote ", rf"{_MEMBER} {_LAST} cast MsgVote for {_OTHER} {_OFFERED} at term {_TERM}"),
    _pattern(Kind.REQUESTS, " MsgVote ", rf"{_MEMBER} {_LAST} sent MsgVote request to {_ID} at term {_TERM}"),
    _pattern(Kind.TRUNCATES, "found conflict at index"),
    _pattern(Kind.TRUNCATES, "] restored snapshot ["),
    _pattern(Kind.TRUNCATES, "uncommitted WAL entries"),  # --force-new-cluster
    _quote(Kind.CORRUPT, " hash", "found different hash values|found hash mismatch|mismatched hashes|then hashes must match"),
    _quote(Kind.CORRUPT, " hash", "failed compaction hash check|Detected compaction hash mismatch"),
    _quote(Kind.CORRUPT, " hash", r"hash \d+ != \w+'s hash \d+|hash \d+ at revision \d+ from member \w+, expected hash \d+"),
    _quote(Kind.CORRUPT, "found data inconsistency with peers"),
    _quote(Kind.CORRUPT, "CORRUPT", "alarm CORRUPT raised|ALARM CORRUPT"),
    _pattern(Kind.CORRUPT, "CORRUPT", r"(?:alarm raised|due to|alarm activated).{0,160}?(?P<other>(?:alarm\W{1,4})?CORRUPT)"),
    _quote(Kind.CORRUPT, "etcdserver: corrupt cluster"),
    _quote(Kind.LOG_LOST, " is out of range [", r"tocommit\(\d+\) is out of range \[lastIndex\(\d+\)\]", _PANICS),
    _quote(Kind.LOG_LOST, " is out of range [", r"state\.commit \d+ is out of range \[\d+, \d+\]", _PANICS),
    _quote(Kind.DAMAGED, "crc mismatch", "wal(?:pb)?: crc mismatch", _BAD_WAL),
    _quote(
        Kind.DAMAGED, "wal: ", "wal: (?:max entry size limit exceeded|slice bounds out of range|conflicting metadata)", _BAD_WAL
    ),
    _quote(Kind.DAMAGED, "wal: ", "wal: (?:file not found|snapshot not found|snapshot mismatch)", _BAD_WAL),
    _quote(Kind.DAMAGED, "cannot be repaired", "(?:read (?:WAL|wal)|WAL error).{0,160} cannot be repaired", _BAD_WAL),
    _quote(Kind.DAMAGED, "failed to repair WAL", "", _BAD_WAL),
    _quote(Kind.DAMAGED, "crc mismatch", "snap: crc mismatch", _BAD_SNAPSHOT),
    _quote(Kind.DAMAGED, "snap file is corrupt", "", _BAD_SNAPSHOT),
    _quote(Kind.DAMAGED, "corrupted snapshot file", "", _BAD_SNAPSHOT),
    _quote(Kind.DAMAGED, "backend from snapshot", "failed to recover v3 backend from snapshot", _BAD_SNAPSHOT),
    _quote(Kind.DAMAGED, "backend from snapshot", "recovering backend from snapshot error", _BAD_SNAPSHOT),
    _quote(Kind.DAMAGED, "snap: snapshot file doesn't exist", "", _BAD_SNAPSHOT),
    _quote(Kind.DAMAGED, "of the backend is missing", r"database file \(\S{1,255}\) of the backend is missing", _BAD_DATABASE),
    _quote(
        Kind.DAMAGED, "open database", "open database.{0,400}(?:invalid database|checksum error|size too small)", _BAD_DATABASE
    ),
    _quote(Kind.DAMAGED, "freepages: failed to get all reachable pages", "", _BAD_DATABASE),
    _quote(Kind.DAMAGED, " already freed", r"page \d+ already freed", _BAD_DATABASE),
    _quote(Kind.DAMAGED, "panic: ", r"invalid (?:freelist page|page type|meta pages)|Page expected to be: \d+", _BAD_DATABASE),
    _quote(Kind.DAMAGED, "panic: ", r"page \d+: has unexpected type/flags|above high water mark|cannot free page", _BAD_DATABASE),
    _pattern(Kind.KNOWS, "raft.node: ", rf"{_MEMBER} (?:elected leader|changed leader from {_ID} to) {_OTHER} at term {_TERM}"),
    _pattern(Kind.LOSES, "raft.node: ", rf"{_MEMBER} lost leader {_OTHER} at term {_TERM}"),
    _pattern(Kind.NO_QUORUM, "ailed to contact quorum of nodes, stepping down"),
    _pattern(Kind.NO_QUORUM, "stepped down to follower since quorum"),
    _pattern(Kind.ENTERS, "entering ", rf"{_NODE} \S{{1,12}} {_ENTERS}"),
    _pattern(Kind.ENTERS, "entering ", rf"(?=entering .{{1,255}}?{_NODE}){_ENTERS}"),
    _pattern(Kind.ENTERS, "entering ", rf"raft: {_ENTERS}"),  # In JSON, the node is an empty object.
    _pattern(Kind.WINS, "lection won", rf"raft: [Ee]lection won(?:{_GAP}term={_TERM})?"),
    _pattern(Kind.ATTEMPTS, "ttempting to ", rf"ttempting to acquire leader lease{_LEASE}"),
    _pattern(Kind.ACQUIRES, "uccessfully ", rf"uccessfully acquired lease{_LEASE}"),
    _pattern(Kind.RENEWS, "uccessfully ", rf"uccessfully renewed lease{_LEASE}"),
    _pattern(Kind.FAILS, "ailed to renew lease", rf"ailed to renew lease{_LEASE}"),
    _pattern(Kind.EXPIRED, " has expired", rf"(?:lock has expired:|Lease has expired){_LEASE}"),
    _pattern(Kind.GRANTS, " holder ", rf"Lease{_LEASE} (?:expired, resetting it and|had no holder,) setting holder to"),
    _pattern(Kind.PREFERS, " holder ", rf"Lease{_LEASE} holder changed from"),
    _pattern(Kind.LEASE_ERROR, "rror retrieving ", rf"rror retrieving (?:resource|lease) lock(?:{_LEASE})?"),
    # Leader election and heartbeats (k8s.io/component-helpers, apimachinery/lease) share a message. Only the first has a lock.
    _pattern(Kind.LEASE_ERROR, "ailed to update ", rf"Failed to update (?:lock|lease)(?! opti){_LEASE}"),
    _pattern(Kind.LEASE_ERROR, "ailed to update ", r'Failed to update lock(?=[:"])'),
    _pattern(Kind.LEASE_ERROR, "ailed to update ", rf'^{_GAP}leaderelection\.go:\d{{1,5}}\] "Failed to update lease"'),
    _pattern(Kind.HEARTBEAT, "ailed to update ", r'ailed to update (?:node )?lease(?=[",\t]| [\w@.-]{1,64}=)', _NO_HEARTBEAT),
    _pattern(Kind.HEARTBEAT, "lease exists, will retry", "ailed to ensure (?:node )?lease exists", _NO_HEARTBEAT),
    _pattern(Kind.LEASE_ERROR, "rror initially creating ", rf"creating (?:leader election record|lease lock)(?:{_LEASE})?"),
    _pattern(Kind.WORKS, "uccessfully ", "Successfully bound pod", SCHEDULER),
    _pattern(Kind.WORKS, "ttempting to ", "Attempting to (?:bind|schedule) pod", SCHEDULER),
    _pattern(Kind.WORKS, "Event occurred", f"Event occurred{_GAP}(?:Successful(?:Create|Delete)|ScalingReplicaSet)", MANAGER),
    _pattern(Kind.WORKS, "Too few replicas", "", MANAGER),
    _pattern(Kind.WORKS, "Too many replicas", "", MANAGER),
    _pattern(Kind.EXITS, "election lost", "[Ll]eader ?election lost"),
    _pattern(Kind.STOPS, "Requested to terminate"),
    _pattern(Kind.STOPS, "finished without leader elect", "", SCHEDULER),  # It reports each shutdown as this error.
    _pattern(Kind.STOPS, "shutting down", "received (?:signal;|terminated signal,|interrupt signal,) shutting down"),
    _pattern(Kind.STOPS, "Stopping and waiting for leader election runnables"),
    # Go's runtime starts a line with these words. After others, as in "Observed a panic: ", the process has recovered.
    _pattern(Kind.CRASHES, "panic: ", rf"""(?<![a-z] )(?<![\w"=])panic: {_REASON}""", _PANICS),
    _pattern(Kind.CRASHES, "fatal error: ", rf"""(?<![a-z] )(?<![\w"=])fatal error: {_REASON}""", FATAL),
    _pattern(Kind.CRASHES, "panic", _LEVEL.format("panic"), _PANICS),
    _pattern(
        Kind.CRASHES, "fatal", rf'level=fatal msg="(?=(?P<error>{_QUOTED}{{161,4000}}))?(?P<other>{_QUOTED}{{1,160}})', FATAL
    ),
    _pattern(Kind.CRASHES, "fatal", _LEVEL.format("fatal"), FATAL),
    _pattern(Kind.CRASHES, "FATA[", rf"(?<=[\dZ]\] ){_REASON}", FATAL),
    *[_quote(Kind.CRASHES, words, _BAD_FLAG, FAILS_TO_START) for words in (" flag: ", "flag provided", "flag needs", '" for ')],
    # etcd exits after these, although their level is not fatal.
    _quote(Kind.CRASHES, " flags", rf"failed to verify flags|(?<=etcdmain: )error verifying flags{_GAP}", FAILS_TO_START),
    _quote(Kind.CRASHES, "failed to start", "^failed to start(?= level=warn .{0,128}caller=etcdmain/)", FATAL),
    _pattern(Kind.CRASHES, " C | ", rf"\d C \| {_REASON}", FATAL),
    *[_pattern(Kind.CRASHES, words, _LAST_LINE.format(words), FATAL) for words in _LAST_WORDS],
    _pattern(Kind.CRASHES, "command failed", r'\brun\.go:\d{1,5}\] "(?P<other>command failed)"', FATAL),
    _pattern(Kind.CRASHES, "command failed", r"^(?P<other>command failed)(?=.{0,255} caller=cli/run\.go)", FATAL),
    *[_pattern(Kind.CRASHES, month, _KLOG_FATAL, FATAL) for month in ("F0", "F1")],
    _quote(Kind.CRASHES, "Main process exited", rf"{_DAEMON}\.service: Main process exited, code=\w+, {_STATUS}", REPORTS),
    _quote(Kind.CRASHES, "Killed process ", rf"[Oo]ut of memory: Killed process \d+ \({_DAEMON}\)", REPORTS),
    _pattern(
        Kind.HINT,
        "heartbeat on time",
        rf"heartbeat on time(?:{_GAP}(?:exceeded-duration=|timeout for ){_DURATION})?",
        "sends a heartbeat late",
    ),
    _pattern(Kind.HINT, "took too long", rf"apply request took too long(?:{_GAP} took={_DURATION})?", APPLIES_SLOWLY),
    _pattern(Kind.HINT, "took too long", rf"took too long \({_DURATION}\) to execute", APPLIES_SLOWLY),
    _pattern(Kind.HINT, "took too long", "ReadIndex response took too long", "waits for its leader to confirm a read"),
    _pattern(Kind.HINT, "slow fdatasync", rf"slow fdatasync(?:{_GAP} took={_DURATION})?", SYNCS_SLOWLY),
    _pattern(Kind.HINT, "wal: sync duration of", rf"sync duration of {_DURATION}", SYNCS_SLOWLY),
    _pattern(Kind.HINT, "eartbeat timeout ", r"eartbeat timeout (?:from \S{1,255} )?reached", "misses its leader's heartbeats"),
    _pattern(Kind.HINT, "no leader", "serving /health false; no leader|etcdserver: no leader|no leader at term", NO_LEADER),
    _pattern(Kind.HINT, "No cluster leader", "", NO_LEADER),
    _pattern(Kind.HINT, "repaired WAL", "", REPAIRS_LOG),
    _pattern(Kind.HINT, "permanently removed from the cluster", "", IS_REMOVED),
    _pattern(Kind.SOME_LEASE, "uccessfully ", "uccessfully (?:acquired|renewed) lease"),
    _pattern(Kind.SOME_LEASE, "ailed to renew lease", "ailed to renew lease(?!:)"),  # With a colon, it is a lease of Vault.
    _pattern(
        Kind.SOME_LEASE, "leaderelection.go:", r'leaderelection\.go:\d{1,5}\] "?(?i:successfully|failed to)(?: \w{0,8})? ?$'
    ),
    _pattern(Kind.OTHER_RAFT, "became leader at", f"became leader at term{_GAP}raft_id"),  # raft-rs, as in TiKV
    _pattern(Kind.OTHER_RAFT, "Completed transition to Leader"),  # KRaft
    _pattern(Kind.OTHER_RAFT, "become leader of group"),  # JRaft and braft
    _pattern(Kind.SOME_TERM, "became leader at", "became leader at term"),
    # These two controllers sync again whenever the API gets a new resource.
    _pattern(
        Kind.READY,
        "Caches are synced",
        f"Caches are synced(?!.{{1,32}}(?:garbage collector|resource quota)){_FOR_AUTHENTICATION}",
    ),
    _pattern(Kind.BEGINS, "Starting Kubernetes Scheduler", f"{_UNQUOTED}Starting Kubernetes Scheduler", SCHEDULER),
    _pattern(Kind.BEGINS, '"Starting" version', rf'{_UNQUOTED}controllermanager\.go:\d+\] "Starting" version', MANAGER),
    _pattern(Kind.BEGINS, "external host was not specified", f"{_UNQUOTED}external host was not specified", API_SERVER),
    _pattern(Kind.BEGINS, 'msg="Starting ', r'msg="Starting (?:k3s|rke2)(?: agent)? v\d', BUNDLE),
    _pattern(Kind.READY, "uccessfully ", rf"Successfully registered node{_REGISTERED}", KUBELET),
    _pattern(Kind.READY, "ready to serve client requests", "", ETCD),
    _pattern(Kind.SOME_TERM, "raft.node: ", r"raft\.node: \w{1,16} (?:elected|changed) leader"),
    _pattern(Kind.SERVES, "Starting APIServiceRegistrationController"),
    _pattern(Kind.DRAINS, "Shutting down kubernetes service endpoint reconciler"),
    _pattern(Kind.STORE_ERROR, "unary invoker failed", f"retrying of unary invoker failed(?={_GAP}{_UNANSWERED})", _NO_STORE),
    _pattern(Kind.ERROR, "ailed to list ", _CACHER, FAILS_TO_READ),
    *map(_match_error, KNOWN_ERRORS),
    *[_pattern(Kind.ERROR, row.keyword, row.expression, "reports a failed call of the API server") for row in DEPENDENCIES],
    # Each API server has these kinds, so any error is one of the server or of the way to it.
    _pattern(Kind.ERROR, "ailed to list ", rf"ailed to list \*v1\.(?:Pod|Node|Service)(?=: {_NOT_ROUTINE})", "cannot list"),
    *[_pattern(Kind.PRINTS, words, PRINTED) for words in ("Error: ", "exec /", "exec user process")],
)
_KEYWORDS = tuple({pattern.keyword: None for pattern in PATTERNS})
# In JSON, journalctl prints a message with colour codes as an array of bytes, which hides its keywords.
_ENCODED = (*[keyword.encode() for keyword in _KEYWORDS], b'"MESSAGE":[', b'"MESSAGE": [', b'"MESSAGE" : [')
_DIGITS = b"0123456789abcdef"
_WITHOUT_DIGITS = [(pattern.keyword.encode().translate(None, _DIGITS).decode(), pattern) for pattern in PATTERNS]
SHORT_TEXT = 2048
"""Without times and ids most shorter texts repeat, so the patterns that they may match are remembered."""
_compile = cache(re.compile)


def find_keywords(block: bytes) -> set[int]:
    """Return where the lines start that may match a pattern. Searching a block is much faster than looking at each line."""
    line_starts = set()
    # Without times and ids most lines repeat, so little text remains to tell which keywords are absent.
    distinct = b"\n".join({*block.translate(None, _DIGITS).split(b"\n")})
    for keyword in _ENCODED:
        if keyword.translate(None, _DIGITS) not in distinct:
            continue
        at = block.find(keyword)
        while at >= 0:
            line_starts.add(block.rfind(b"\n", 0, at) + 1)
            end = block.find(b"\n", at)
            at = block.find(keyword, end) if end >= 0 else end
    return line_starts


def has_keyword(text: str) -> bool:
    """Whether a text may match a pattern."""
    return any(map(text.__contains__, _KEYWORDS))


def find_message(text: str) -> MessageMatch | None:
    """Return the first pattern that matches anywhere in a text."""
    is_short = len(text) < SHORT_TEXT
    candidates = _find_candidates(text.encode(errors="replace").translate(None, _DIGITS)) if is_short else PATTERNS
    for pattern in candidates:
        if pattern.keyword in text and (found := _compile(pattern.expression).search(text)):
            return MessageMatch(pattern, found.groupdict(), text, found.start() or text.find(pattern.keyword), found.end())
    return None


@lru_cache(maxsize=1024)
def _find_candidates(without_digits: bytes) -> list[Pattern]:
    text = without_digits.decode()
    return [pattern for keyword, pattern in _WITHOUT_DIGITS if keyword in text]
