/** One durable node with a log, and two tasks: a compaction, and a backup that runs beside the writes. */
import { writeSmallSystem } from './small-system.ts';

type Bug =
  | 'none'
  | 'not-durable'
  | 'removes-log-first'
  | 'needs-whole-copy'
  | 'rewrites-log-at-start'
  | 'hangs-once'
  | 'hangs-on-fuse'
  | 'crashes-in-overlap'
  | 'drops-in-overlap'
  | 'answers-late';

const atStart = `
  const FUSE_SUPER_MAGIC = 0x65735546;
  const path = (name) => dataFolder + '/' + name;
  const entry = (key, value) => '<' + JSON.stringify(key) + '=' + JSON.stringify(value) + '>';
  const everything = () => [...store].map(([key, value]) => entry(key, value)).join('');
  const syncFolder = () => fs.fsyncSync(fs.openSync(dataFolder));
  if (bug === 'needs-whole-copy' && fs.existsSync(path('log.tmp'))) throw new Error('a compaction was interrupted');
  let log = fs.openSync(path('log'), 'a+');
  for (const [, key, value] of fs.readFileSync(log, 'utf8').matchAll(/<([^<>\\0]+)=([^<>\\0]+)>/g)) store.set(JSON.parse(key), JSON.parse(value));
  if (bug === 'rewrites-log-at-start') {
    fs.ftruncateSync(log);
    fs.writeSync(log, everything());
  }
  fs.fsyncSync(log);
  syncFolder();
  let isBackingUp = false;
  let isHung = false;
  let overlapCount = 0;
  let writeCount = 0;

  function compact() {
    if (bug === 'hangs-once' && !fs.existsSync(__filename + '.hung')) {
      fs.writeFileSync(__filename + '.hung', '');
      isHung = true;
    }
    if (bug === 'hangs-on-fuse' && fs.statfsSync(dataFolder).type === FUSE_SUPER_MAGIC) isHung = true;
    if (bug === 'removes-log-first') fs.unlinkSync(path('log'));
    fs.writeFileSync(path('log.tmp'), everything(), { flush: true });
    fs.renameSync(path('log.tmp'), path('log'));
    syncFolder();
    fs.closeSync(log);
    log = fs.openSync(path('log'), 'a');
  }

  async function backUp(response) {
    const answer = (status, body) => response.writeHead(status, { 'content-type': 'application/json' }).end(JSON.stringify(body));
    if (isBackingUp) overlapCount += 1;
    if (overlapCount === 100 && bug === 'crashes-in-overlap') throw new Error('two backups');
    if (isBackingUp && bug === 'drops-in-overlap') return;
    if (isBackingUp) return setTimeout(answer, bug === 'answers-late' ? 25_000 : 0, 409, {});
    isBackingUp = true;
    const countBefore = writeCount;
    await fs.promises.writeFile(path('backup'), everything());
    const file = await fs.promises.open(path('backup'));
    await file.sync();
    await file.close();
    isBackingUp = false;
    answer(200, { writesMeanwhile: writeCount - countBefore });
  }`;

const atOperation = `
  if (request.url === '/backup') return void backUp(response);
  if (request.url === '/compact') {
    compact();
    return response.end('{}');
  }
  const asked = JSON.parse(decodeURIComponent(request.url.slice(1)));
  if (asked.f === 'write') {
    fs.writeSync(log, entry(asked.key, asked.value));
    fs.fsyncSync(log);
    writeCount += 1;
  }`;

/** Returns the name of its suite. */
export function writeTaskStore(folder: string, bug: Bug, suite: object = {}): string {
  const fields = `
    durable: ${bug !== 'not-durable'},
    operations: ['read', 'write'],
    ...(${bug.startsWith('hangs')} && { readStatus: () => ({ hasReplica: true }) }),
    faults: {
      compaction: { description: 'rewrites the log', purpose: 'compaction', begin: { method: 'POST', path: '/compact' } },
      ...(${bug !== 'needs-whole-copy'} && { backup: { description: 'copies the data', isInstant: true, mayOverlap: true, timeoutMs: 30_000, begin: { method: 'POST', path: '/backup' } } }),
    },`;
  const workload = { name: 'register', keys: 5, mix: { read: 70, write: 30 } };
  const usual = {
    nemesis: { scenarios: true },
    timeLimit: undefined,
    workload,
    rate: 60,
    attemptTimeout: '20s',
    operationTimeout: '20s',
  };
  const system = { atStart: `const bug = '${bug}'; ${atStart}`, atOperation, atStatus: 'if (isHung) return', fields };
  writeSmallSystem(folder, 'store', system, { ...usual, ...suite });
  return 'store.yaml';
}
