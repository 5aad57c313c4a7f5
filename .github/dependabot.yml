version: 2
updates:
  - package-ecosystem: npm
    directory: /
    schedule:
      interval: weekly
    # A major version gets its own pull request, because it may drop Node 20.
    groups:
      installed:
        dependency-type: production
        update-types: [minor, patch]
      bundled-and-tools:
        dependency-type: development
        update-types: [minor, patch]
    ignore:
      # The types are those of the oldest supported Node.
      - dependency-name: '@types/node'
        update-types: ['version-update:semver-major']

  - package-ecosystem: github-actions
    directory: /
    schedule:
      interval: weekly
    groups:
      actions:
        patterns: ['*']
