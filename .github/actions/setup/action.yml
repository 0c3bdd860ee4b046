name: Set up the tests
description: Install the compilers and programs that the targets of the Makefile use.

runs:
  using: composite
  steps:
    - uses: actions/setup-python@v7
      with:
        python-version-file: .python-version
        cache: pip

    - uses: actions/setup-go@v7
      with:
        go-version-file: conformance/nodes/etcd_raft_go/go.mod
        cache-dependency-path: "**/go.sum"

    - name: Install the Rust that the crates require
      shell: bash
      run: |
        version=$(sed -n 's/^rust-version = "\(.*\)"$/\1/p' conformance/nodes/tikv_raft/Cargo.toml)
        rustup toolchain install --profile minimal --no-self-update "$version"
        rustup default "$version"

    - uses: mamba-org/setup-micromamba@v3
      with:
        init-shell: none

    - name: Install programs
      shell: bash
      run: |
        .ci/install "$RUNNER_TEMP/programs"
        echo "$RUNNER_TEMP/programs/bin" >> "$GITHUB_PATH"

    # An operator under test runs in its own namespaces, which Ubuntu denies to ordinary users.
    - name: Allow user namespaces
      shell: bash
      run: sudo sysctl --ignore --write kernel.apparmor_restrict_unprivileged_userns=0
