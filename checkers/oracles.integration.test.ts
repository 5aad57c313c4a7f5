/** Each checker gives the verdict of its brute-force oracle. FAULTLINE_ROUNDS sets the number of histories. */
import { expect, it } from 'vitest';
import { checkRecords } from './index.ts';
import {
  bankExample,
  counterExample,
  Dice,
  type Example,
  kafkaExample,
  queueExample,
  setExample,
  watchExample,
} from './test-support/oracles.ts';

const rounds = Number(process.env['FAULTLINE_ROUNDS'] ?? 2000);

it.each<[string, (dice: Dice) => Example]>([
  ['set-full', setExample],
  ['pn-counter', counterExample],
  ['total-queue', (dice) => queueExample(dice, false)],
  ['at-least-once-queue', (dice) => queueExample(dice, true)],
  ['bank', bankExample],
  ['kafka', kafkaExample],
  ['watch', watchExample],
])(
  '%s agrees with trying every execution',
  (model, exampleOf) => {
    const counts = { valid: 0, invalid: 0, unknown: 0 };
    for (let seed = 1; seed <= rounds; seed += 1) {
      const { events, options, verdict, orUnknown } = exampleOf(new Dice(seed));
      const checked = checkRecords(events, model, options);
      if (checked.verdict !== verdict && !(orUnknown && checked.verdict === 'unknown')) {
        const history = events.map((event) => JSON.stringify(event)).join('\n');
        expect(checked.verdict, `seed ${seed}, ${JSON.stringify(options)}: ${checked.reason}\n${history}\n`).toBe(verdict);
      }
      counts[verdict] += 1;
    }
    if (process.env['FAULTLINE_ROUNDS'] !== undefined) console.log(model, counts);
    expect(Math.min(...Object.values(counts))).toBeGreaterThan(rounds / 20);
  },
  600_000,
);
