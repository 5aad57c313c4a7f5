name: calls
system: ./shop.yaml
concurrency: 1
rate: 10
timeLimit: 2s
seeds: 1
nemesis:
  schedule:
    - { kind: reset, between: [api, ledger], loses: reply, at: 500ms, for: 500ms }
