/** What `run` accepts or finds, `doctor` accepts or finds too. */
import { execFileSync } from 'node:child_process';
import { writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { afterAll, expect, it } from 'vitest';
import { hasProgram } from '../../../nodes/test-support/programs.ts';
import { canSetClocks, realCapabilities } from '../../../src/cluster/local/index.ts';
import { canUseNamespaces } from '../../../src/cluster/namespaces/index.ts';
import { makeFolder, runBuilt } from '../support/cli.ts';
import { writeSmallSystem } from '../support/small-system.ts';

const folder = makeFolder();
afterAll(() => folder.remove());

const inMemory = "operations: ['read', 'write'], tolerates: (kind) => kind.startsWith('clock')";

async function doctor(system: Parameters<typeof writeSmallSystem>[2], suite: object = {}, ...args: string[]) {
  writeSmallSystem(folder.path, 'mine', system, suite);
  const { code, stdout, stderr } = await runBuilt(folder.path, 'doctor', 'mine.yaml', ...args);
  return { code, output: stdout + stderr };
}

it('accepts followers that only forward', async () => {
  const atOperation = `if (process.env.PRIMARY) return void fetch('http://' + process.env.PRIMARY + request.url)
    .then((answer) => answer.text()).then((text) => response.setHeader('content-type', 'application/json').end(text), () => response.destroy())`;
  const fields = `${inMemory}, launch: (start) => ({ ...small.launch(start), env: { PRIMARY: start.peers.n1 ?? '' } })`;
  const { code, output } = await doctor({ atOperation, fields }, { nodes: 3 });
  expect(output).toContain('ok    the nodes reach each other through their links');
  expect(code, output).toBe(0);
});

const hasGoClocks = hasProgram('go', ['version']) && canSetClocks() === true && process.arch === 'x64';

it.skipIf(!hasGoClocks)("changes an idle Go server's clock", async () => {
  // The server reads its clock only for an order.
  const source = `package main
    import ("net"; "os"; "strings"; "time")
    func main() {
      listener, _ := net.Listen("tcp", "127.0.0.1:" + os.Args[1])
      for {
        connection, _ := listener.Accept()
        go func() {
          defer connection.Close()
          for request := make([]byte, 4096); ; {
            if _, err := connection.Read(request); err != nil { return }
            if strings.HasPrefix(string(request), "POST") { println(time.Now().Unix()) }
            connection.Write([]byte("HTTP/1.1 200 OK\\r\\ncontent-length: 2\\r\\n\\r\\n[]"))
          }
        }()
      }
    }`;
  writeFileSync(join(folder.path, 'main.go'), source);
  execFileSync('go', ['build', '-o', 'server', 'main.go'], { cwd: folder.path, env: { ...process.env, CGO_ENABLED: '0' } });
  const application = {
    name: 'shop',
    services: { api: { command: './server {port}' } },
    actions: { order: { service: 'api', request: 'POST /orders' } },
    invariants: { 'nothing is late': { always: { service: 'api', request: 'GET /late' } } },
  };
  writeFileSync(join(folder.path, 'shop.yaml'), JSON.stringify(application));
  const { stdout, stderr } = await runBuilt(folder.path, 'doctor', '--system', './shop.yaml');
  expect(stdout + stderr).toContain('ok    clock faults affect the nodes');
});

const hasDisks = canUseNamespaces() === true && realCapabilities({ privateNamespaces: true }).separateDisks?.() === true;

it.skipIf(!hasDisks).each([
  ['exits', 'process.exit(1)', /exited with code 1 while it started again/],
  ['hangs', 'return setInterval(() => {}, 1000)', /was not ready within/],
])('reports a node that %s for want of an fsync as a finding about the program', async (_, fails, how) => {
  const atStart = `if (!fs.existsSync(dataFolder + '/id')) fs.writeFileSync(dataFolder + '/id', 'one');
    fs.fsyncSync(fs.openSync(dataFolder, 'r'));
    if (fs.readFileSync(dataFolder + '/id', 'utf8') !== 'one') { console.error('the id is empty'); ${fails}; }`;
  const fields = "operations: ['read', 'write'], tolerates: (kind) => kind === 'power-cut'";
  const { code, output } = await doctor({ atStart, fields }, { readyTimeout: '5s' }, '--world', 'namespaces');
  expect(output).toMatch(/^found a node does not come back after power-cut\n.*\n +the id is empty/m);
  expect(output).toMatch(how);
  expect(code, output).toBe(1);
});
