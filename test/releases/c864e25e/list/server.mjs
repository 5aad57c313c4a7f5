import { appendFileSync, existsSync, readFileSync } from 'node:fs';
import { createServer } from 'node:http';
const file = process.env.DATA + '/ids';
const isRestart = existsSync(file);
appendFileSync(file, '');
let addsLeft = Infinity;
createServer(({ method, url }, response) => {
  if (method === 'GET') {
    if (isRestart) addsLeft = 30;
    return response.end(JSON.stringify(readFileSync(file, 'utf8').split('\n').filter(Boolean)));
  }
  addsLeft -= 1;
  if (addsLeft === 0) throw new Error('the cursor of the last query is gone');
  appendFileSync(file, url.split('/')[2] + '\n');
  response.end();
}).listen(process.env.PORT, '127.0.0.1');
