name: application
system: ./shop.yaml
concurrency: 1
rate: 10
seeds: 1
edition: 2
nemesis: { scenarios: true }
