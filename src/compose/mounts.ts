/** The volumes, tmpfs folders, secrets and configs of a service. */
import { statSync } from 'node:fs';
import { posix } from 'node:path';
import { didYouMean, type Mount, orUndefined } from '../core/index.ts';
import type { Field } from './field.ts';

/** Of two mounts at one target, the later one counts if both are in one list. Docker refuses all others. */
export function parseMounts(service: Field, root: Field): Mount[] {
  const mounts = new Map<string, { key: string; mount: Mount }>();
  for (const key of ['volumes', 'tmpfs', 'secrets', 'configs']) {
    for (const item of key === 'tmpfs' ? service.at(key).oneOrMore() : service.at(key).items()) {
      const mount = key === 'volumes' ? volumeOf(item, root) : key === 'tmpfs' ? tmpfsOf(item) : grantOf(item, root, key);
      if (!mount.target.startsWith('/')) item.fail(`expected an absolute path in the container, got "${mount.target}"`);
      const target = posix.resolve(mount.target);
      if ((mounts.get(target)?.key ?? key) !== key) item.fail(`expected one mount at ${target}, got two`);
      mounts.set(target, { key, mount: { ...mount, target } });
    }
  }
  return [...mounts.values()].map(({ mount }) => mount);
}

function volumeOf(item: Field, root: Field): Mount {
  const { type, source, target, isReadOnly } = item.isMap ? longVolume(item) : shortVolume(item);
  const common = { target, ...(isReadOnly && { isReadOnly }) };
  if (type === 'tmpfs') return { type, ...common };
  if (type === 'bind') return { type, source: bindSource(item, source ?? item.at('source').expected('a path')), ...common };
  if (type !== 'volume') item.refuse(`a mount of the type "${type}"`);
  if (type !== 'volume' || source === undefined) return { type: 'volume', ...common };
  const ownName = declared(item, root, 'volumes', source).checked('volume').at('name').optionalText();
  // Volumes with the same `name` are one volume.
  const same =
    ownName === undefined
      ? undefined
      : root
          .at('volumes')
          .entries()
          .find(([, other]) => other.at('name').optionalText() === ownName);
  return { type, name: same?.[0] ?? source, ...common };
}

type Volume = { type: string; source: string | undefined; target: string; isReadOnly: boolean };

function longVolume(item: Field): Volume {
  item.checked('mount').at('volume').checked('volumeOptions');
  const isReadOnly = item.at('read_only').given?.flag() === true;
  return { type: item.at('type').text(), source: item.at('source').optionalText(), target: item.at('target').text(), isReadOnly };
}

function shortVolume(item: Field): Volume {
  // Compose takes one letter before a colon for a Windows drive, and does not split inside ${...}.
  const form = /^(?!\p{L}:|.:$|.*\$\{)(?:([^:]+):)?([^:]+)(?::([^:]+))?$/u;
  const [, source, target = '', modes = ''] = item.match(form, '[SOURCE:]TARGET[:MODE], with a source of more than one letter');
  const options = modes.split(',');
  if (options.includes('nocopy')) item.refuse('"nocopy"');
  return {
    type: /^[./~]/.test(source ?? '') ? 'bind' : 'volume',
    source,
    target,
    isReadOnly: options.lastIndexOf('ro') > options.lastIndexOf('rw'),
  };
}

/** Through the kernel's folders and through sockets, a service would act on this machine. */
function bindSource(field: Field, path: string): string {
  const source = field.hostPath(path);
  const isOfHost = /^\/(?:proc|sys|dev)(?:\/|$)|^\/(?:var|(?:var\/)?run)?$|\.sock(?:et)?$/.test(source);
  if (isOfHost || orUndefined(() => statSync(source).isSocket())) field.refuse(`a bind mount of ${source}`);
  return source;
}

function tmpfsOf(item: Field): Mount {
  const [target = '', ...options] = item.text().split(/(?<=^[^:]*):|(?<=:.*),/);
  return { type: 'tmpfs', target, ...(options.lastIndexOf('ro') > options.lastIndexOf('rw') && { isReadOnly: true }) };
}

function grantOf(item: Field, root: Field, kind: string): Mount {
  const name = (item.isMap ? item.checked('grant').at('source') : item).text();
  const path = (item.isMap ? item.at('target').optionalText() : undefined) ?? name;
  const common = { target: posix.resolve(kind === 'secrets' ? '/run/secrets' : '/', path), isReadOnly: true } as const;
  const definition = declared(item, root, kind, name).checked('secret');
  const [file, variable, content] = ['file', 'environment', 'content'].map((key) => definition.at(key).given);
  // `checked` has refused an external one.
  if (definition.at('external').isMap || definition.at('external').given?.flag()) return { type: 'tmpfs', ...common };
  if ([file, variable, content].filter(Boolean).length !== 1) definition.fail('expected exactly one of file, environment and content');
  if (file !== undefined) return { type: 'bind', source: bindSource(file, file.text()), ...common };
  const mode = item.isMap ? item.at('mode').given : undefined;
  if (mode && Number.parseInt(mode.scalar(), typeof mode.value === 'string' ? 8 : 10) & 0o111) mode.refuse('an executable "mode"');
  const text = variable === undefined ? definition.at('content').text() : variable.source.variables.get(variable.text());
  return {
    type: 'text',
    text: text || definition.fail(`expected a value for ${variable ? `the variable ${variable.text()}` : 'content'}`),
    ...common,
  };
}

/** The definition, at the top of the file, of what `user` refers to. */
export function declared(user: Field, root: Field, kind: string, name: string): Field {
  const definitions = new Map(root.at(kind).entries());
  return (
    definitions.get(name) ?? user.fail(`expected one of the file's ${kind}, got "${name}"${didYouMean(name, [...definitions.keys()])}`)
  );
}
