name: kubeproof
description: Model check the manifests, operators and traces that the repository's kubeproof.toml or pyproject.toml names.

inputs:
  arguments:
    description: Further arguments of `kubeproof verify`, separated by white space, such as `--time-limit 600`.
    default: ""
  packages:
    description: Further Python packages, separated by white space, that your models import.
    default: ""
  python-version:
    description: The Python that runs kubeproof. The job's own Python is not changed.
    default: "3.12"
  artifact:
    description: The name under which a failed run uploads its report and counterexamples. It must be unique in the workflow.
    default: kubeproof

outputs:
  evidence:
    description: The folder with kubeproof.html, kubeproof.sarif, kubeproof.xml and the counterexamples.
    value: ${{ steps.install.outputs.evidence }}

runs:
  using: composite
  steps:
    - id: python
      uses: actions/setup-python@v5
      with:
        python-version: ${{ inputs.python-version }}
        update-environment: false

    # Inputs reach the scripts as variables, so that the shell never parses their text.
    - id: install
      name: Install kubeproof
      shell: bash
      env:
        PYTHON: ${{ steps.python.outputs.python-path }}
        PACKAGES: ${{ inputs.packages }}
      run: |
        # Cached machine code is valid for one path of the installation, so this path is the same in every job.
        venv="$RUNNER_TEMP/kubeproof"
        read -r -d '' -a packages <<< "$PACKAGES" || true
        "$PYTHON" -m venv "$venv"
        "$venv/bin/python" -I -m pip --disable-pip-version-check install -q "${GITHUB_ACTION_PATH}[server,report]" "${packages[@]}"
        cache=$("$venv/bin/python" -I -c 'from kubeproof.conformance.run.cache import cache_folder; print(cache_folder())')
        printf 'cache=%s\nevidence=%s\n' "$cache" "$RUNNER_TEMP/kubeproof-evidence" >> "$GITHUB_OUTPUT"

    # An entry of GitHub's cache never changes, so each run restores the latest one and saves its own.
    - id: restore
      uses: actions/cache/restore@v4
      with:
        path: ${{ steps.install.outputs.cache }}
        key: kubeproof-${{ runner.os }}-${{ github.job }}-${{ inputs.artifact }}-${{ github.run_id }}-${{ github.run_attempt }}
        restore-keys: kubeproof-${{ runner.os }}-${{ github.job }}-${{ inputs.artifact }}-

    - id: verify
      name: kubeproof verify
      shell: bash
      env:
        ARGUMENTS: ${{ inputs.arguments }}
        EVIDENCE: ${{ steps.install.outputs.evidence }}
      run: |
        read -r -d '' -a arguments <<< "$ARGUMENTS" || true
        "$RUNNER_TEMP/kubeproof/bin/kubeproof" verify --no-shipped --out "$EVIDENCE" --report "$EVIDENCE/kubeproof.html" \
          --sarif "$EVIDENCE/kubeproof.sarif" --junit "$EVIDENCE/kubeproof.xml" "${arguments[@]}"

    # actions/cache would save only after a success, but a run that was interrupted has the most to keep.
    - if: always() && steps.restore.outcome == 'success'
      uses: actions/cache/save@v4
      with:
        path: ${{ steps.install.outputs.cache }}
        key: ${{ steps.restore.outputs.cache-primary-key }}

    - if: always() && steps.verify.outcome == 'failure'
      uses: actions/upload-artifact@v4
      with:
        name: ${{ inputs.artifact }}
        path: ${{ steps.install.outputs.evidence }}
