// Plays four nodes of a cluster of five for the program in the arguments. All of them vote for it, but only n1 stores its entries.
import { spawn } from 'node:child_process';
import { createInterface } from 'node:readline';

const [program, ...args] = process.argv.slice(2);
const node = spawn(program, args, { stdio: ['pipe', 'pipe', 'ignore'], timeout: 20_000 });
// The node reads one message at a time, so they come with pauses.
const outbox = [];
const timer = setInterval(() => outbox.length > 0 && node.stdin.write(outbox.shift()), 20);
const send = (src, body) => outbox.push(`${JSON.stringify({ src, dest: 'n0', body })}\n`);

send('c0', { type: 'init', msg_id: 1, node_id: 'n0', node_ids: ['n0', 'n1', 'n2', 'n3', 'n4'] });
let hasWritten = false;
for await (const line of createInterface({ input: node.stdout })) {
  const { dest, body } = JSON.parse(line);
  const reply = { in_reply_to: body.msg_id, term: body.term };
  if (body.type === 'request_vote') send(dest, { ...reply, type: 'request_vote_res', vote_granted: true });
  if (body.type === 'append_entries' && dest === 'n1') {
    send(dest, { ...reply, type: 'append_entries_res', success: true });
    if (!hasWritten) send('c1', { type: 'write', msg_id: 2, key: 1, value: 1 });
    hasWritten = true;
  }
  if (body.type === 'write_ok') {
    console.log('The write was acknowledged, although only two of five nodes have it.');
    process.exitCode = 1;
    break;
  }
}
clearInterval(timer);
node.kill();
