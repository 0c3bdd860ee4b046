name: release

# Each change is built and tried like a release. Only a tag makes one, and nothing goes to a package index (RELEASING.md).
on:
  push:
    branches: [main]
    tags: ["v*"]
  pull_request:

permissions:
  contents: read

# A tag reaches the scripts as the runner's variable GITHUB_REF_NAME, so that the shell never parses its text.
defaults:
  run:
    shell: bash

jobs:
  build:
    runs-on: ubuntu-latest
    timeout-minutes: 20
    steps:
      - uses: actions/checkout@v7
        with:
          persist-credentials: false
      - uses: actions/setup-python@v7
        with:
          python-version-file: .python-version

      - name: Compare the tag with the version
        if: github.ref_type == 'tag'
        run: |
          version=$(python3 -c 'import tomllib; print(tomllib.load(open("pyproject.toml", "rb"))["project"]["version"])')
          if [[ $GITHUB_REF_NAME != "v$version" ]]; then
            echo "::error file=pyproject.toml::The version is $version, so the tag must be v$version, and not $GITHUB_REF_NAME."
            exit 1
          fi
          heading=$(grep -m 1 '^## ' CHANGELOG.md)
          if [[ $heading != "## $version ("[0-9]*")" ]]; then
            echo "::error file=CHANGELOG.md::Expected a first heading with the version $version and a date, found: $heading"
            exit 1
          fi

      - name: Build the source archive and the wheel
        run: .ci/build dist

      - name: Try the installed wheel
        run: .ci/wheel dist/*.whl

      - if: github.ref_type == 'tag'
        uses: actions/upload-artifact@v7
        with:
          name: dist
          path: dist
          if-no-files-found: error

  # Only this job can write, so it runs no code of the repository or of a dependency.
  attach:
    if: github.ref_type == 'tag'
    needs: build
    runs-on: ubuntu-latest
    timeout-minutes: 10
    permissions:
      contents: write
    steps:
      - uses: actions/download-artifact@v8
        with:
          name: dist
          path: dist

      - name: Attach both to the release
        env:
          GH_REPO: ${{ github.repository }}
          GH_TOKEN: ${{ github.token }}
        run: |
          # A release that was made on GitHub's page exists before its tag starts this workflow.
          if gh release view "$GITHUB_REF_NAME" > /dev/null 2>&1; then
            gh release upload "$GITHUB_REF_NAME" dist/*
            exit
          fi
          changelog="$GITHUB_SERVER_URL/$GH_REPO/blob/$GITHUB_REF_NAME/CHANGELOG.md"
          options=(--verify-tag --notes "[The changelog]($changelog) says what is new.")
          if [[ $GITHUB_REF_NAME =~ (a|b|rc|dev)[0-9]+$ ]]; then
            options+=(--prerelease)
          fi
          gh release create "$GITHUB_REF_NAME" dist/* "${options[@]}"
