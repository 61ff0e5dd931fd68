# Previews merge requests and runs each as an environment on test. Updates test after each merge,
# and live when you start that job.
.devctl:
  stage: deploy
  image: golang:1.26-trixie
  timeout: 3 hours
  variables:
    DEVCTL_INSTALL_ARCHIVE: ""
    DEVCTL_INSTALL_SHA256: ""
    DEVCTL_INSTALL_GIT: "https://example.com/devctl"
    DEVCTL_INSTALL_REF: "v1"
    DEVCTL_INSTALL_GO: "go1.26.8"
    DEVCTL_PROJECT_DIR: "."
  cache: {key: devctl, paths: [.devctl-cache], when: always}
  # Caches and artifacts leave the checkout while a job runs, so that no image contains them.
  before_script:
    - &install |
      work=$CI_PROJECT_DIR.tmp/devctl-$CI_JOB_ID
      mkdir -p "$work" .devctl-cache
      mv .devctl-cache "$work/cache"
      bash .gitlab/devctl-install "$work/cache"
      export PATH="$work/cache/bin:$PATH"
  after_script:
    - mv "$CI_PROJECT_DIR.tmp/devctl-$CI_JOB_ID/cache" .devctl-cache || true
    - rm -rf "$CI_PROJECT_DIR.tmp/devctl-$CI_JOB_ID"

# The runner must allow privileged containers, as GitLab's own do.
.devctl-docker:
  extends: .devctl
  services: ["docker:28-dind"]
  variables:
    DOCKER_HOST: tcp://docker:2376
    DOCKER_TLS_CERTDIR: /certs
    DOCKER_TLS_VERIFY: "1"
    DOCKER_CERT_PATH: /certs/client

.devctl-previewer:
  extends: .devctl-docker
  needs: []
  resource_group: devctl-mr$CI_MERGE_REQUEST_IID
  before_script:
    - *install
    - &docker command -v docker || { apt-get update && apt-get install --yes --no-install-recommends docker-cli docker-buildx; }
    - (umask 077 && echo "${DEVCTL_STAGING_ACCESS:?set this variable}" > "$work/access.json")
    - export DEVCTL_ACCESS="$work/access.json"

.devctl-admin:
  extends: .devctl-docker
  before_script:
    - *install
    - *docker
    - test -z "$DEVCTL_STAGING_SECRETS" || printenv DEVCTL_STAGING_SECRETS | devctl secrets import - -s test
    - test -z "$DEVCTL_PRODUCTION_SECRETS" || printenv DEVCTL_PRODUCTION_SECRETS | devctl secrets import - -s live

devctl-preview:
  extends: .devctl
  rules:
    - if: $CI_PIPELINE_SOURCE == "merge_request_event"
  variables: {GIT_DEPTH: "0"}
  script:
    - git worktree add --detach "$work/base" "$CI_MERGE_REQUEST_DIFF_BASE_SHA"
    - mkdir -p "$work/base/$DEVCTL_PROJECT_DIR"
    - devctl preview -s live --against "$work/base/$DEVCTL_PROJECT_DIR" -o markdown > "$work/preview.md"
    - mv "$work/preview.md" preview.md
    - |
      test -z "$DEVCTL_COMMENT_TOKEN" || echo "PRIVATE-TOKEN: $DEVCTL_COMMENT_TOKEN" |
        curl --silent --show-error --fail --output /dev/null --header @- --data-urlencode body@preview.md \
          "$CI_API_V4_URL/projects/$CI_MERGE_REQUEST_PROJECT_ID/merge_requests/$CI_MERGE_REQUEST_IID/notes"
  artifacts: {expose_as: devctl preview, paths: [preview.md], expire_in: 4 weeks}

devctl-environment:
  extends: .devctl-previewer
  rules:
    # Code from forks never runs on a stack.
    - if: &own $CI_PIPELINE_SOURCE == "merge_request_event" && $CI_MERGE_REQUEST_SOURCE_PROJECT_ID == $CI_MERGE_REQUEST_PROJECT_ID
  environment:
    name: review/mr$CI_MERGE_REQUEST_IID
    url: $REVIEW_URL
    on_stop: devctl-remove
  script:
    - devctl deploy --as "mr$CI_MERGE_REQUEST_IID" --for 72h > "$work/urls.txt"
    - echo "REVIEW_URL=$(head -n 1 "$work/urls.txt")" > review.env
  artifacts:
    reports: {dotenv: review.env}

devctl-remove:
  extends: .devctl-previewer
  rules:
    - if: *own
      when: manual
      allow_failure: true
  environment:
    name: review/mr$CI_MERGE_REQUEST_IID
    action: stop
  script:
    - devctl env delete "mr$CI_MERGE_REQUEST_IID" --yes

devctl-staging:
  extends: .devctl-admin
  rules:
    - if: &merged $CI_COMMIT_BRANCH == "trunk" && $CI_PIPELINE_SOURCE != "schedule"
  resource_group: devctl-test
  environment: staging
  dependencies: []
  script:
    - devctl up -s test --yes
    - devctl roll -s test --yes
    - devctl preview -s live --images-from test --save-plan "$work/plan.json"
    - mv "$work/plan.json" devctl-plan.json
  artifacts: {paths: [devctl-plan.json], expire_in: 4 weeks}

devctl-production:
  extends: .devctl-admin
  needs: [devctl-staging]
  rules: &by-hand
    - if: *merged
      when: manual
      allow_failure: true
  resource_group: devctl-live
  environment: production
  script:
    - mv devctl-plan.json "$work/plan.json"
    - devctl up -s live --images-from test --plan "$work/plan.json"
    - devctl roll -s live --yes

devctl-rollback:
  extends: .devctl-admin
  needs: []
  rules: *by-hand
  resource_group: devctl-live
  environment: {name: production, action: access}
  script:
    - devctl rollback -s live --yes -- ${RELEASE:+"$RELEASE"}

# Fails if a stack differs from this branch.
devctl-check:
  extends: .devctl-admin
  needs: []
  rules:
    - if: $CI_PIPELINE_SOURCE == "schedule"
  parallel:
    matrix:
      - STACK: ["test", "live"]
  script:
    - devctl preview -s "$STACK" --detailed-exitcode

# Proposes security updates. Fails if the services have newer images, which no file pins.
devctl-update:
  extends: .devctl-admin
  needs: []
  rules:
    - if: $CI_PIPELINE_SOURCE == "schedule"
  script:
    - |
      for stack in test live; do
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
          -o merge_request.target=trunk "$CI_PROJECT_URL.git" HEAD:refs/heads/devctl/updates
      fi
    - devctl outdated -s live --detailed-exitcode
