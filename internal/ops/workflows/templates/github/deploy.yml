# Updates [[.Staging.Stack]] after each merge. After an approval, [[.Production.Stack]] gets the same images.
name: devctl deploy
on:
  push:
    branches:
      - [[printf "%q" .Branch]]
  workflow_dispatch:
permissions: {}
jobs:
  staging:
    concurrency: devctl-[[.Staging.Stack]]
    [[template "admin" .]]
      - run: devctl up -s [[.Staging.Stack]] --yes
      - run: devctl roll -s [[.Staging.Stack]] --yes
      - name: Plan the update of [[.Production.Stack]]
        run: >-
          devctl preview -s [[.Production.Stack]] --images-from [[.Staging.Stack]] --save-plan "$RUNNER_TEMP/plan.json"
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
          test "$given" = true || echo "::notice::To update [[.Production.Stack]], start this workflow with Run workflow."
          echo "given=$given" >> "$GITHUB_OUTPUT"
  production:
    needs: approval
    if: needs.approval.outputs.given == 'true'
    concurrency: {group: devctl-[[.Production.Stack]], queue: max}
    [[template "admin" .]]
      - uses: actions/download-artifact@v8
        with:
          name: plan
          path: ${{ runner.temp }}
      - run: devctl up -s [[.Production.Stack]] --images-from [[.Staging.Stack]] --plan "$RUNNER_TEMP/plan.json"
      - run: devctl roll -s [[.Production.Stack]] --yes
