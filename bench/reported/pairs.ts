/**
 * Bugs that users of public packages have reported. A pair is chosen by its report, and stays here
 * whether or not Faultline finds its bug. Its service is in the folder with its name.
 */

export const variants = ['buggy', 'fixed', 'current'] as const;
export type Variant = (typeof variants)[number];

export interface Pair {
  readonly name: string;
  readonly package: string;
  /**
   * `fixed` has the fix, but need not be the first release with it.
   * `current` is the latest release that supports Node 20.
   */
  readonly versions: Readonly<Record<Variant, string>>;
  readonly report: string;
  readonly trigger: string;
  /** A violation is this bug only if its text matches. */
  readonly symptom: RegExp;
  /** Further packages to install, such as a driver, with their versions. */
  readonly companions?: Readonly<Record<string, string>>;
  /** The option that the buggy variant lacks, if the fix is a setting. */
  readonly setting?: string;
  readonly needsBlackhole?: true;
}

const CRASH = /exited with code/;
const UNAVAILABLE = /did not serve again/;
const UNFINISHED = /"(?:each ticket is closed|the queue drains)" does not hold/;
const WRONG_ANSWER = /got a wrong answer/;
/** A client that matches replies with the wrong commands answers wrongly, hangs or throws. */
const OUT_OF_STEP = new RegExp(`${WRONG_ANSWER.source}|${UNAVAILABLE.source}|${CRASH.source}`);

export const pairs: readonly Pair[] = [
  {
    name: 'bull-reconnect',
    package: 'bull',
    versions: { buggy: '3.18.0', fixed: '4.16.5', current: '4.16.5' },
    report: 'https://github.com/OptimalBits/bull/issues/1873',
    trigger: 'a connection breaks, and the next one breaks during its ready check',
    // This version also loses single jobs, which is not the reported bug.
    symptom: /"the queue drains" does not hold/,
  },
  {
    name: 'bullmq-idle',
    package: 'bullmq',
    versions: { buggy: '6.1.2', fixed: '6.3.3', current: '6.9.0' },
    report: 'https://github.com/taskforcesh/bullmq/issues/4585',
    trigger: 'Redis is down for longer than an idle worker blocks',
    symptom: UNFINISHED,
    companions: { ioredis: '5.11.1' },
  },
  {
    name: 'got-aborted',
    package: 'got',
    // The report is from the time of version 10, which gets an error event from Node 20.
    versions: { buggy: '9.6.0', fixed: '11.8.6', current: '14.6.6' },
    report: 'https://github.com/sindresorhus/got/issues/1096',
    trigger: 'a chunked reply ends within its body',
    symptom: UNFINISHED,
  },
  {
    name: 'ioredis-pipeline',
    package: 'ioredis',
    versions: { buggy: '4.16.0', fixed: '5.11.1', current: '6.2.0' },
    report: 'https://github.com/redis/ioredis/issues/800',
    trigger: 'a connection ends between the replies to a pipeline',
    symptom: OUT_OF_STEP,
  },
  {
    name: 'ioredis-silent',
    package: 'ioredis',
    versions: { buggy: '5.11.1', fixed: '5.11.1', current: '6.2.0' },
    report: 'https://github.com/redis/ioredis/issues/1932',
    trigger: 'an open connection drops all packets',
    symptom: UNAVAILABLE,
    setting: 'socketTimeout',
    needsBlackhole: true,
  },
  {
    name: 'mysql2-cluster',
    package: 'mysql2',
    versions: { buggy: '3.11.3', fixed: '3.14.0', current: '3.27.0' },
    report: 'https://github.com/sidorares/node-mysql2/issues/1066',
    trigger: 'the database refuses five connections in a row',
    // Removing the node ends its pool, which throws the error of any connection still being opened.
    symptom: /did not serve again|exited with code 1: Error: (?:\w+ ECONN|Connection lost)/,
  },
  {
    name: 'node-fetch-chunked',
    package: 'node-fetch',
    versions: { buggy: '2.6.1', fixed: '2.7.0', current: '3.3.2' },
    report: 'https://github.com/node-fetch/node-fetch/pull/1172',
    trigger: 'a chunked reply ends within its body',
    symptom: UNFINISHED,
  },
  {
    name: 'pg-boss-monitor',
    package: 'pg-boss',
    versions: { buggy: '8.3.1', fixed: '8.4.2', current: '10.4.2' },
    report: 'https://github.com/timgit/pg-boss/issues/365',
    trigger: 'the database is down when a timer of the maintenance fires',
    symptom: CRASH,
  },
  {
    name: 'pg-boss-stop',
    package: 'pg-boss',
    versions: { buggy: '9.0.3', fixed: '10.4.2', current: '10.4.2' },
    report: 'https://github.com/timgit/pg-boss/issues/421',
    trigger: 'SIGTERM arrives during a job',
    symptom: /"no shutdown abandons a job" does not hold/,
  },
  {
    name: 'pg-end',
    package: 'pg',
    versions: { buggy: '8.9.0', fixed: '8.10.0', current: '8.23.1' },
    report: 'https://github.com/brianc/node-postgres/issues/2716',
    trigger: 'a connection breaks before the client closes it',
    symptom: UNFINISHED,
  },
  {
    name: 'postgres-listen',
    package: 'postgres',
    versions: { buggy: '3.3.0', fixed: '3.4.7', current: '4.4.0' },
    report: 'https://github.com/porsager/postgres/issues/490',
    trigger: 'the first attempt to listen again fails',
    symptom: UNFINISHED,
  },
  {
    name: 'rate-limit-script',
    package: 'rate-limit-redis',
    versions: { buggy: '3.0.1', fixed: '3.1.0', current: '6.0.1' },
    report: 'https://github.com/express-rate-limit/rate-limit-redis/issues/144',
    trigger: 'Redis restarts',
    symptom: UNAVAILABLE,
  },
  {
    name: 'redis-decoder',
    package: 'redis',
    // Version 4.6.5 has the fix, but fails after a truncated reply (findings/README.md).
    versions: { buggy: '4.6.4', fixed: '6.2.1', current: '6.4.0' },
    report: 'https://github.com/redis/node-redis/issues/2419',
    trigger: 'a reply is split within the header of a nested empty array',
    symptom: OUT_OF_STEP,
  },
  {
    name: 'redis-handshake',
    package: 'redis',
    versions: { buggy: '5.9.0', fixed: '6.2.1', current: '6.4.0' },
    report: 'https://github.com/redis/node-redis/issues/3108',
    trigger: 'a new connection breaks during its handshake',
    symptom: UNAVAILABLE,
  },
  {
    name: 'redis-resubscribe',
    package: 'redis',
    versions: { buggy: '4.0.0', fixed: '6.2.1', current: '6.4.0' },
    report: 'https://github.com/redis/node-redis/issues/1764',
    trigger: 'the connection of a subscriber breaks',
    symptom: UNFINISHED,
    // Version 4.0.0 would otherwise get a later client, which has the fix.
    companions: { '@node-redis/client': '1.0.0' },
  },
  {
    name: 'sequelize-rollback',
    package: 'sequelize',
    versions: { buggy: '6.20.0', fixed: '6.20.1', current: '6.37.8' },
    report: 'https://github.com/sequelize/sequelize/pull/14535',
    trigger: 'a stall outlasts the timeouts of a statement and its rollback',
    symptom: /"each transfer is balanced" does not hold/,
    companions: { pg: '8.23.1' },
  },
  {
    name: 'undici-retry',
    package: 'undici',
    versions: { buggy: '6.19.2', fixed: '6.21.3', current: '7.30.5' },
    report: 'https://github.com/nodejs/undici/issues/3356',
    trigger: 'a reply ends within its body',
    symptom: WRONG_ANSWER,
  },
];
