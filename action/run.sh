#!/usr/bin/env bash
# The step of action.yml: runs a suite, reports to GitHub, and ends with Faultline's own exit code.
set -uo pipefail

results=${FAULTLINE_RESULTS:-results}
junit=${FAULTLINE_JUNIT:-$results/junit.xml}
document=$(mktemp)
trap 'rm -f "$document"' EXIT

arguments=("${FAULTLINE_COMMAND:-run}")
[ -n "${FAULTLINE_SUITE:-}" ] && arguments+=("$FAULTLINE_SUITE")
[ -n "${FAULTLINE_SCENARIO:-}" ] && arguments+=(--scenario "$FAULTLINE_SCENARIO")
[ -n "${FAULTLINE_SHARD:-}" ] && arguments+=(--shard "$FAULTLINE_SHARD")
while IFS= read -r argument; do
  [ -n "$argument" ] && arguments+=("$argument")
done <<< "${FAULTLINE_ARGS:-}"
arguments+=(--results "$results" --reporter "text,github" --reporter "junit=$junit" --reporter "json=$document")

# Power cuts and the world `namespaces` need user namespaces, which Ubuntu restricts since 24.04. That world also needs nftables. Only
# GitHub's own runners are changed, because they end with the job. If this fails, a run says what is missing.
if [ "${RUNNER_ENVIRONMENT:-}" = github-hosted ] && [ "${RUNNER_OS:-}" = Linux ]; then
  sudo -n sysctl -e -w kernel.apparmor_restrict_unprivileged_userns=0 >&2
  PATH=$PATH:/usr/sbin command -v nft > /dev/null || { sudo -n apt-get update && sudo -n apt-get install -y nftables; } >&2
fi

# The Faultline that the project has installed, or else the one that this action is part of, built on its first use. The package is not
# published, so there is nothing to fetch.
status=0
faultline=node_modules/.bin/faultline
if [ ! -x "$faultline" ]; then
  faultline=$GITHUB_ACTION_PATH/dist/src/cli/main.js
  if [ ! -x "$faultline" ]; then
    (cd "$GITHUB_ACTION_PATH" && npm ci --no-audit --no-fund --ignore-scripts && npm run build) >&2 || status=255
  fi
fi

[ "$status" -eq 0 ] && { "$faultline" "${arguments[@]}" || status=$?; }

if [ -n "${GITHUB_OUTPUT:-}" ]; then
  # The document's own fields come before those of its runs.
  field() { grep -m 1 -oE "^  \"$1\": *\"[a-z]+\"" "$document" | grep -oE '[a-z]+"$' | tr -d '"' || true; }
  outcome=$(field outcome)
  {
    echo "outcome=${outcome:-broken}"
    echo "violated=$(field violated)"
    echo "exit-code=$status"
  } >> "$GITHUB_OUTPUT"
fi
exit "$status"
