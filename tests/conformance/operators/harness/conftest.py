"""The harness needs the extra `server`."""

from importlib.util import find_spec

collect_ignore_glob = [] if all(map(find_spec, ("cryptography", "httptools", "psutil", "uvicorn"))) else ["*"]
