import * as fs from 'node:fs';
import { join } from 'node:path';
import fc from 'fast-check';
import { describe, expect, it } from 'vitest';
import { resolveInImage, Tree } from './layers.ts';
import { contentsOf, detailsOf, useScratch } from './test-support/cache.ts';
import { type Entry, type Layer, tarOf } from './test-support/images.ts';

const scratch = useScratch();
const file = (path: string, content = ''): Entry => ({ path, content });

async function unpacked(...layers: Layer[]): Promise<string> {
  const work = fs.mkdtempSync(scratch('work-'));
  const tree = new Tree(join(work, 'root'), work);
  for (const layer of layers) {
    fs.writeFileSync(join(work, 'layer'), await tarOf(layer));
    await tree.apply(join(work, 'layer'));
  }
  tree.finish();
  return tree.root;
}

describe('layers', () => {
  const cases: [name: string, layers: Entry[][], expected: Record<string, string>][] = [
    [
      'whiteouts remove files and folders',
      [
        [file('a/x'), file('b'), file('c')],
        [file('.wh.a'), file('.wh.b'), file('no/.wh.x')],
      ],
      { c: '' },
    ],
    ['a whiteout spares its own layer', [[file('a/old')], [file('a/new'), file('.wh.a')]], { a: '/', 'a/new': '' }],
    [
      'a late opaque marker',
      [
        [file('a/b/old'), file('a/x')],
        [file('a/b/new'), file('a/.wh..wh..opq')],
      ],
      { a: '/', 'a/b': '/', 'a/b/new': '' },
    ],
    [
      'a file and a folder swap',
      [
        [file('a/x'), file('b')],
        [file('a', '1'), { path: 'b' }],
      ],
      { a: '1', b: '/' },
    ],
    [
      'entries and whiteouts below a link',
      [
        [file('usr/old'), { path: 'lib', symlink: '/usr' }],
        [file('lib/new'), file('lib/.wh.old')],
      ],
      { lib: '-> /usr', usr: '/', 'usr/new': '' },
    ],
    [
      'an opaque folder in place of a link spares the target',
      [
        [file('b/x'), { path: 'a', symlink: 'b' }],
        [file('a/.wh..wh..opq'), { path: 'a' }],
      ],
      { a: '/', b: '/', 'b/x': '' },
    ],
    ['a file replaces a link, not its target', [[file('b', '1'), { path: 'a', symlink: 'b' }], [file('a', '2')]], { a: '2', b: '1' }],
    ['a new file leaves its hard links alone', [[file('a', '1'), { path: 'b', hardLink: 'a' }], [file('a', '2')]], { a: '2', b: '1' }],
    [
      'devices and FIFOs are skipped, but replace',
      [
        [file('a')],
        [
          { path: 'a', type: 'fifo' },
          { path: 'b', type: 'character-device' },
          { path: 'c', hardLink: 'b' },
        ],
      ],
      {},
    ],
    ['names that climb stay inside', [[file('../../a', '1'), file('.wh..wh.plnk/7')]], { a: '1' }],
    [
      'long names',
      [[file('ü'.repeat(120)), { path: 'l', symlink: 'x'.repeat(200) }]],
      { ['ü'.repeat(120)]: '', l: `-> ${'x'.repeat(200)}` },
    ],
  ];
  it.each(cases)('%s', async (_, layers, expected) => {
    expect(contentsOf(await unpacked(...layers))).toEqual(expected);
  });

  it('keeps modes, times and hard links to a lower layer, and adds the bits of the owner', async () => {
    const mtime = new Date(1_234_567_000);
    const lower = [
      { path: 'd', mode: 0o1555, mtime },
      { ...file('d/f'), mode: 0o4111, mtime },
      { path: 'l', symlink: 'none', mtime },
    ];
    const root = await unpacked(lower, [{ path: 'd/g', hardLink: '/d/f' }]);
    const [d, f, g, l] = ['d', 'd/f', 'd/g', 'l'].map((name) => fs.lstatSync(join(root, name)));
    expect([d?.mode, f?.mode, g?.ino]).toEqual([0o41755, 0o104511, f?.ino]);
    expect([d?.mtime, f?.mtime, l?.mtime]).toEqual([mtime, mtime, mtime]);
  });

  it('reads an archive without padding and end marker, and refuses one that ends inside a file', async () => {
    const tar = await tarOf([file('a', 'x'.repeat(2000))]);
    expect(contentsOf(await unpacked(tar.subarray(0, 2512)))).toEqual({ a: 'x'.repeat(2000) });
    await expect(unpacked(tar.subarray(0, 1024))).rejects.toThrow('ends inside /a');
  });

  it.each<[Entry[], string]>([
    [[file('a/.wh...')], 'names no file'],
    [[file('.wh.')], 'names no file'],
    [[{ path: '.', symlink: 'a' }], 'its root is a symlink'],
    [[{ path: 'a', hardLink: 'none' }], 'hard link to none'],
    [[{ path: 'a', symlink: 'a' }, file('a/x')], 'a loop of links'],
    [[file('a/'.repeat(1100))], 'at most 2048 bytes in a path'],
  ])('refuses entries that make no sense (%#)', async (layer, message) => {
    await expect(unpacked(layer)).rejects.toThrow(message);
  });

  it('never touches what is outside, and does not depend on where whiteouts stand', async () => {
    fs.mkdirSync(scratch('outside/a'), { recursive: true });
    fs.writeFileSync(scratch('outside/b'), 'kept');
    const state = () => [
      detailsOf(scratch('outside')),
      ...['outside', 'outside/a', 'outside/b'].map((name) => fs.statSync(scratch(name)).ctimeMs),
    ];
    const before = state();
    const path = fc.constantFrom('a', 'b', 'a/a', 'a/b', 'b/a', 'a/a/b', '../../outside/b');
    const target = fc.constantFrom(scratch('outside'), scratch('outside/b'), '../../outside', '../../../outside', '..', '/b', 'a');
    const entry: fc.Arbitrary<Entry> = fc.oneof(
      fc.record({ path, mode: fc.constantFrom(0, 0o777) }),
      fc.record({ path, content: fc.constantFrom('1', '2') }),
      { weight: 2, arbitrary: fc.record({ path, symlink: target }) },
      fc.record({ path, hardLink: fc.constantFrom('a', 'a/b', '../../outside/b', scratch('outside/b')) }),
    );
    const whiteout = fc.tuple(fc.constantFrom('.', 'a', 'b', 'a/a'), fc.constantFrom('.wh.a', '.wh.b', '.wh..wh..opq'));
    const layer = fc.tuple(
      fc.array(entry, { maxLength: 4 }),
      fc.array(
        whiteout.map((parts) => file(parts.join('/'))),
        { maxLength: 2 },
      ),
    );
    const outcome = (layers: Entry[][]) => unpacked(...layers).then(detailsOf, () => 'refused');
    let acceptedCount = 0;
    const property = fc.asyncProperty(fc.array(layer, { minLength: 2, maxLength: 3 }), async (layers) => {
      const first = await outcome(layers.map(([entries, whiteouts]) => [...whiteouts, ...entries]));
      expect(await outcome(layers.map(([entries, whiteouts]) => [...entries, ...whiteouts.toReversed()]))).toEqual(first);
      expect(state()).toEqual(before);
      if (first !== 'refused') acceptedCount++;
    });
    await fc.assert(property, { numRuns: 80 * Number(process.env['FUZZ_ROUNDS'] ?? 1) });
    expect(acceptedCount).toBeGreaterThan(20);
  });
});

it('resolves paths as the container would', async () => {
  const links = { 'var/run': '/run', up: '../../..', 'usr/here': '.', loop: 'loop' };
  const root = await unpacked([file('f'), ...Object.entries(links).map(([path, symlink]) => ({ path, symlink }))]);
  const paths = ['/var/run/x', 'var/run/../y', '/up/up/etc/', '/usr/here/here', '/none/../var/run', '/f/x', ''];
  expect(paths.map((path) => resolveInImage(root, path))).toEqual(['/run/x', '/y', '/etc', '/usr', '/run', '/f/x', '/']);
  expect(() => resolveInImage(root, '/loop/x')).toThrow('a loop of links');
});
