"""The revert of a fix is checked as a pull request, in a checkout of its own."""

import re
import subprocess

import pytest

from benchmarks.reverted_fixes import check_revert, read_fixes

WORKLOAD = """\
apiVersion: apps/v1
kind: Deployment
metadata: {name: web}
spec:
  replicas: 2
  selector: {matchLabels: {app: web}}
  template:
    metadata: {labels: {app: web}}
    spec: {containers: [{name: web, image: web}]}
---
apiVersion: policy/v1
kind: PodDisruptionBudget
metadata: {name: web}
spec:
  selector: {matchLabels: {app: web}}
"""


@pytest.mark.long
def test_the_revert_of_a_fix_is_blocked_and_that_of_a_comment_passes(tmp_path):
    def run_git(*arguments):
        command = ["git", "-c", "user.name=Me", "-c", "user.email=me@example.com", *arguments]
        return subprocess.check_output(command, cwd=tmp_path, text=True)

    def commit(last_line):
        (tmp_path / "web.yaml").write_text(f"{WORKLOAD}  {last_line}\n")
        run_git("add", "web.yaml")
        run_git("commit", "--quiet", "--no-gpg-sign", "--message=Change")
        return run_git("rev-parse", "HEAD").strip()

    run_git("init", "--quiet")
    commit("minAvailable: 2")
    fix = commit("minAvailable: 1")
    comment = commit("minAvailable: 1  # A drain needs that.")
    outcome, output = check_revert(tmp_path, fix)
    assert outcome == "blocked"
    assert "[drain_ends]" in output
    assert check_revert(tmp_path, comment)[0] == "passed"


def test_the_table_names_twenty_whole_commits():
    assert len({fix.commit for fix in read_fixes() if re.fullmatch("[0-9a-f]{40}", fix.commit)}) == 20
