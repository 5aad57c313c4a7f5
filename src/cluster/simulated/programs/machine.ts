/** What a program can learn about its machine: a plain, idle one. Figures that would differ between runs are constants. */
import { constants } from 'node:os';

const KIB = 1024;
const MIB = KIB * KIB;
const GIB = MIB * KIB;
const memory = { total: 8 * GIB, free: 4 * GIB, rss: 64 * MIB, heapTotal: 32 * MIB, heapUsed: 16 * MIB, heapLimit: 2 * GIB };
const HOME = '/home/node';
const RELEASE = '6.0.0';

export function osFacts(uptimeUs: () => number): object {
  const loopback = { address: '127.0.0.1', netmask: '255.0.0.0', family: 'IPv4', mac: '00:00:00:00:00:00', internal: true };
  return {
    hostname: () => 'localhost',
    release: () => RELEASE,
    version: () => 'simulated',
    tmpdir: () => '/tmp',
    homedir: () => HOME,
    userInfo: () => ({ uid: 1000, gid: 1000, username: 'node', homedir: HOME, shell: null }),
    availableParallelism: () => 1,
    cpus: () => [{ model: 'simulated', speed: 1000, times: { user: 0, nice: 0, sys: 0, idle: 0, irq: 0 } }],
    totalmem: () => memory.total,
    freemem: () => memory.free,
    loadavg: () => [0, 0, 0],
    getPriority: () => constants.priority.PRIORITY_NORMAL,
    uptime: () => uptimeUs() / 1e6,
    networkInterfaces: () => ({ lo: [{ ...loopback, cidr: '127.0.0.1/8' }] }),
  };
}

export function processFacts(boot: { readonly global: typeof globalThis }): object {
  const { rss, heapTotal, heapUsed } = memory;
  const own = <T extends object>(fields: T): T => Object.assign(new boot.global.Object(), fields);
  const none = (): unknown[] => new boot.global.Array();
  return {
    ...Object.fromEntries(['getuid', 'geteuid', 'getgid', 'getegid'].map((name) => [name, () => 1000])),
    getgroups: () => boot.global.Array.of(1000),
    memoryUsage: Object.assign(() => own({ rss, heapTotal, heapUsed, external: MIB, arrayBuffers: MIB }), { rss: () => rss }),
    availableMemory: () => memory.free,
    constrainedMemory: () => 0,
    cpuUsage: () => own({ user: 0, system: 0 }),
    resourceUsage: () => own({ ...zeros(process.resourceUsage()), maxRSS: rss / KIB }),
    getActiveResourcesInfo: none,
    _getActiveHandles: none,
    _getActiveRequests: none,
  };
}

/** Libraries ask the report which C library the machine has. */
export function processReport(): object {
  return { header: { glibcVersionRuntime: '2.36', glibcVersionCompiler: '2.28' }, sharedObjects: [] };
}

export function heapFacts(v8: typeof import('node:v8')): object {
  const { heapTotal: total, heapUsed: used, heapLimit: limit } = memory;
  return {
    getHeapStatistics: () => ({
      ...zeros(v8.getHeapStatistics()),
      total_heap_size: total,
      total_physical_size: total,
      used_heap_size: used,
      heap_size_limit: limit,
      total_available_size: limit - used,
    }),
    getHeapSpaceStatistics: () => [
      { space_name: 'old_space', space_size: total, space_used_size: used, space_available_size: total - used, physical_space_size: total },
    ],
    getHeapCodeStatistics: () => zeros(v8.getHeapCodeStatistics()),
  };
}

function zeros(figures: object): object {
  return Object.fromEntries(Object.keys(figures).map((key) => [key, 0]));
}

const limit = (name: string, value: string, unit: string): string => `${name.padEnd(26)}${value.padEnd(21)}${value.padEnd(21)}${unit}\n`;
const kibLines = (figures: Readonly<Record<string, number>>): string =>
  Object.entries(figures)
    .map(([name, bytes]) => `${name}:\t${String(bytes / KIB).padStart(8)} kB\n`)
    .join('');

const ofProcess: Readonly<Record<string, string | readonly string[]>> = {
  limits: `${limit('Limit', 'Soft Limit', 'Units').replace(/(Soft.*)Soft/, '$1Hard')}${limit('Max open files', '1048576', 'files')}`,
  status: `Name:\tnode\nState:\tR (running)\n${kibLines({ VmSize: GIB, VmRSS: memory.rss, VmData: 2 * memory.rss })}Threads:\t1\n`,
  stat: `1 (node) R${' 0'.repeat(49)}\n`,
  statm: `${GIB / 4096} ${memory.rss / 4096} 0 0 0 0 0\n`,
  comm: 'node\n',
  cgroup: '0::/\n',
  mountinfo: '1 0 8:1 / / rw,relatime - ext4 /dev/sda1 rw\n',
  fd: ['0', '1', '2'],
};

/** The text of each file in /proc, and the names in each of its folders. */
const procFiles: ReadonlyMap<string, string | readonly string[]> = new Map([
  ...['self', '1'].flatMap((name) => [
    [`/proc/${name}`, Object.keys(ofProcess)] as const,
    ...Object.entries(ofProcess).map(([file, content]) => [`/proc/${name}/${file}`, content] as const),
  ]),
  ...[0, 1, 2].flatMap((descriptor) => ['self', '1'].map((name) => [`/proc/${name}/fd/${descriptor}`, ''] as const)),
  ['/proc/meminfo', kibLines({ MemTotal: memory.total, MemFree: memory.free, MemAvailable: memory.free })],
  ['/proc/cpuinfo', 'processor\t: 0\nmodel name\t: simulated\n\n'],
  ['/proc/loadavg', '0.00 0.00 0.00 1/1 1\n'],
  ['/proc/version', `Linux version ${RELEASE} simulated\n`],
]);

/** A file of /proc or /sys: its text, the names in a folder, `null` if a plain machine may lack it, and undefined if it is not simulated. */
export function machineFile(path: string): string | readonly string[] | null | undefined {
  const isOptional = /^\/(sys\/(fs(\/cgroup(\/|$)|$)|class(\/dmi(\/|$)|$))|proc\/(self\/exe|sys(\/fs(\/binfmt_misc(\/.*)?)?)?)$)/.test(
    path,
  );
  return procFiles.get(path) ?? (isOptional ? null : undefined);
}
