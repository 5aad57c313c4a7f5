/** Starts the agent on a host step by step. Nothing is written there before the mark has been read. */
import { readFileSync } from 'node:fs';
import { type Answer, type Connection, DEFINE_NEWLINE, quote } from './connection.ts';
import { MARK_FILE, MARK_LABEL, openingTimedOut, refused, wrongLabel, wrongMark } from './errors.ts';
import { CALL_MS, COMMAND_MS, SIGNAL_MS, UNDO_MS } from './jobs.ts';
import { type Container, type HostSettings, LEASE_MS } from './types.ts';

export interface Opening {
  /** Process 1 of the host, which is another one after a restart. */
  readonly init: string;
  /** Set for a container. Faults use it, because the name may later stand for a container that has not consented. */
  readonly containerId: string | undefined;
  readonly wasRepaired: boolean;
}

/** Checks the mark, takes the lock, and finishes what an earlier run has left. */
export async function startAgent(connection: Connection, settings: HostSettings): Promise<Opening> {
  const steps = new Steps(connection, settings);
  const { container, runId } = settings;
  const init = await steps.load();
  const containerId = container && (await steps.findContainer(container));
  if (container === undefined || settings.identity !== undefined) await steps.requireMark();

  const folderSuffix = containerId === undefined ? '' : `-${containerId}`;
  await steps.demand('taking the lock', COMMAND_MS + CALL_MS, (id) => `take_lock ${id} ${quote(runId)} ${folderSuffix}`);
  const { lines } = await steps.demand('undoing the faults of an earlier run', UNDO_MS, (id) => `activate ${id}`);
  return { init, containerId, wasRepaired: lines.includes('repaired') };
}

class Steps {
  readonly #connection: Connection;
  readonly #settings: HostSettings;

  constructor(connection: Connection, settings: HostSettings) {
    this.#connection = connection;
    this.#settings = settings;
  }

  /** Resolves to process 1. */
  async load(): Promise<string> {
    const { token } = this.#connection;
    // One short line goes first, because a terminal would garble the script.
    const greeting = `if [ -t 0 ]; then input=terminal; else input=ok; fi; printf '@%s@ %s end %s\\n' ${token}`;
    await this.demand('connecting', CALL_MS, (id) => `${greeting} ${id} $input`);

    const limits = `lease_s=${LEASE_MS / 1000} signal_s=${SIGNAL_MS / 1000} start_s=${COMMAND_MS / 1000}`;
    const load = `${DEFINE_NEWLINE}; token=${token} ${limits}; ${loadSource()}`;
    const { lines } = await this.demand('loading the agent', CALL_MS, (id) => `${load}; check_tools ${id}; serve`);
    return lines[0] ?? '';
  }

  /** Resolves to the id, and loads the functions for a container. Without `identity`, its label is the mark. */
  async findContainer({ engine, name }: Container): Promise<string> {
    const settings = this.#settings;
    const format = `mark {{.Id}} {{index .Config.Labels "${MARK_LABEL}"}}`;
    const command = `${engine} container inspect --format ${quote(format)} ${quote(name)} 2>&1`;
    const { result, lines } = await this.#ask('asking the engine', CALL_MS, (id) => `read_mark ${id} ${quote(command)}`);
    const [, id, mark = ''] = /^mark ([\da-f]{64}) ?(.*)$/m.exec(lines.join('\n')) ?? [];
    if (result !== 'ok' || id === undefined) throw refused(settings, 'begin a run', { result: 'no-container', lines });
    // Docker prints this for a container without any label.
    if (settings.identity === undefined && mark !== settings.name) throw wrongLabel(settings, mark === '<no value>' ? '' : mark);

    const definitions = [`container=${id} engine_name=${quote(nameOfEngine(engine))}`, `engine() {\n${engine} "$@"\n}`];
    const load = loadSource(...definitions, readScript('container.sh'));
    await this.demand('loading the agent', CALL_MS, (request) => `${load}; id=${request}; say end ok`);
    return id;
  }

  async requireMark(): Promise<void> {
    const settings = this.#settings;
    const identity = quote(settings.identity ?? `cat ${MARK_FILE}`);
    const mark = await this.#ask('reading the mark', CALL_MS, (id) => `read_mark ${id} ${identity}`);
    const text = mark.lines.join('\n').trim();
    if (mark.result !== 'ok' || text === '' || text !== settings.name) throw wrongMark(settings, mark, this.#connection.stderr);
  }

  async demand(step: string, limitMs: number, script: (id: number) => string): Promise<Answer> {
    const answer = await this.#ask(step, limitMs, script);
    if (answer.result !== 'ok') throw refused(this.#settings, 'begin a run', answer);
    return answer;
  }

  async #ask(step: string, limitMs: number, script: (id: number) => string): Promise<Answer> {
    const answer = await this.#connection.request(script, limitMs);
    if (answer.result === 'timeout') throw openingTimedOut(this.#settings, step, limitMs, this.#connection.stderr);
    return answer;
  }
}

/** For messages. The arguments of the command may hold credentials. */
export function nameOfEngine(engine: string): string {
  return /^[\w./-]+$/.test(engine) ? engine : 'ENGINE';
}

/** The command that defines the functions of agent.sh and of these additions, and keeps their text for jobs. */
function loadSource(...additions: string[]): string {
  const source = [readScript('agent.sh'), ...additions, 'dispatch "$@"'].join('\n');
  return `source=${quote(source)}; eval "$source"`;
}

function readScript(name: string): string {
  return readFileSync(new URL(`./${name}`, import.meta.url), 'utf8');
}
