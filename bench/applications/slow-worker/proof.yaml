name: slow-worker
system: ./system.yaml
timeLimit: 20s
nemesis:
  schedule:
    - { kind: reset, from: queue, to: worker, hold: 100ms, at: 14000ms, for: 200ms }
    - { kind: reset, from: queue, to: worker, hold: 100ms, at: 14500ms, for: 200ms }
    - { kind: reset, from: queue, to: worker, hold: 100ms, at: 15000ms, for: 200ms }
    - { kind: reset, from: queue, to: worker, hold: 100ms, at: 15500ms, for: 200ms }
    - { kind: reset, from: queue, to: worker, hold: 100ms, at: 16000ms, for: 200ms }
    - { kind: reset, from: queue, to: worker, hold: 100ms, at: 16500ms, for: 200ms }
    - { kind: reset, from: queue, to: worker, hold: 100ms, at: 17000ms, for: 200ms }
    - { kind: reset, from: queue, to: worker, hold: 100ms, at: 17500ms, for: 200ms }
    - { kind: reset, from: queue, to: worker, hold: 100ms, at: 18000ms, for: 200ms }
    - { kind: reset, from: queue, to: worker, hold: 100ms, at: 18500ms, for: 200ms }
