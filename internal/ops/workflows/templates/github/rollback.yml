# Returns the services of [[.Production.Stack]] to an earlier release. Start it under Actions, with Run workflow.
name: [[name]] rollback
on:
  workflow_dispatch:
    inputs:
      release:
        description: Number from devctl history. Leave it empty for the release before the current one.
      allow-data-loss:
        [[template "loss-input"]]
permissions: {}
jobs:
  rollback:
    concurrency: {group: [[name]]-[[.Production.Stack]], queue: max}
    [[template "admin" .]]
      - env:
          RELEASE: ${{ inputs.release }}
          DEVCTL_ALLOW_DATA_LOSS: ${{ inputs.allow-data-loss }}
        run: exec devctl rollback -s [[.Production.Stack]] --yes -- ${RELEASE:+"$RELEASE"}
