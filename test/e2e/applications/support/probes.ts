/**
 * Compose projects whose service `probe` reports what a program can see. `see NAME COMMAND` prints the output of a shell command, and
 * `can NAME COMMAND` whether it succeeds. `await COMMAND` repeats one until it does, and `serve` ends the report.
 */
import { execaSync } from 'execa';
import { type Entry, type ImageSpec, programLayer } from '../../../../src/images/test-support/images.ts';

export interface Probe {
  readonly script: string;
  /** Further keys of the service `probe`. */
  readonly keys?: object;
  /** They have the image `plain` unless they name one. */
  readonly others?: Readonly<Record<string, object>>;
  /** Further keys at the top of the file. */
  readonly top?: object;
  readonly files?: Readonly<Record<string, string>>;
  /** Whether `probe` is stopped and started again once it serves. */
  readonly isRestarted?: true;
  /** The service with a health check. */
  readonly checked?: string;
}

const commands = {
  see: 'echo "seen $1: $(sh -c "$2" 2> /dev/null | xargs)"',
  can: 'sh -c "$2" > /dev/null 2>&1 && echo "seen $1: yes" || echo "seen $1: no"',
  await: 'until sh -c "$1" > /dev/null 2>&1; do sleep 0.05; done',
  serve: 'echo serving; exec httpd -f -p 80 -h /etc',
  addresses: 'nslookup -type=a "$1." | grep -A1 ^Name | sed -n "s/^Address: //p" | sort -u',
};

export function probeImages(): Record<'plain' | 'store' | 'entry', ImageSpec> {
  const applets = execaSync('busybox', ['--list'], { lines: true }).stdout.filter((name) => name !== 'busybox');
  const files: Entry[] = [
    { path: 'bin' },
    { path: 'bin/busybox', from: execaSync('which', ['busybox']).stdout },
    ...applets.map((name) => ({ path: `bin/${name}`, symlink: 'busybox' })),
    ...Object.entries(commands).map(([name, line]) => ({ path: `bin/${name}`, content: `#!/bin/sh\n${line}\n` })),
    { path: 'etc/passwd', content: 'root:x:0:0::/root:/bin/sh\napp:x:70:71::/home/app:/bin/sh\n' },
    { path: 'etc/group', content: 'root:x:0:\napp:x:71:\n' },
    { path: 'tmp', mode: 0o1777 },
    { path: 'data', uid: 70, gid: 71 },
    { path: 'data/seed', content: 'seed' },
  ];
  const layers = [programLayer(['busybox']), files];
  const config = { Env: ['PATH=/bin', 'KEPT=image', 'REPLACED=image'], Cmd: ['serve'] };
  return {
    plain: { layers, config },
    store: { layers, config: { ...config, Volumes: { '/data': {} } } },
    entry: { layers, config: { ...config, Entrypoint: ['env', 'ENTERED=yes'], WorkingDir: '/data' } },
  };
}

export function sh(script: string): { readonly command: string[] } {
  return { command: ['sh', '-c', script.replaceAll('$', '$$$$')] };
}

const server = (script = ':') => ({ ...sh(`${script}; exec serve`), expose: [80] });

export const probes: Readonly<Record<string, Probe>> = {
  process: {
    script: `see pid "echo $$"
      see parent "echo $PPID"
      see session 'cut -d" " -f5,6 /proc/1/stat'
      can first-command 'grep first-command /proc/1/cmdline'
      can log-of-pid-1 "test /proc/1/fd/1 -ef /proc/$$/fd/1"
      can other-processes 'pidof cat'
      sh -c 'sleep 999 & echo $! > /tmp/orphan'
      see parent-of-orphan 'cut -d" " -f4 /proc/$(cat /tmp/orphan)/stat'
      see ignored-signals 'grep SigIgn /proc/1/status'
      see input 'wc -c'
      see umask umask`,
  },
  init: {
    keys: { init: true, user: 'app', tty: true },
    script: `can is-pid-1 "test $$ = 1"
      see parent "echo $PPID"
      can log-of-pid-1 'readlink /proc/1/fd/1'
      test -t 1; see terminal "echo $?"`,
  },
  input: {
    keys: { stdin_open: true, tty: true },
    script: `can reach-end-of-input 'timeout 1 cat'`,
  },
  user: {
    keys: { user: 'app' },
    script: `see ids 'id -u; id -g'
      see home 'echo $HOME'
      can write-own-folder 'touch /data/new'
      can write-folder-of-root 'touch /bin/new'
      see owner 'stat -c %u /bin/busybox'`,
  },
  root: {
    script: `see ids 'id -u; id -g'
      see home 'echo $HOME'
      see folder pwd
      can chown 'touch /tmp/file; chown 70 /tmp/file'
      see new-owner 'stat -c %u /tmp/file'
      can tune-kernel 'test -w /proc/sys/kernel/hostname && echo other > /proc/sys/kernel/hostname'
      can devices 'ls /dev/null /dev/zero /dev/urandom /dev/shm /dev/pts/ptmx'
      can random-host-name 'hostname | grep -E "^[0-9a-f]{12}$"'`,
  },
  environment: {
    keys: { image: 'entry', env_file: 'vars', environment: { REPLACED: 'compose', FILLED: '$WORD', EMPTY: '', BRACES: '{port}' } },
    files: {
      vars: 'OF_FILE="a b"\nREPLACED=file\n',
      '.env': 'WORD=ab\n',
      'compose.override.yaml': 'services: { probe: { environment: { OVERRIDDEN: too } } }',
    },
    script: `for name in KEPT REPLACED FILLED EMPTY BRACES OF_FILE OVERRIDDEN WORD ENTERED LANG PATH; do see $name "env | grep ^$name= | tr a-z A-Z"; done
      see folder pwd`,
  },
  mounts: {
    keys: { volumes: ['own:/data', './site:/site:ro', './site/page:/page'], tmpfs: '/scratch', secrets: ['word'] },
    top: { volumes: { own: {} }, secrets: { word: { file: 'word' } } },
    files: { 'site/page': 'old', word: 'well' },
    script: `see new-volume 'ls /data'
      can write-read-only 'touch /site/new'
      see file-in-folder 'echo new > /page; cat /site/page'
      can remove-mounted-file 'rm /page'
      see tmpfs 'stat -f -c %T /scratch'
      see secret 'cat /run/secrets/word'`,
  },
  volume: {
    keys: { volumes: ['both:/seen:ro'], depends_on: ['writer'] },
    others: { writer: { ...server('echo new > /data/new; touch /tmp/own; exec 9> /data/lock; flock 9'), volumes: ['both:/data'] } },
    top: { volumes: { both: {} } },
    script: `await 'nc writer 80'
      see files 'ls /seen'
      see content 'cat /seen/new'
      can take-held-lock 'flock -n 9 9< /seen/lock'
      can write 'touch /seen/other'
      can unshared-file 'ls /tmp/own'`,
  },
  folders: {
    keys: { image: 'store', volumes: ['./site:/site'], depends_on: ['writer'] },
    others: {
      writer: {
        ...server('for at in data made media; do echo new > /$at/file; done'),
        image: 'store',
        volumes: ['./site/db:/data', './site/made:/made', './site/media:/media'],
      },
    },
    files: { 'site/old/file': 'old', 'site/db/file': 'old', 'site/media/file': 'old' },
    script: `await 'nc writer 80'
      see nested 'cat /site/media/file'
      see missing 'cat /site/made/file'
      see over-volume 'ls /site/db; cat /site/db/file'
      can rename-in-place 'cd /site; ls -i old > /tmp/before; mv old new; ls -i new | cmp /tmp/before'
      can rename-in-image 'ls -i /bin > /tmp/before; mv /bin /moved; PATH=/moved; mv /moved /bin; PATH=/bin; ls -i /bin | cmp /tmp/before'
      can rename-in-volume 'cd /data; mkdir a; touch a/file; ls -i a > /tmp/before; mv a b; ls -i b | cmp /tmp/before'
      see user-of-volume 'id -u'`,
  },
  names: {
    keys: { hostname: 'me', depends_on: ['my_web', 'apart'] },
    others: {
      my_web: { ...server(), hostname: 'inner', container_name: 'front', networks: { default: { aliases: ['shop.test'] } } },
      apart: { ...server(), networks: ['other'] },
    },
    top: { networks: { default: { internal: true }, other: { internal: true } } },
    script: `await 'nc my_web 80'
      see host-name 'hostname; echo $HOSTNAME; cat /etc/hostname'
      for name in my_web front shop.test; do see $name "wget -qO- http://$name/hostname"; done
      can own-address 'ip address show eth0 | grep "inet $(hostname -i)/"'
      can resolver 'grep 127.0.0.11 /etc/resolv.conf'
      see answers 'addresses my_web | wc -l'
      can name-with-network 'addresses front.names_default | grep .'
      can other-network 'addresses apart | grep .'
      can name-in-hosts 'grep my_web /etc/hosts'
      can localhost-of-other 'nc 127.0.0.1 80'`,
  },
  replicas: {
    keys: { depends_on: ['web'], volumes: ['both:/both'] },
    others: { web: { ...server('touch /data/$HOSTNAME; ls /data | wc -l > /both/$HOSTNAME'), scale: 2, volumes: ['both:/both', '/data'] } },
    top: { volumes: { both: {} } },
    script: `await 'test $(cat /both/* | wc -l) = 2'; await 'nc web 80'
      see addresses 'addresses web | wc -l'
      see container-names '(addresses replicas-web-1; addresses replicas-web-2) | sort -u | wc -l'
      can reverse-lookup 'nslookup $(addresses replicas-web-2) | grep "name = replicas-web-2"'
      see files-in-own-volumes 'cat /both/*'`,
  },
  order: {
    keys: { volumes: ['log:/log'], depends_on: { migrate: { condition: 'service_completed_successfully' } } },
    others: {
      db: {
        ...sh('echo started > /log/order; exec serve'),
        environment: { WORD: 'own' },
        working_dir: '/data',
        volumes: ['log:/log'],
        healthcheck: { test: 'sh /check', retries: 9999 },
        configs: ['check'],
      },
      migrate: { ...sh('echo migrated >> /log/order'), volumes: ['log:/log'], depends_on: { db: { condition: 'service_healthy' } } },
    },
    top: { volumes: { log: {} }, configs: { check: { file: 'check' } } },
    files: {
      check: `set -e; nc 127.0.0.1 80 < /dev/null; test ! -e /log/pid || exit 0
        echo $WORD $PWD > /log/settings; echo healthy >> /log/order; pgrep -o -f '^httpd' > /log/pid`,
    },
    checked: 'db',
    script: `see starts 'cat /log/order'
      see settings-of-check 'cat /log/settings'
      see pid-that-check-sees 'cat /log/pid'`,
  },
  restart: {
    keys: { restart: 'on-failure', tmpfs: '/scratch', volumes: ['/data'] },
    script: `if [ ! -e /again ]; then touch /again /scratch/file /data/file; setsid sleep 999 & exit 3; fi
      see pid "echo $$"
      see tmpfs 'ls /scratch'
      see volume 'ls /data'
      can daemon 'pgrep -f "^sleep 999"'`,
  },
  signals: {
    keys: { stop_signal: 'SIGUSR1' },
    isRestarted: true,
    script: `if [ ! -e /got ]; then
        sh -c 'trap "echo child >> /got" USR1; trap exit USR2; touch /got; while :; do sleep 0.05; done' & child=$!
        trap 'kill -USR2 $child; wait $child; echo first >> /got; exit' USR1
        await 'ls /got'; serve & wait
      fi
      see receivers 'cat /got'
      can survive-own-kill "test $$ = 1 && kill -9 1"`,
  },
};

export function composeOf({ script, keys, others, top }: Probe): string {
  const all: Record<string, object> = { ...others, probe: { ...sh(`${script}\nexec serve`), expose: [80], ...keys } };
  const services = Object.entries<object & { image?: string }>(all).map(([name, { image = 'plain', ...service }]) => [
    name,
    { ...service, image: `localhost/${image}` },
  ]);
  return JSON.stringify({ ...top, services: Object.fromEntries(services) });
}
