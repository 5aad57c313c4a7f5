/** A harness that a test can kill or freeze. It injects one fault, and prints what happens. Its argument is an `Order` as JSON. */
import { type Host, type HostSettings, type NodeCommands, openHost } from '../../../../src/cluster/attached/host/index.ts';
import { messageOf } from '../../../../src/core/index.ts';

export interface Order {
  readonly settings: Omit<HostSettings, 'lost'>;
  readonly node: NodeCommands;
  readonly fault: 'cut' | 'pause' | 'kill';
  readonly peerAddress: string;
}

const order: Order = JSON.parse(process.argv[2] ?? '');
const host = await openHost({ ...order.settings, lost: (error) => console.log(error.message) });
await inject(host, order);
// A thawed harness goes on as if nothing had happened.
process.on('SIGCONT', () => {
  inject(host, order).then(
    () => console.log('injected again'),
    (error) => console.log(`refused: ${messageOf(error)}`),
  );
});
// The harness ends with the test.
process.stdin.resume().on('end', () => process.exit());
console.log('injected');

function inject(host: Host, { fault, node, peerAddress }: Order): Promise<void> {
  return fault === 'cut' ? host.setCuts([{ counter: 'f1', from: [peerAddress] }]) : host[fault](node);
}
