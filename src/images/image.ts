import { readFileSync } from 'node:fs';
import { constants } from 'node:os';
import { join, resolve } from 'node:path';
import * as z from 'zod';
import { badInput, defined, didYouMean, orUndefined } from '../core/index.ts';
import { resolveInImage } from './layers.ts';
import { checkPlatform, parse } from './manifests.ts';
import { badImage } from './references.ts';

/** An unpacked image. Plain JSON, so it can cross a process boundary. */
export interface Image {
  /** As given. */
  readonly reference: string;
  /** `sha256:...`, of the platform's manifest; for a `docker save` archive without one, of the config. */
  readonly digest: string;
  /** The absolute folder of the unpacked tree, in the cache. Nothing may change it. */
  readonly root: string;
  readonly entrypoint: readonly string[];
  readonly command: readonly string[];
  readonly env: Readonly<Record<string, string>>;
  readonly workingDir?: string;
  readonly user?: string;
  /** A name like `SIGINT` or `SIGRTMIN+3`. */
  readonly stopSignal?: string;
  /** Absolute, without a slash at the end, like `workingDir`. */
  readonly volumes: readonly string[];
  /** Ascending. */
  readonly tcpPorts: readonly number[];
  /** `withinMs` is the start period and one interval for each retry. */
  readonly healthCheck?: { readonly command: readonly string[]; readonly withinMs: number; readonly timeoutMs?: number };
  /** From the tar headers, for each of `volumes` and `workingDir` that exists, after following links inside the image. */
  readonly owners: Readonly<Record<string, { readonly uid: number; readonly gid: number }>>;
}

/** What the config of an image says. */
export type Settings = Omit<Image, 'reference' | 'digest' | 'root' | 'owners'>;

export interface ImageUser {
  readonly uid: number;
  readonly gid: number;
  readonly name?: string;
  readonly home: string;
  /** Completes "runs as app (999), ...". */
  readonly why: string;
}

const text = z.string().nullish();
const count = z.number().nullish();
const words = z.union([z.array(z.string()), z.string().transform((word) => [word])]).nullish();
const keys = z.record(z.string(), z.unknown()).nullish();
const health = z.object({ Test: words, Interval: count, StartPeriod: count, Retries: count, Timeout: count }).nullish();
const launch = { Entrypoint: words, Cmd: words, Env: words, Shell: words, WorkingDir: text, User: text, StopSignal: text };
const configSchema = z.object({
  os: z.string(),
  architecture: z.string(),
  rootfs: z.object({ diff_ids: words }),
  config: z.object({ ...launch, Volumes: keys, ExposedPorts: keys, Healthcheck: health }).nullish(),
});

export function readConfig(bytes: Buffer): { settings: Settings; diffIds: readonly string[] } {
  const { os, architecture, rootfs, config } = parse(configSchema, bytes, 'image config');
  checkPlatform(`${os}/${architecture}`);
  const { Entrypoint, Cmd, Env, Shell, WorkingDir, User, StopSignal, Volumes, ExposedPorts, Healthcheck } = config ?? {};
  const [kind, ...test] = Healthcheck?.Test ?? [];
  const command = kind === 'CMD-SHELL' ? [...(Shell?.length ? Shell : ['/bin/sh', '-c']), ...test] : kind === 'CMD' ? test : [];
  // Durations are nanoseconds, and zero stands for Docker's default.
  const withinMs = Math.ceil(((Healthcheck?.StartPeriod || 0) + (Healthcheck?.Retries || 3) * (Healthcheck?.Interval || 30e9)) / 1e6);
  const timeoutMs = Math.ceil((Healthcheck?.Timeout || 0) / 1e6);
  const settings = {
    entrypoint: Entrypoint ?? [],
    command: Cmd ?? [],
    env: Object.fromEntries((Env ?? []).filter((pair) => pair.indexOf('=') > 0).map((pair) => pair.split(/=(.*)/s))),
    volumes: [...new Set(Object.keys(Volumes ?? {}).map((path) => resolve('/', path)))],
    tcpPorts: [...new Set(Object.keys(ExposedPorts ?? {}).flatMap(parseExposedPorts))].sort((a, b) => a - b),
    ...defined({
      workingDir: WorkingDir ? resolve('/', WorkingDir) : undefined,
      user: User || undefined,
      stopSignal: StopSignal ? signalName(StopSignal) : undefined,
      healthCheck: command.length > 0 ? { command, withinMs, ...(timeoutMs > 0 && { timeoutMs }) } : undefined,
    }),
  };
  return { settings, diffIds: rootfs.diff_ids ?? [] };
}

function parseExposedPorts(exposed: string): number[] {
  const [, first, last = first] = /^(\d+)(?:-(\d+))?(?:\/tcp)?$/i.exec(exposed) ?? [];
  return Array.from({ length: Math.min(Number(last), 65_535) - Number(first) + 1 }, (_, offset) => Number(first) + offset);
}

function signalName(given: string): string {
  const number = Number(given);
  if (number >= 34 && number <= 64) return number === 34 ? 'SIGRTMIN' : `SIGRTMIN+${number - 34}`;
  const name =
    Object.entries(constants.signals).find(([, value]) => value === number)?.[0] ?? given.toUpperCase().replace(/^(SIG)?/, 'SIG');
  if (name in constants.signals || /^SIGRT(MIN(\+\d+)?|MAX(-\d+)?)$/.test(name)) return name;
  throw badImage(`expected a stop signal like SIGINT, found "${given}"`);
}

/**
 * The user that a container runs as: `given` (name, uid, name:group or uid:gid); else the image's `User`; else a non-root owner of a volume,
 * then of the working folder; else root. Entrypoints that start as root change to that owner, which a container with one mapped id cannot do.
 */
export function userOf(image: Image, given?: string): ImageUser {
  const users = readAccountRows(image, '/etc/passwd');
  const describe = (uid: number, why: string, gid: number, row = users.find((user) => Number(user[2]) === uid)): ImageUser => ({
    uid,
    gid: row === undefined ? gid : Number(row[3]),
    ...defined({ name: row?.[0] }),
    home: row?.[5] || '/',
    why,
  });
  const wanted = given || image.user;
  if (wanted !== undefined) {
    const idOf = (name: string, file: string): [id: number, row?: string[]] => {
      if (/^\d{0,10}$/.test(name)) return [Number(name)];
      const rows = readAccountRows(image, file);
      const row = rows.find(([first]) => first === name);
      if (row !== undefined) return [Number(row[2]), row];
      const hint = didYouMean(
        name,
        rows.map(([first = '']) => first),
      );
      throw badInput(
        'unknown-user',
        `expected "${name}" in ${file} of ${image.reference}, found no such name${hint || '.'} Give a numeric id`,
      );
    };
    const [name = '', group] = wanted.split(/:(.*)/s);
    const [uid, row] = idOf(name, '/etc/passwd');
    const user = describe(uid, given ? 'the user that the service names' : 'the user that its image names', 0, row);
    return group ? { ...user, gid: idOf(group, '/etc/group')[0] } : user;
  }
  for (const path of [...image.volumes, image.workingDir ?? '']) {
    const { uid = 0, gid = 0 } = image.owners[path] ?? {};
    if (uid !== 0) return describe(uid, `the owner of its ${image.volumes.includes(path) ? 'volume' : 'working folder'} ${path}`, gid);
  }
  return describe(0, 'because its image names no other user', 0);
}

function readAccountRows({ root }: Image, file: string): string[][] {
  const lines = orUndefined(() => readFileSync(join(root, resolveInImage(root, file)), 'utf8').split('\n')) ?? [];
  return lines.map((line) => line.trim().split(':')).filter(([name, , id = '']) => !name?.startsWith('#') && /^\d+$/.test(id));
}
