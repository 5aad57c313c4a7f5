# Publishes the package when a tag like v0.3.0 is pushed. "Release" in docs/contributing.md says what an owner must set up first.
name: Publish
on:
  push:
    tags: ['v*']

permissions:
  contents: read

jobs:
  full:
    if: vars.PUBLISH_TO_NPM == 'true'
    uses: ./.github/workflows/tests.yml
    with:
      full: true

  publish:
    needs: full
    runs-on: ubuntu-latest
    timeout-minutes: 60
    environment: npm
    permissions:
      contents: read
      id-token: write # npm accepts this identity in place of a stored token, and signs the provenance with it.
    steps:
      - uses: actions/checkout@v6
        with:
          persist-credentials: false
      - uses: actions/setup-node@v6
        with:
          node-version: 24
          registry-url: https://registry.npmjs.org
          package-manager-cache: false
      - name: Check the tag against the version and the changelog
        run: |
          version=$(node -p 'require("./package.json").version')
          [ "$GITHUB_REF_NAME" = "v$version" ] || { echo "::error::Expected the tag v$version, got $GITHUB_REF_NAME"; exit 1; }
          grep -qxF "## $version" CHANGELOG.md || { echo "::error::CHANGELOG.md has no section $version"; exit 1; }
      - name: Name this repository in the package, as provenance requires
        run: npm pkg set repository.type=git "repository.url=git+$GITHUB_SERVER_URL/$GITHUB_REPOSITORY.git"
      - run: npm ci
      - run: npm run types
      - run: npm test
      - run: npm publish --provenance --access public
