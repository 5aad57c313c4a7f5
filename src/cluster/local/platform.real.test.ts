import { describe, expect, it } from 'vitest';
import type { NodeLaunch } from '../../core/index.ts';
import { canSetClocks } from './node-clocks.ts';
import { localCapabilities, onThisPlatform, requirePlatform } from './platform.ts';

describe('platforms', () => {
  it('supports Linux and macOS, and refuses others with advice', () => {
    requirePlatform('linux');
    requirePlatform('darwin');
    expect(() => requirePlatform('win32')).toThrow(
      expect.objectContaining({ code: 'platform-unsupported', message: expect.stringContaining('WSL') }),
    );
  });

  it('supports every fault on Linux, and elsewhere only those that it can prove', () => {
    const kinds = ['partition', 'delay', 'drop', 'duplicate', 'reorder', 'corrupt', 'hold', 'reset', 'kill', 'pause', 'power-cut'];
    expect(kinds.filter((kind) => localCapabilities('linux').can(kind) !== true)).toEqual([]);
    expect(kinds.filter((kind) => localCapabilities('darwin').can(kind) !== true)).toEqual(['pause', 'power-cut']);
    expect(localCapabilities('darwin').can('pause')).toContain('/proc');
  });

  it('changes the disk calls of processes only with strace', () => {
    for (const kind of ['slow-disk', 'failed-fsync']) {
      expect(localCapabilities('linux', { traces: () => true }).can(kind)).toBe(true);
      expect(localCapabilities('linux', { traces: () => 'not installed' }).can(kind)).toContain('strace');
      expect(localCapabilities('darwin', { traces: () => true }).can(kind)).toContain('Linux');
    }
  });

  it('changes the clocks of processes only with a C compiler', () => {
    expect(localCapabilities('linux', { setsClocks: () => true }).can('clock')).toBe(true);
    expect(canSetClocks('linux', '/usr/bin/cc')).toBe(true);
    expect(localCapabilities('darwin').can('clock')).toContain('needs Linux and a C compiler');
  });

  it('refuses on macOS a system whose nodes dial shared addresses, and no other', () => {
    const addresses = { n1: '127.0.0.1:1', n2: '127.0.0.1:2' };
    const given: Partial<NodeLaunch> = { node: 'n1', addresses, peers: { n2: '127.0.0.1:3' }, sidecars: { agent: { port: 4, addresses } } };
    const launch = (platform: NodeJS.Platform, argsOf: (node: NodeLaunch) => string[]) =>
      argsOf(onThisPlatform(given as NodeLaunch, 'store', platform));
    const reason = 'store uses `addresses`, which need Linux';
    expect(() => launch('darwin', (node) => Object.values(node.addresses))).toThrow(reason);
    expect(() => launch('darwin', (node) => [`${node.sidecars['agent']?.addresses['n2']}`])).toThrow(reason);
    expect(launch('darwin', (node) => [...Object.keys(node.addresses), ...Object.values(node.peers)])).toEqual(['n1', 'n2', '127.0.0.1:3']);
    expect(launch('linux', (node) => Object.values(node.addresses))).toEqual(Object.values(addresses));
  });

  it('gives the reason for a fault that only the simulated world supports', () => {
    expect(localCapabilities('linux').can('misdirected-write')).toContain('only the simulated world can');
  });
});
