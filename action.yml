name: kubeproof
description: Model check the manifests, operators and traces that the repository's kubeproof.toml or pyproject.toml names.

inputs:
  working-directory:
    description: The folder with kubeproof.toml or pyproject.toml, or one below it. Paths in `arguments` and `packages` start there.
    default: .
  base:
    description: >-
      The commit or branch that manifests are compared with, so that only new violations fail. Empty checks all of them.
      If the merge commit of a pull request is checked out, its first parent replaces the event's `base.sha`.
    default: >-
      ${{ github.event.pull_request.base.sha || github.event.merge_group.base_sha
      || (!github.event.created && github.event.before) || '' }}
  upload-sarif:
    description: >-
      With `true`, results go to code scanning, in the category of `artifact`. The job needs `security-events: write`,
      and in a private repository `actions: read` and GitHub Code Security, without which the upload fails the job.
    default: "false"
  upload-counterexamples:
    description: >-
      With `true`, a failed run also uploads its counterexamples. They can hold confidential values.
    default: "true"
  diff:
    description: >-
      With `true`, fixes of a blocked change are tested in a copy, which takes further time. Those that work are in
      kubeproof.diff of the artifact, for `git apply`.
    default: "false"
  arguments:
    description: Further arguments of `kubeproof verify`, separated by white space, such as `--time-limit 600`.
    default: ""
  packages:
    description: Further Python packages, separated by white space, that your models import.
    default: ""
  python-version:
    description: The Python that runs kubeproof. The job's own Python is not changed.
    default: "3.14"
  artifact:
    description: The name under which a failed run uploads its report and counterexamples. It must be unique in the workflow.
    default: kubeproof

outputs:
  evidence:
    description: The folder with kubeproof.html, kubeproof.md, kubeproof.sarif, kubeproof.xml and the counterexamples.
    value: ${{ steps.prepare.outputs.evidence }}

runs:
  using: composite
  steps:
    - id: python
      uses: actions/setup-python@v7
      with:
        python-version: ${{ inputs.python-version }}
        update-environment: false

    # Inputs reach the scripts as variables, so that the shell never parses their text.
    - id: prepare
      name: Identify the environment
      shell: bash
      env:
        PYTHON: ${{ steps.python.outputs.python-path }}
        PACKAGES: ${{ inputs.packages }}
      run: |
        # This Python looks for its library where a hosted runner has it, which a container does not (actions/setup-python#131).
        export LD_LIBRARY_PATH="${PYTHON%/bin/*}/lib${LD_LIBRARY_PATH:+:$LD_LIBRARY_PATH}"
        echo "libraries=$LD_LIBRARY_PATH" >> "$GITHUB_OUTPUT"
        # hashFiles() cannot read the action's own folder.
        "$PYTHON" -I - >> "$GITHUB_OUTPUT" <<'END'
        import hashlib, os, pathlib, platform, sys

        root = pathlib.Path(os.environ["GITHUB_ACTION_PATH"])
        system = sys.executable, sys.version, platform.libc_ver(), os.environ.get("ImageOS"), os.environ["RUNNER_TEMP"]
        digest = hashlib.sha256(repr((system, os.environ["PACKAGES"].split())).encode())
        for pattern in ("*.*", "models/**/*", "impl/**/*", "conformance/**/*", "traces/**/*"):
            for file in sorted(root.glob(pattern)):
                if file.is_file() and "__pycache__" not in file.parts:
                    digest.update(bytes(file.relative_to(root)) + hashlib.sha256(file.read_bytes()).digest())
        print(f"digest={digest.hexdigest()}")
        END
        echo "evidence=$(mktemp -d "$RUNNER_TEMP/kubeproof-evidence-XXXXXX")" >> "$GITHUB_OUTPUT"
        # An earlier use in this job may have installed other packages.
        rm -rf "$RUNNER_TEMP/kubeproof"

    # A virtual environment and cached machine code are valid at one path, so this path is the same in every job.
    - id: environment
      uses: actions/cache/restore@v6
      with:
        path: ${{ runner.temp }}/kubeproof
        key: kubeproof-environment-${{ runner.os }}-${{ runner.arch }}-${{ steps.prepare.outputs.digest }}

    - id: install
      name: Install kubeproof
      shell: bash
      working-directory: ${{ inputs.working-directory }}
      env:
        PYTHON: ${{ steps.python.outputs.python-path }}
        PACKAGES: ${{ inputs.packages }}
        LD_LIBRARY_PATH: ${{ steps.prepare.outputs.libraries }}
        IS_CACHED: ${{ steps.environment.outputs.cache-hit }}
      run: |
        venv="$RUNNER_TEMP/kubeproof"
        install=("$venv/bin/python" -I -m pip --disable-pip-version-check install -q)
        read -r -d '' -a packages <<< "$PACKAGES" || true
        if [[ $IS_CACHED != true ]]; then
          "$PYTHON" -m venv --clear "$venv"
          # These are the tested versions. With their hashes, pip would refuse to install a folder.
          grep -o '^[a-z][^\]*' "$GITHUB_ACTION_PATH/requirements.txt" > "$venv/pins.txt"
          "${install[@]}" --constraint "$venv/pins.txt" "${GITHUB_ACTION_PATH}[server,report]"
        fi
        # Even in a cached environment, a folder or a file of requirements may have changed under the same name.
        if (( ${#packages[@]} )); then
          "${install[@]}" "${packages[@]}"
        fi
        "$venv/bin/kubeproof" doctor --json | "$PYTHON" -I -c '
        import json, sys

        states = {row["part"]: row["state"] for row in map(json.loads, sys.stdin)}
        print("cache=" + states["cache"])
        ' >> "$GITHUB_OUTPUT"

    # Helm cannot pull Flux's artifacts or the tag `latest`. The checksums are those of oras-project/setup-oras v2.0.0.
    # With that action itself, this one could not run in an organization that allows only selected actions.
    - id: oras
      name: Provide ORAS
      shell: bash
      env:
        PYTHON: ${{ steps.python.outputs.python-path }}
        LD_LIBRARY_PATH: ${{ steps.prepare.outputs.libraries }}
        ORAS_URL: https://github.com/oras-project/oras/releases/download/v1.2.3/oras_1.2.3_{system}.tar.gz
        ORAS_CHECKSUMS: |
          darwin_amd64 29d8b684dadd9b08614fe9023a5ac8ff0ef1bef1c9795ad8076e3215eb207724
          darwin_arm64 ca4188a0c690536d34baf2a4c3507b3fcc11a06979aeec6da3560a0c4d944a6a
          linux_amd64 b4efc97a91f471f323f193ea4b4d63d8ff443ca3aab514151a30751330852827
          linux_arm64 90e24e234dc6dffe73365533db66fd14449d2c9ae77381081596bf92f40f6b82
      run: |
        folder="$RUNNER_TEMP/kubeproof/programs"
        if command -v oras > /dev/null || [[ -x $folder/oras ]]; then
          exit 0
        fi
        mkdir -p "$folder"
        # A failure is only a warning, since most repositories do not need ORAS, and `verify` fails if it does.
        "$PYTHON" -I - "$folder/oras" <<'END' || echo "::warning::ORAS could not be installed. If you need it, install it in an earlier step."
        import hashlib, io, os, pathlib, platform, sys, tarfile, urllib.request

        machine = platform.machine()
        system = sys.platform + "_" + {"x86_64": "amd64", "aarch64": "arm64"}.get(machine, machine)
        checksums = dict(map(str.split, os.environ["ORAS_CHECKSUMS"].splitlines()))
        url = os.environ["ORAS_URL"].format(system=system)
        try:
            archive = urllib.request.urlopen(url, timeout=30).read()
        except OSError as error:
            sys.exit(f"{url}: {error}")
        if hashlib.sha256(archive).hexdigest() != checksums.get(system):
            sys.exit(f"{url} does not have the expected checksum")
        program = pathlib.Path(sys.argv[1])
        program.write_bytes(tarfile.open(fileobj=io.BytesIO(archive)).extractfile("oras").read())
        program.chmod(0o755)
        END

    - if: steps.environment.outputs.cache-hit != 'true'
      uses: actions/cache/save@v6
      with:
        path: ${{ runner.temp }}/kubeproof
        key: ${{ steps.environment.outputs.cache-primary-key }}

    # This folder also has the downloaded charts and bases.
    # An entry of GitHub's cache never changes, so each run restores the latest one and saves its own.
    - id: restore
      uses: actions/cache/restore@v6
      with:
        path: ${{ steps.install.outputs.cache }}
        key: kubeproof-${{ runner.os }}-${{ runner.arch }}-${{ github.job }}-${{ inputs.artifact }}-${{ github.run_id }}-${{ github.run_attempt }}
        restore-keys: kubeproof-${{ runner.os }}-${{ runner.arch }}-${{ github.job }}-${{ inputs.artifact }}-

    # actions/checkout fetches one commit, and may keep no credentials. Only this step gets the token.
    - id: base
      name: Fetch the base
      if: inputs.base != ''
      shell: bash
      working-directory: ${{ inputs.working-directory }}
      env:
        BASE: ${{ inputs.base }}
        PULL_BASE: ${{ github.event.pull_request.base.sha }}
        PULL_HEAD: ${{ github.event.pull_request.head.sha }}
        TOKEN: ${{ github.token }}
      run: |
        if ! complaint=$(git rev-parse --git-dir 2>&1); then
          # A job in a container runs as another user than the one who owns its workspace (actions/runner#2033).
          if [[ $complaint == *safe.directory* ]]; then
            echo "::error::Another user owns the checkout. Add an earlier step that runs: git config ${complaint##*git config }"
            exit 3
          fi
          echo "::warning::This is no checkout of git, so all manifests are checked."
          exit 0
        fi
        header="http.$GITHUB_SERVER_URL/.extraheader"
        if ! git config --get "$header" > /dev/null; then
          credentials=$(printf 'x-access-token:%s' "$TOKEN" | base64 | tr -d '\n')
          export GIT_CONFIG_COUNT=1 GIT_CONFIG_KEY_0="$header" GIT_CONFIG_VALUE_0="AUTHORIZATION: basic $credentials"
        fi
        # In a shallow clone, only the commit's own header names its parents.
        read -r -d '' -a parents <<< "$(git cat-file commit HEAD | sed -n '1,/^$/s/^parent //p')" || true
        # GitHub may have merged into a later commit than the event names (actions/checkout#27).
        if [[ $BASE == "$PULL_BASE" && ${#parents[@]} == 2 && ${parents[1]} == "$PULL_HEAD" ]]; then
          BASE=${parents[0]}
        fi
        is_shallow=$(git rev-parse --is-shallow-repository)
        if ! commit=$(git rev-parse --quiet --verify --end-of-options "$BASE^{commit}"); then
          options=(--quiet --no-tags)
          if [[ $is_shallow == true ]]; then
            options+=(--depth=1)
          fi
          git fetch "${options[@]}" -- origin "${BASE#origin/}"
          commit=$(git rev-parse FETCH_HEAD)
        fi
        # Unless the base is a parent of HEAD, only the history tells where HEAD has left it.
        if [[ $is_shallow == true && ${parents[*]} != *"$commit"* ]]; then
          git merge-base "$commit" HEAD > /dev/null || git fetch --quiet --no-tags --unshallow origin "$commit" "$(git rev-parse HEAD)"
        fi
        # With `filter` or `sparse-checkout`, git fetches a file when it is first read. Comparing reads all that differ.
        if [[ $(git config --get remote.origin.promisor) == true ]]; then
          git diff --shortstat --no-renames "$(git merge-base "$commit" HEAD || echo "$commit")" HEAD > /dev/null
        fi
        echo "commit=$commit" >> "$GITHUB_OUTPUT"

    # Code scanning takes an upload for the whole state of a branch, and closes each alert that it lacks.
    # This step comes first, so that a file which `arguments` names keeps the results of the next one.
    - id: branch
      name: Collect all findings of the branch
      if: >-
        inputs.upload-sarif == 'true' && steps.base.outputs.commit != ''
        && github.event_name != 'pull_request' && github.event_name != 'merge_group'
      shell: bash
      working-directory: ${{ inputs.working-directory }}
      env:
        ARGUMENTS: ${{ inputs.arguments }}
        LD_LIBRARY_PATH: ${{ steps.prepare.outputs.libraries }}
      run: |
        PATH="$PATH:$RUNNER_TEMP/kubeproof/programs"
        read -r -d '' -a arguments <<< "$ARGUMENTS" || true
        folder=$(mktemp -d "$RUNNER_TEMP/kubeproof-branch-XXXXXX")
        code=0
        # An old violation gets no annotation, and does not fail the job.
        GITHUB_ACTIONS=false "$RUNNER_TEMP/kubeproof/bin/kubeproof" verify --no-shipped "${arguments[@]}" \
          --base "" --out "$folder" --sarif "$folder/kubeproof.sarif" || code=$?
        if [[ $code -le 3 && -s $folder/kubeproof.sarif ]] && ! grep -q '"executionSuccessful": false' "$folder/kubeproof.sarif"; then
          echo "sarif=$folder/kubeproof.sarif" >> "$GITHUB_OUTPUT"
        else
          echo "::warning::kubeproof could not check all of the branch (exit code $code), so code scanning keeps its alerts."
        fi

    - id: verify
      name: kubeproof verify
      shell: bash
      working-directory: ${{ inputs.working-directory }}
      env:
        ARGUMENTS: ${{ inputs.arguments }}
        LD_LIBRARY_PATH: ${{ steps.prepare.outputs.libraries }}
        BASE: ${{ steps.base.outputs.commit }}
        EVIDENCE: ${{ steps.prepare.outputs.evidence }}
        HAS_DIFF: ${{ inputs.diff == 'true' }}
      run: |
        PATH="$PATH:$RUNNER_TEMP/kubeproof/programs"
        read -r -d '' -a arguments <<< "$ARGUMENTS" || true
        if [[ $HAS_DIFF == true && -n $BASE ]]; then
          arguments+=(--diff "$EVIDENCE/kubeproof.diff")
        fi
        code=0
        "$RUNNER_TEMP/kubeproof/bin/kubeproof" verify --no-shipped --out "$EVIDENCE" --report "$EVIDENCE/kubeproof.html" \
          --base "$BASE" --summary "$EVIDENCE/kubeproof.md" \
          --sarif "$EVIDENCE/kubeproof.sarif" --junit "$EVIDENCE/kubeproof.xml" "${arguments[@]}" || code=$?
        # A broken configuration leaves no results.
        if [[ -s $EVIDENCE/kubeproof.sarif ]]; then
          echo "sarif=$EVIDENCE/kubeproof.sarif" >> "$GITHUB_OUTPUT"
        fi
        if [[ -s $EVIDENCE/kubeproof.md && -n $GITHUB_STEP_SUMMARY ]]; then
          cat "$EVIDENCE/kubeproof.md" >> "$GITHUB_STEP_SUMMARY"
        fi
        exit "$code"

    # actions/cache would save only after a success, but a run that was interrupted has the most to keep.
    - if: always() && steps.restore.outcome == 'success'
      uses: actions/cache/save@v6
      with:
        path: ${{ steps.install.outputs.cache }}
        key: ${{ steps.restore.outputs.cache-primary-key }}

    - id: artifact
      name: Select the files of the artifact
      if: always() && steps.verify.outcome == 'failure'
      shell: bash
      env:
        EVIDENCE: ${{ steps.prepare.outputs.evidence }}
        HAS_COUNTEREXAMPLES: ${{ inputs.upload-counterexamples == 'true' }}
      run: |
        reports=$(mktemp -d "$RUNNER_TEMP/kubeproof-reports-XXXXXX")
        count=0
        while IFS= read -r -d '' file; do
          case ${file#"$EVIDENCE/"} in
            kubeproof.diff | kubeproof.html | kubeproof.md | kubeproof.sarif | kubeproof.xml) cp "$file" "$reports" ;;
            *) count=$((count + 1)) ;;
          esac
        done < <(find "$EVIDENCE" -type f -print0)
        if [[ $HAS_COUNTEREXAMPLES == true && $count != 0 ]]; then
          echo "::warning title=Confidential values::The artifact will contain counterexamples (files: $count)." \
            "They can hold confidential values, such as the fields that your invariants read (kubeproof help command-line.md#secrets-and-other-confidential-values)," \
            "and every reader of the repository can download them. To omit them, set upload-counterexamples: false."
          echo "folder=$EVIDENCE" >> "$GITHUB_OUTPUT"
        else
          echo "folder=$reports" >> "$GITHUB_OUTPUT"
        fi

    - if: always() && steps.artifact.outcome == 'success'
      uses: actions/upload-artifact@v7
      with:
        name: ${{ inputs.artifact }}
        path: ${{ steps.artifact.outputs.folder }}

    - if: >-
        always() && inputs.upload-sarif == 'true'
        && (steps.branch.outputs.sarif != '' || (steps.branch.outcome == 'skipped' && steps.verify.outputs.sarif != ''))
      uses: github/codeql-action/upload-sarif@v4
      with:
        sarif_file: ${{ steps.branch.outputs.sarif || steps.verify.outputs.sarif }}
        category: ${{ inputs.artifact }}
