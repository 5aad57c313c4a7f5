name: Faultline
on:
  push:
  pull_request:
  schedule:
    - cron: '17 3 * * *'
  workflow_dispatch:

permissions:
  contents: read

jobs:
  faultline:
    runs-on: ubuntu-latest
    timeout-minutes: 90
    env:
      # The longer tests run each night, and when you start the workflow by hand.
      NIGHTLY: ${{ github.event_name == 'schedule' || github.event_name == 'workflow_dispatch' }}
    steps:
      - uses: actions/checkout@v6
      - uses: actions/setup-node@v6
        with:
          node-version: 24
      - name: Allow user namespaces, for power cuts and the world namespaces
        if: runner.environment == 'github-hosted' && runner.os == 'Linux'
        run: |
          sudo sysctl -e -w kernel.apparmor_restrict_unprivileged_userns=0
          command -v nft || { sudo apt-get update && sudo apt-get install -y nftables; }
      - name: Install Faultline and the other dependencies
        run: npm ci
@@ownSteps@@      - name: Run the suite
        run: npx faultline run @@suite@@ --reporter text,github,junit=results/junit.xml
      - name: Run each scenario on a fresh cluster
        if: ${{ !cancelled() && env.NIGHTLY == 'true' }}
        run: npx faultline run @@suite@@ --scenario all --jobs auto --reporter text,github,junit=results/junit-scenarios.xml
      # Without `--explore random`, a search on real processes tries other faults, which the limits of the gate may not fit.
      - name: Search with fresh seeds
        if: ${{ !cancelled() && env.NIGHTLY == 'true' }}
        run: npx faultline run @@suite@@ --budget 10m --explore random --reporter text,github,junit=results/junit-search.xml
      - name: Keep the runs and their reports
        if: always()
        uses: actions/upload-artifact@v7
        with:
          name: faultline-results
          # `latest` links to the last run, which would be uploaded twice.
          # One name that NTFS forbids would fail the upload.
          # The nodes' data, and a history or trace that holds a secret, are not masked.
          path: |
            results
            !results/latest
            !results/*/**/work
            !results/*/**/zeroed
            !results/*/**/unmasked
            !results/*/**/data
            !results/*/**/lines.txt
            !results/**/*[":<>|*?]*
