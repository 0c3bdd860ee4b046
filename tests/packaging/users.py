"""Runs commands as a user without privileges. Root would never notice a folder that a job cannot read or write."""

import os
import subprocess
from dataclasses import dataclass
from pathlib import Path

NOBODY = 65534


@dataclass
class User:
    """The user of the tests, or `nobody` in place of root. This user owns everything in `home`."""

    home: Path
    variables: dict[str, str]

    def execute(self, command, *, check, **options):
        """Like `subprocess.run`."""
        if os.geteuid() == 0:
            # The tests add files and folders only near the top, and it would take long to walk through each installation.
            added = ["find", self.home, "-maxdepth", "4", "-uid", "0", "-prune"]
            subprocess.run([*added, "-exec", "chown", "-hR", f"{NOBODY}:{NOBODY}", "{}", "+"], check=True)
            options |= {"user": NOBODY, "group": NOBODY, "extra_groups": []}
        return subprocess.run(command, check=check, **options)

    def run(self, script, folder, code=0, **variables):
        """Run a script that must exit with `code`, and return what it has printed."""
        environment = self.variables | variables
        done = self.execute(["bash", "-ec", script], cwd=folder, env=environment, capture_output=True, text=True, check=False)
        output = (done.stdout + done.stderr).strip()
        assert done.returncode == code, output
        return output
