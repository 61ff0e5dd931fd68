# Updates test after each merge. After an approval, live gets the same images.
name: devctl deploy
on:
  push:
    branches:
      - "trunk"
  workflow_dispatch:
permissions: {}
jobs:
  staging:
    concurrency: devctl-test
    permissions: {contents: read, id-token: write}
    runs-on: ubuntu-24.04
    timeout-minutes: 180
    environment: stacks
    env:
      DEVCTL_PASSPHRASE: ${{ secrets.DEVCTL_PASSPHRASE }}
    steps:
      - uses: actions/checkout@v6
        with: {fetch-depth: 2, persist-credentials: false}
      - uses: ./.github/actions/devctl
        with: {fresh: true}
      - name: Import the credentials of the stacks
        env:
          STAGING: ${{ secrets.DEVCTL_STAGING_SECRETS }}
          PRODUCTION: ${{ secrets.DEVCTL_PRODUCTION_SECRETS }}
        run: |
          test -z "$STAGING" || printenv STAGING | devctl secrets import - -s test
          test -z "$PRODUCTION" || printenv PRODUCTION | devctl secrets import - -s live
      - run: devctl up -s test --yes
      - run: devctl roll -s test --yes
      - name: Plan the update of live
        run: >-
          devctl preview -s live --images-from test --save-plan "$RUNNER_TEMP/plan.json"
          -o markdown >> "$GITHUB_STEP_SUMMARY"
      - uses: actions/upload-artifact@v7
        with:
          name: plan
          path: ${{ runner.temp }}/plan.json
  approval:
    needs: staging
    runs-on: ubuntu-24.04
    timeout-minutes: 5
    environment: production
    permissions: {actions: read}
    outputs:
      given: ${{ steps.ask.outputs.given }}
    steps:
      # GitHub does not wait if the environment has no required reviewers.
      - id: ask
        env:
          GH_TOKEN: ${{ github.token }}
        run: |
          given=$(gh api "repos/$GITHUB_REPOSITORY/actions/runs/$GITHUB_RUN_ID/approvals" --jq 'any(.state == "approved")')
          test "$GITHUB_EVENT_NAME" != workflow_dispatch || given=true
          test "$given" = true || echo "::notice::To update live, start this workflow with Run workflow."
          echo "given=$given" >> "$GITHUB_OUTPUT"
  production:
    needs: approval
    if: needs.approval.outputs.given == 'true'
    concurrency: {group: devctl-live, queue: max}
    permissions: {contents: read, id-token: write}
    runs-on: ubuntu-24.04
    timeout-minutes: 180
    environment: stacks
    env:
      DEVCTL_PASSPHRASE: ${{ secrets.DEVCTL_PASSPHRASE }}
    steps:
      - uses: actions/checkout@v6
        with: {fetch-depth: 2, persist-credentials: false}
      - uses: ./.github/actions/devctl
        with: {fresh: true}
      - name: Import the credentials of the stacks
        env:
          STAGING: ${{ secrets.DEVCTL_STAGING_SECRETS }}
          PRODUCTION: ${{ secrets.DEVCTL_PRODUCTION_SECRETS }}
        run: |
          test -z "$STAGING" || printenv STAGING | devctl secrets import - -s test
          test -z "$PRODUCTION" || printenv PRODUCTION | devctl secrets import - -s live
      - uses: actions/download-artifact@v8
        with:
          name: plan
          path: ${{ runner.temp }}
      - run: devctl up -s live --images-from test --plan "$RUNNER_TEMP/plan.json"
      - run: devctl roll -s live --yes
