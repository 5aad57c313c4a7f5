#!/usr/bin/env node
// A whole node: it reads one message from each line of standard input, and writes its reply to standard output.
import { createInterface } from 'node:readline';

createInterface({ input: process.stdin }).on('line', (line) => {
  const { src, dest, body } = JSON.parse(line);
  const reply = (fields) => console.log(JSON.stringify({ src: dest, dest: src, body: { ...fields, in_reply_to: body.msg_id } }));
  console.error('received', line);
  if (body.type === 'init') reply({ type: 'init_ok' });
  if (body.type === 'echo') reply({ type: 'echo_ok', echo: body.echo });
});
