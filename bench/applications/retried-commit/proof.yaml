name: retried-commit
system: ./system.yaml
timeLimit: 8s
nemesis:
  schedule:
    - { kind: delay, between: [api, db], latency: 5ms, at: 500ms, for: 7s }
    - { kind: reset, from: db, to: api, hold: 100ms, at: 1000ms, for: 200ms }
    - { kind: reset, from: db, to: api, hold: 100ms, at: 1500ms, for: 200ms }
    - { kind: reset, from: db, to: api, hold: 100ms, at: 2000ms, for: 200ms }
    - { kind: reset, from: db, to: api, hold: 100ms, at: 2500ms, for: 200ms }
    - { kind: reset, from: db, to: api, hold: 100ms, at: 3000ms, for: 200ms }
    - { kind: reset, from: db, to: api, hold: 100ms, at: 3500ms, for: 200ms }
    - { kind: reset, from: db, to: api, hold: 100ms, at: 4000ms, for: 200ms }
    - { kind: reset, from: db, to: api, hold: 100ms, at: 4500ms, for: 200ms }
    - { kind: reset, from: db, to: api, hold: 100ms, at: 5000ms, for: 200ms }
    - { kind: reset, from: db, to: api, hold: 100ms, at: 5500ms, for: 200ms }
    - { kind: reset, from: db, to: api, hold: 100ms, at: 6000ms, for: 200ms }
    - { kind: reset, from: db, to: api, hold: 100ms, at: 6500ms, for: 200ms }
