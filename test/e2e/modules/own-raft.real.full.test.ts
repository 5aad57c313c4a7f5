/** The examples in docs/examples/own-raft, built and run as docs/guides/raft.md says. */
import { execFileSync } from 'node:child_process';
import { cpSync, readFileSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { afterAll, beforeAll, describe, expect, it } from 'vitest';
import { hasProgram } from '../../../nodes/test-support/programs.ts';
import { latestRun, runCli } from '../support/cli.ts';
import { makeProject, repository } from '../support/own-project.ts';

const goSettings = ['GO111MODULE=off', 'GOPATH=/usr/share/gocode'];
const libraries = ['github.com/hashicorp/raft-boltdb', 'go.etcd.io/etcd/raft', 'go.etcd.io/bbolt'];
const hasGo = hasProgram('env', [...goSettings, 'go', 'list', ...libraries]);

const folder = makeProject();
const project = folder.path;
afterAll(() => folder.remove());
cpSync(join(repository, 'docs/examples/own-raft'), project, { recursive: true });

const readVerdict = () => JSON.parse(readFileSync(join(latestRun(project), 'verdict.json'), 'utf8'));

const bugs: Record<string, [bug: string, checker: string, message: RegExp][]> = {
  hashicorp: [
    ['term-in-memory', 'raft-safety', /came back in term 0/],
    ['late-log-writes', 'raft-safety', /came back without it/],
    ['snapshot-not-copied', 'raft-safety', /state/],
  ],
  etcd: [
    ['vote-not-saved', 'raft-safety', /with no vote/],
    ['snapshot-not-restored', 'raft-safety', /state/],
    ['local-reads', 'linearizability', /read/],
  ],
};

describe.skipIf(!hasGo).each(['hashicorp', 'etcd'] as const)('the example for the library of %s', (library) => {
  beforeAll(() => void execFileSync('env', [...goSettings, 'go', 'build', '-o', 'server'], { cwd: join(project, library) }));

  it('has a tracer of under 100 lines', () => {
    expect(readFileSync(join(project, library, 'tracer.go'), 'utf8').split('\n').length).toBeLessThan(100);
  });

  it('passes when a node starts from its snapshot, and then needs that of the leader', async () => {
    const suite = readFileSync(join(project, library, 'suite.yaml'), 'utf8');
    const kill = '{ kind: kill, target: n1, on: { event: store-snapshot, match: { node: n1 }, occurrence: 2 } }';
    writeFileSync(join(project, library, 'directed.yaml'), suite.replace(/^nemesis: .*/m, `nemesis: { schedule: [${kill}] }`));
    const { code, stdout, stderr } = await runCli(project, 'run', `${library}/directed.yaml`, '--seed', '1', '--time-limit', '20s');
    expect(code, stdout + stderr).toBe(0);
    const { results, sometimes } = readVerdict();
    expect(sometimes).toEqual({ 'a follower installs a snapshot': true, 'a node starts from a snapshot': true });
    for (const rule of ['election-safety', 'log-matching', 'state-machine-safety', 'recovery', 'monotonic'])
      expect(results['raft-safety'].rules[rule], rule).toBeGreaterThan(0);
  });

  it.each(bugs[library] ?? [])('finds the bug %s with %s', async (bug, checker, message) => {
    // A finding of raft-safety ends the run, so a slow machine can be given much time.
    const timeoutFactor = checker === 'raft-safety' ? ['--stop-on-violation', '--time-limit', '120s'] : [];
    const { code, stdout, stderr } = await runCli(project, 'run', `${library}/bugs.yaml`, '--grep', bug, ...timeoutFactor);
    expect(code, stdout + stderr).toBe(0);
    const { results } = readVerdict();
    expect(results[checker].findings.map((finding: { message: string }) => finding.message).join('\n')).toMatch(message);
    // Clients do not notice this one.
    if (bug === 'vote-not-saved') expect(results.linearizability.verdict).toBe('valid');
  });
});
