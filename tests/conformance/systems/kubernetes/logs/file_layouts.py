"""Renames and splits the logs of a recording, as the tools that collect logs do. Neither changes what has happened."""

import re
from itertools import pairwise

SCATTERED = "{part}.txt"
"""No name tells which parts belong together, and their lines may not tell it either."""
ANONYMOUS = "{container}.txt{rotation}"
"""No name tells the program, and nor does the only line of a failed start."""
LAYOUTS = (
    "kube-system_{program}-{node}_0a1b/{program}/{start}.log{rotation}",
    "{program}-{node}{age}.log{rotation}",
    "{node}/{program} [{container}].log{rotation}",
    ANONYMOUS,
    SCATTERED,
)
AGES = ("", "-previous", "-exited", "-old")
LOG_NAME = re.compile(r"(?P<program>.+)-(?P<node>cp-\d)\.(?P<start>\d+)\.log")


def rearrange(logs, layout, random):
    """Yield the path of each new file, the name of the log from which it comes, and its lines."""
    for name, lines in logs.items():
        fields = LOG_NAME.fullmatch(name).groupdict()
        pod = name.partition(".")[0]
        later = sum(other.startswith(pod) and int(other.split(".")[1]) > int(fields["start"]) for other in logs)
        fields |= {"age": AGES[later] if later < len(AGES) else f"-old{later}", "container": random.randbytes(6).hex()}
        cuts = sorted({0, len(lines), *random.choices(range(len(lines)), k=random.randrange(3))}, reverse=True)
        for number, (end, start) in enumerate(pairwise(cuts)):
            path = layout.format(**fields, rotation=f".{number}" if number else "", part=random.randbytes(6).hex())
            yield path, name, lines[start:end]
