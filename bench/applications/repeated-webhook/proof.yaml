name: repeated-webhook
system: ./system.mjs
timeLimit: 6s
nemesis:
  schedule:
    - { kind: reset, from: shop, to: provider, hold: 100ms, at: 1000ms, for: 200ms }
    - { kind: reset, from: shop, to: provider, hold: 100ms, at: 1700ms, for: 200ms }
    - { kind: reset, from: shop, to: provider, hold: 100ms, at: 2400ms, for: 200ms }
    - { kind: reset, from: shop, to: provider, hold: 100ms, at: 3100ms, for: 200ms }
    - { kind: reset, from: shop, to: provider, hold: 100ms, at: 3800ms, for: 200ms }
    - { kind: reset, from: shop, to: provider, hold: 100ms, at: 4500ms, for: 200ms }
    - { kind: reset, from: shop, to: provider, hold: 100ms, at: 5200ms, for: 200ms }
