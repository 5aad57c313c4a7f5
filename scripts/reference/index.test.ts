import { readFileSync } from 'node:fs';
import { expect, it } from 'vitest';
import { referencePages } from './index.ts';

it.each(Object.entries(referencePages))('docs/reference/%s is up to date', (name, page) => {
  const written = readFileSync(new URL(`../../docs/reference/${name}`, import.meta.url), 'utf8');
  expect(written === page(), `docs/reference/${name} is out of date: run npm run docs`).toBe(true);
});
