import { inspect } from 'node:util';
import { describe, expect, it } from 'vitest';
import { describeExit, explainLog, USEFUL_LINES_MAX } from './failed-node.ts';

const logs: readonly (readonly [what: string, why: string, log: string, contains: readonly string[]])[] = [
  [
    'Node, where a module is missing',
    "Error: Cannot find module './store'",
    `listening soon
node:internal/modules/cjs/loader:1228
  throw err;
  ^

Error: Cannot find module './store'
Require stack:
- /srv/server.js
    at Module._resolveFilename (node:internal/modules/cjs/loader:1225:15)
    at Object.<anonymous> (/srv/server.js:1:15) {
  code: 'MODULE_NOT_FOUND',
  requireStack: [ '/srv/server.js' ]
}

Node.js v22.12.0`,
    ['- /srv/server.js', '    at Object.<anonymous> (/srv/server.js:1:15) {'],
  ],
  [
    'Node, where a promise was rejected with no error',
    '[UnhandledPromiseRejection: This error originated either by throwing inside of an async function without a catch block.] {',
    `node:internal/process/promises:394
      triggerUncaughtException(err, true /* fromPromise */);
      ^

[UnhandledPromiseRejection: This error originated either by throwing inside of an async function without a catch block.] {
  code: 'ERR_UNHANDLED_REJECTION'
}

Node.js v22.12.0`,
    ["  code: 'ERR_UNHANDLED_REJECTION'"],
  ],
  [
    'Go',
    'panic: runtime error: invalid memory address or nil pointer dereference',
    `2026/12/18 15:04:05 serving on :8080
panic: runtime error: invalid memory address or nil pointer dereference
[signal SIGSEGV: segmentation violation code=0x1 addr=0x18 pc=0x64a1c2]

goroutine 41 [running]:
net/http.(*conn).serve(0xc0000b2000, {0x7f3d48, 0xc00007a0c0})
	/usr/local/go/src/net/http/server.go:2009 +0x612
main.(*store).apply(...)
	/srv/store.go:57
${Array.from({ length: 60 }, (_, i) => `goroutine ${i} [select]:\nmain.wait()\n\t/srv/main.go:${i} +0x1d`).join('\n\n')}
exit status 2`,
    ['main.(*store).apply(...)', '\t/srv/store.go:57'],
  ],
  [
    'Python',
    'shop.errors.NoQuorum: 1 of 3 nodes',
    `INFO starting
Traceback (most recent call last):
${Array.from({ length: 20 }, (_, i) => `  File "/srv/frame${i}.py", line ${i}, in call\n    call()`).join('\n')}
  File "/srv/server.py", line 12, in elect
    raise NoQuorum(1, 3)
shop.errors.NoQuorum: 1 of 3 nodes`,
    ['Traceback (most recent call last):', '  File "/srv/server.py", line 12, in elect', '    raise NoQuorum(1, 3)'],
  ],
  [
    'Java',
    'Exception in thread "main" java.lang.IllegalStateException: cannot start Caused by: java.net.BindException: Address already in use',
    `12:00:01 INFO  Server - starting
Exception in thread "main" java.lang.IllegalStateException: cannot start
${Array.from({ length: 30 }, (_, i) => `\tat com.shop.Server.run${i}(Server.java:${i})`).join('\n')}
Caused by: java.net.BindException: Address already in use
\tat java.base/sun.nio.ch.Net.bind0(Native Method)
\t... 12 more`,
    ['\tat com.shop.Server.run0(Server.java:0)', 'Caused by: java.net.BindException: Address already in use'],
  ],
  [
    'Rust',
    "thread 'main' panicked at src/main.rs:4:5: no data folder",
    `thread 'main' panicked at src/main.rs:4:5:
no data folder
note: run with \`RUST_BACKTRACE=1\` environment variable to display a backtrace`,
    ['no data folder'],
  ],
  [
    'a log with colours',
    'TypeError: x is not a function',
    '\u001b[32minfo\u001b[39m up\n\u001b[31mTypeError: x is not a function\u001b[39m\n    at run (/srv/a.js:1:1)',
    ['    at run (/srv/a.js:1:1)'],
  ],
];

describe('explainLog', () => {
  it.each(logs)('finds the error of %s, with the lines that show its location', (_, why, log, contains) => {
    const explained = explainLog(log.split('\n'));
    expect(explained.why).toBe(why);
    expect(explained.lastLines).toEqual(expect.arrayContaining([...contains]));
    expect(explained.lastLines.length).toBeLessThanOrEqual(USEFUL_LINES_MAX);
    expect(explained.lastLines.join('\n')).not.toMatch(/node:internal|Node\.js v|^$/m);
    // The same lines must be chosen again when a stored run is checked.
    expect(explainLog(explained.lastLines)).toEqual(explained);
  });

  it('returns the last lines if the log contains no error', () => {
    const lines = Array.from({ length: 30 }, (_, i) => `12:00:${i} GET /kv/${i}`);
    expect(explainLog([...lines, ''])).toEqual({ lastLines: lines.slice(-USEFUL_LINES_MAX) });
    expect(explainLog([])).toEqual({ lastLines: [] });
  });

  it('ignores an error that other output follows', () => {
    const lines = [
      'Error: connect ECONNREFUSED 127.0.0.1:5432',
      '    at TCPConnectWrap.afterConnect',
      'again',
      'connected',
      'ready',
      'serving',
    ];
    expect(explainLog(lines)).toEqual({ lastLines: lines });
  });

  it('describes how the node ended', () => {
    expect(['exit code 1', 'SIGSEGV'].map(describeExit)).toEqual(['exited with code 1', 'was ended by SIGSEGV']);
    expect(describeExit('an unknown exit status')).toBe('ended with an unknown exit status');
  });
});

it('finds an error of Node that refers to itself', () => {
  const error = new Error('read ECONNRESET');
  const printed = inspect(Object.assign(error, { client: { error } }));
  expect(explainLog(printed.split('\n')).why).toContain('Error: read ECONNRESET');
});
