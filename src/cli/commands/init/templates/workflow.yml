name: Faultline
on:
  push:
  pull_request:
  workflow_dispatch:

permissions:
  contents: read

jobs:
  faultline:
    runs-on: ubuntu-latest
    timeout-minutes: 20
    steps:
      - uses: actions/checkout@v6
      - uses: actions/setup-node@v6
        with:
          node-version: 24
      - name: Allow --world namespaces
        if: runner.environment == 'github-hosted' && runner.os == 'Linux'
        run: |
          sudo sysctl -e -w kernel.apparmor_restrict_unprivileged_userns=0
          command -v nft || { sudo apt-get update && sudo apt-get install -y nftables; }
      - name: Install Faultline and the other dependencies
        run: npm ci
@@baselineSteps@@      - name: Run the suite
        run: npx faultline run @@suite@@ --reporter text,github,junit=results/junit.xml
      - name: Keep the runs and their reports
        if: always()
        uses: actions/upload-artifact@v7
        with:
          name: faultline-results
          # `latest` links to the last run, which would be uploaded twice.
          path: |
            results
            !results/latest
