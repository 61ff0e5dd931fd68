# Previews merge requests and runs each as an environment on [[.Staging.Stack]]. Updates [[.Staging.Stack]] after each merge,
# and [[.Production.Stack]] when you start that job.
# If a job stops at a loss of data that you want, run it again with the DEVCTL_ALLOW_DATA_LOSS that it prints.
[[template "gitlab-base" .]]
.[[name]]-admin:
  extends: .[[name]]-docker
[[- if .Uses "aws"]]
  id_tokens:
    AWS_TOKEN: {aud: sts.amazonaws.com}
[[- end]]
  # A merge request can write the cache of protected branches if a Maintainer starts one of its jobs.
  cache: []
  before_script:
    - rm -rf .devctl-cache
    - *install
    - *docker
[[- if suffix]]
    # The variables without a suffix belong to another project.
    - |
      names="DEVCTL_PASSPHRASE[[range .Stacks]] [[passphrase .Stack]][[end]] DEVCTL_STAGING_SECRETS DEVCTL_PRODUCTION_SECRETS"
[[- if .OnServers]]
      names="$names DEVCTL_SSH_KEY DEVCTL_SSH_KNOWN_HOSTS DEVCTL_SSH_CONFIG"
[[- end]]
[[- if .StateInSpaces]]
      names="$names SPACES_ACCESS_KEY_ID SPACES_SECRET_ACCESS_KEY"
[[- end]]
[[- if .Uses "aws"]]
      names="$names AWS_ROLE_ARN AWS_REGION"
[[- else if .StateInBucket]]
      names="$names AWS_ACCESS_KEY_ID AWS_SECRET_ACCESS_KEY"
[[- end]]
      for name in $names; do export "$name=$(printenv "${name}[[suffix]]")"; done
[[- end]]
[[- if .Uses "aws"]]
    - (umask 077 && printf %s "$AWS_TOKEN" > "$work/token")
    - export AWS_WEB_IDENTITY_TOKEN_FILE="$work/token"
[[- end]]
[[- if .OnServers]]
    - |
          dir=$work/ssh
          [[template "ssh"]]
          export PATH="$dir:$PATH"
[[- end]]
    - test -z "$DEVCTL_STAGING_SECRETS" || printenv DEVCTL_STAGING_SECRETS | devctl secrets import - -s [[.Staging.Stack]]
    - test -z "$DEVCTL_PRODUCTION_SECRETS" || printenv DEVCTL_PRODUCTION_SECRETS | devctl secrets import - -s [[.Production.Stack]]

[[name]]-preview:
  extends: [[base]]
  rules:
    - if: $CI_PIPELINE_SOURCE == "merge_request_event"
  variables: {GIT_DEPTH: "0"}
  script:
    - git worktree prune
    - git worktree add --detach "$work/base" "$CI_MERGE_REQUEST_DIFF_BASE_SHA"
[[- if .Submodules]]
    - git -C "$work/base" submodule update --init --recursive
[[- end]]
[[- if .LFS]]
    - git -C "$work/base" lfs pull
    - git -C "$work/base" submodule foreach --recursive git lfs pull
[[- end]]
    - mkdir -p "$work/base/$DEVCTL_PROJECT_DIR"
    - devctl preview -s [[.Production.Stack]] --against "$work/base/$DEVCTL_PROJECT_DIR" -o markdown > "$work/preview.md"
[[- with tag]]
    - (printf '**Project:** %s\n\n' [[.]] && cat "$work/preview.md") > preview.md
[[- else]]
    - mv "$work/preview.md" preview.md
[[- end]]
    - |
      test -z "$DEVCTL_COMMENT_TOKEN" || echo "PRIVATE-TOKEN: $DEVCTL_COMMENT_TOKEN" |
        curl --silent --show-error --fail --output /dev/null --header @- --data-urlencode body@preview.md \
          "$CI_API_V4_URL/projects/$CI_MERGE_REQUEST_PROJECT_ID/merge_requests/$CI_MERGE_REQUEST_IID/notes"
  artifacts: {expose_as: [[name]] preview, paths: [preview.md], expire_in: 4 weeks}

[[template "gitlab-environments" .]]
[[name]]-staging:
  extends: .[[name]]-admin
  rules:
    - if: &merged $CI_COMMIT_BRANCH == [[printf "%q" .Branch]] && $CI_PIPELINE_SOURCE != "schedule"
  resource_group: [[name]]-[[.Staging.Stack]]
  environment: staging
  dependencies: []
  script:
    - devctl up -s [[.Staging.Stack]] --yes
    - devctl roll -s [[.Staging.Stack]] --yes
    - devctl preview -s [[.Production.Stack]] --images-from [[.Staging.Stack]] --save-plan "$work/plan.json"
    - mv "$work/plan.json" devctl-plan.json
  artifacts: {paths: [devctl-plan.json], expire_in: 4 weeks}

[[name]]-production:
  extends: .[[name]]-admin
  needs: ["[[name]]-staging"]
  rules: &by-hand
    - if: *merged
      when: manual
      allow_failure: true
  resource_group: [[name]]-[[.Production.Stack]]
  environment: production
  script:
    - mv devctl-plan.json "$work/plan.json"
    - devctl up -s [[.Production.Stack]] --images-from [[.Staging.Stack]] --plan "$work/plan.json"
    - devctl roll -s [[.Production.Stack]] --yes

[[name]]-rollback:
  extends: .[[name]]-admin
  needs: []
  rules: *by-hand
  resource_group: [[name]]-[[.Production.Stack]]
  environment: {name: production, action: access}
  script:
    - devctl rollback -s [[.Production.Stack]] --yes -- ${RELEASE:+"$RELEASE"}

# Fails if a stack differs from this branch.
[[name]]-check:
  extends: .[[name]]-admin
  needs: []
  rules:
    - if: $CI_PIPELINE_SOURCE == "schedule"
  parallel:
    matrix:
      - STACK: ["[[.Staging.Stack]]", "[[.Production.Stack]]"]
  script:
    - devctl preview -s "$STACK" --detailed-exitcode

# Fails if merge requests lose their access within two weeks.
[[name]]-access:
  stage: deploy
  image: debian:trixie-slim
  inherit: {default: [tags]}
  cache: []
  needs: []
  rules:
    - if: $CI_PIPELINE_SOURCE == "schedule"
  script:
[[- if suffix]]
    - DEVCTL_STAGING_ACCESS=$DEVCTL_STAGING_ACCESS[[suffix]]
[[- end]]
    - |
          [[template "check-access" .]]

# Proposes security updates. Fails if the services have newer images, which no file pins.
[[name]]-update:
  extends: .[[name]]-admin
  needs: []
  rules:
    - if: $CI_PIPELINE_SOURCE == "schedule"
  script:
    - |
      for stack in [[.Staging.Stack]] [[.Production.Stack]]; do
        printf '\n%s:\n```\n' "$stack"
        devctl outdated --update -s "$stack"
        echo '```'
      done > "$work/updates.md"
    - |
      if test -n "$(git status --porcelain --untracked-files=all -- '*Pulumi.*')"; then
        git add -- '*Pulumi.*'
        { echo "Install security updates"; cat "$work/updates.md"; } |
          git -c user.name=devctl -c user.email=devctl@localhost commit --quiet --file -
        : "${DEVCTL_UPDATE_TOKEN:?set this variable}"
        login='!printf "username=devctl\npassword=%s\n" "$DEVCTL_UPDATE_TOKEN"; :'
        git -c credential.helper= -c credential.helper="$login" push --force -o merge_request.create \
          -o merge_request.target=[[.Branch]] "$CI_PROJECT_URL.git" HEAD:refs/heads/[[name]]/updates
      fi
    - devctl outdated -s [[.Production.Stack]] --detailed-exitcode
