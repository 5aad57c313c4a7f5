name: Faultline
description: Breaks a replicated system on purpose, and fails when it is not what it promises to be, or when a limit of the gate does not hold. Uses the Faultline that the project has installed, or else builds its own
branding:
  icon: zap
  color: red

inputs:
  suite:
    description: The suite (YAML); without one the smoke suite is run
    default: ''
  command:
    description: run (one after the other, on real processes or simulated) or sim (many seeds in virtual time)
    default: run
  scenario:
    description: Scenarios to run instead of the suite's faults, each on a fresh cluster; names separated by commas, or all
    default: ''
  shard:
    description: One of several parts, like 2/5; merge them in a job of its own
    default: ''
  args:
    description: More arguments, one a line
    default: ''
  results:
    description: Where runs are written
    default: results
  junit:
    description: Where the JUnit file is written
    default: results/junit.xml
  artifact:
    description: Name of the artifact that keeps the runs; empty keeps none
    default: ''

outputs:
  outcome:
    description: pass, violation, inconclusive or broken
    value: ${{ steps.run.outputs.outcome }}
  violated:
    description: Of a violation what was violated, property or limit (of the gate); else empty
    value: ${{ steps.run.outputs.violated }}
  exit-code:
    description: 0, 1, 2, 254 or 255
    value: ${{ steps.run.outputs.exit-code }}

runs:
  using: composite
  steps:
    - id: run
      shell: bash
      # Inputs go through the environment: none of them is ever a part of the script.
      env:
        FAULTLINE_SUITE: ${{ inputs.suite }}
        FAULTLINE_COMMAND: ${{ inputs.command }}
        FAULTLINE_SCENARIO: ${{ inputs.scenario }}
        FAULTLINE_SHARD: ${{ inputs.shard }}
        FAULTLINE_ARGS: ${{ inputs.args }}
        FAULTLINE_RESULTS: ${{ inputs.results }}
        FAULTLINE_JUNIT: ${{ inputs.junit }}
      run: bash "$GITHUB_ACTION_PATH/action/run.sh"
    - if: always() && inputs.artifact != ''
      uses: actions/upload-artifact@v7
      with:
        name: ${{ inputs.artifact }}
        # `latest` links to the last run, which would be uploaded twice.
        # One name that NTFS forbids would fail the upload.
        # The nodes' data, and a history or trace that holds a secret, are not masked.
        path: |
          ${{ inputs.results }}
          !${{ inputs.results }}/latest
          !${{ inputs.results }}/*/**/work
          !${{ inputs.results }}/*/**/zeroed
          !${{ inputs.results }}/*/**/unmasked
          !${{ inputs.results }}/*/**/data
          !${{ inputs.results }}/*/**/lines.txt
          !${{ inputs.results }}/**/*[":<>|*?]*
