name: Install devctl
description: Installs the version of devctl that Pulumi.yaml pins, from an archive or from its source, and caches it.
inputs:
  archive:
    default: ""
    description: URL of devctl-linux-amd64.tar.gz from `make dist`.
  sha256:
    default: ""
    description: Checksum of the archive.
  git:
    default: ""
    description: URL of a git repository with devctl's source, instead of an archive.
  ref:
    default: ""
    description: Tag or full commit ID to build. The default is the tag of the pinned version, such as v0.7.0.
  go:
    default: ""
    description: Version of Go for the build, such as go1.27.5. Use the one that built your own devctl.
  project:
    default: ""
    description: Folder with Pulumi.yaml. The default is the top of the repository.
  fresh:
    default: "false"
    description: Ignore the cache, which other jobs can write. Set it in each job that has the secrets of a stack.
runs:
  using: composite
  steps:
    - id: settings
      shell: bash
      env:
        DEVCTL_INSTALL_ARCHIVE: ${{ inputs.archive }}
        DEVCTL_INSTALL_SHA256: ${{ inputs.sha256 }}
        DEVCTL_INSTALL_GIT: ${{ inputs.git }}
        DEVCTL_INSTALL_REF: ${{ inputs.ref }}
        DEVCTL_INSTALL_GO: ${{ inputs.go }}
        DEVCTL_PROJECT_DIR: ${{ inputs.project }}
      run: |
        key=$(bash "$GITHUB_ACTION_PATH/scripts/install" --key)
        echo "key=$key" >> "$GITHUB_OUTPUT"
        env | grep -E '^DEVCTL_(INSTALL_|PROJECT_DIR=)' >> "$GITHUB_ENV"
    - uses: actions/cache@v5
      with:
        path: ${{ runner.temp }}/devctl
        key: devctl-${{ steps.settings.outputs.key }}
        lookup-only: ${{ inputs.fresh }}
    - shell: bash
      run: |
        bash "$GITHUB_ACTION_PATH/scripts/install" "$RUNNER_TEMP/devctl"
        echo "$RUNNER_TEMP/devctl/bin" >> "$GITHUB_PATH"
