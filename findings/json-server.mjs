// Counts the acknowledged POSTs that json-server at the given URL does not have afterwards.
import { setTimeout as sleep } from 'node:timers/promises';

const [url] = process.argv.slice(2);
const acknowledged = [];

async function post(client) {
  for (let i = 0; i < 40; i += 1) {
    const ref = `${client}.${i}`;
    const request = { method: 'POST', headers: { 'content-type': 'application/json' }, body: JSON.stringify({ ref }) };
    const response = await fetch(url, { ...request, signal: AbortSignal.timeout(2000) }).catch(() => undefined);
    if (response?.ok) acknowledged.push(ref);
    await sleep(Math.random() * 200);
  }
}

await Promise.all([1, 2, 3, 4, 5, 6, 7, 8].map(post));
await sleep(3000);
const stored = (await (await fetch(url)).json()).map(({ ref }) => ref);
console.log(`${acknowledged.length} acknowledged, ${acknowledged.filter((ref) => !stored.includes(ref)).length} missing`);
