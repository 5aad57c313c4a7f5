/**
 * The process that runs the system's module in a simulation: its `launch`, clients and probes. The module is loaded anew for each run, so
 * its client library has simulated sockets and timers, and no state of an earlier run.
 */
import { resolve } from 'node:path';
import { fileURLToPath } from 'node:url';
import {
  type Address,
  type Client,
  type ClientContext,
  type Connection,
  completeCommand,
  defined,
  explainLog,
  FaultlineError,
  isYamlPath,
  type Json,
  type NodeId,
  orUndefined,
  type Probe,
  type ProbeFunction,
  packageUrl,
  type Request,
  type ResolvedService,
  type RunState,
  type System,
  toError,
} from '../../../core/index.ts';
import { type Credentials, createClientConnection } from '../../../network/index.ts';
import { isRefusal, refusedNow, tooLate } from '../../cluster.ts';
import { LOOPBACK } from './layout.ts';
import type { ProcessOptions } from './running-process.ts';
import { currentBoot, outsideSteps, step } from './scheduler.ts';
import { SimulatedProcess } from './simulated-process.ts';

export const REQUEST_TIMEOUT_MS = 1000;
export const FUNCTION_TIMEOUT_MS = 5000;
const OUTPUT_LINES_MAX = 32;

export type Answered<Answer = Json> = (error: Error | undefined, answer?: Answer) => void;

type ProcessContext = Pick<ProcessOptions, 'world' | 'network' | 'disk' | 'clock' | 'dataFolder' | 'failed'>;

export class ModuleProcess {
  readonly state: RunState = {};
  readonly #from: string;
  readonly #provided: Readonly<Record<string, object>>;
  #credentialsOf: (node: NodeId) => Credentials = () => ({});
  #boot: SimulatedProcess | undefined;
  readonly #define: DefineServices | undefined;
  #definitionOf: (service: string) => Partial<System> = () => ({});

  /**
   * `provided`: the modules of Faultline that the system's module may import, by name. `define`: for a system with services, turns the
   * module's export, or nothing for a file that is no module, into the fields of each service.
   */
  constructor(from: string, provided: Readonly<Record<string, object>>, define?: DefineServices) {
    this.#from = from;
    this.#provided = provided;
    this.#define = define;
  }

  get boot(): SimulatedProcess {
    if (this.#boot === undefined) throw new Error('the process of the module has not started');
    return this.#boot;
  }

  /** The groups of the service, with the functions of this process in place of those that may do I/O. */
  bridge({ name: service, nodes, clients, probes }: ResolvedService): Partial<ResolvedService> {
    const own = () => this.#definitionOf(service) as System;
    const probeOf = (name: 'status' | 'ready'): Probe | undefined =>
      typeof probes[name] !== 'function' ? probes[name] : async (node) => copied(await (own()[name] as ProbeFunction)(node));
    return {
      probes: { ...probes, ...defined({ status: probeOf('status'), ready: probeOf('ready') }) },
      nodes: {
        ...nodes,
        ...(nodes.setUp && { setUp: (launch, cluster) => own().setUp?.(launch, cluster) }),
        ...(nodes.bootstrap && { bootstrap: (cluster) => own().bootstrap?.(cluster) }),
        launch: (launch) => this.#call(() => completeCommand(copied(own().launch(launch)))),
      },
      clients: {
        ...clients,
        client: (context) => this.#client(own(), nodes.stdio === undefined ? context : this.#withRoutedConnections(context)),
      },
    };
  }

  start(context: ProcessContext, credentialsOf: (node: NodeId) => Credentials, loaded: () => void): void {
    this.#credentialsOf = credentialsOf;
    const from = this.#from;
    const output: string[] = [];
    const boot = new SimulatedProcess({
      ...context,
      node: 'clients',
      number: 1,
      pid: 100,
      title: `the module ${from}`,
      provided: this.#provided,
      command: { script: isYamlPath(from) ? noModule : resolve(from), args: [], preloads: [], env: process.env },
      print: (_descriptor, text) => void output.splice(0, output.push(...text.trimEnd().split('\n')) - OUTPUT_LINES_MAX),
      exited(how) {
        const message = [`${from}: code of this module ended its process with ${how}`, ...explainLog(output).lastLines].join('\n');
        context.failed(new FaultlineError('uncaught', message));
      },
    });
    this.#boot = boot;
    boot.hold(1);
    boot.start((exports) => {
      const { default: definition } = Object(exports);
      this.#definitionOf = this.#define?.(definition) ?? (() => definition);
      boot.world.loop.soon(loaded);
    });
  }

  end(): void {
    this.#boot?.abandon();
  }

  /** Only for code that runs in this process. */
  connect(node: NodeId, port: number): Connection {
    return createClientConnection({ address: { host: LOOPBACK, port }, refused: () => false }, this.#credentialsOf(node));
  }

  request(node: NodeId, port: number, request: Request, done: Answered, timeoutMs: number = REQUEST_TIMEOUT_MS): void {
    const ask = (signal: AbortSignal): Promise<Json> =>
      new Promise((answered, reject) => {
        const connection = this.connect(node, port);
        signal.addEventListener('abort', () => connection.close());
        connection.send(request, (reply) => {
          if (!reply.ok)
            return reject(new Error(reply.error === 'refused' ? 'nothing listens there' : `the connection was ${reply.error}`));
          const { status, body } = reply.response;
          if (status >= 200 && status < 300) answered(body);
          else reject(Object.assign(new Error(`it answered with ${status}: ${JSON.stringify(body)}`), { status }));
        });
      });
    this.ask(`${request.method} ${request.path} of ${node}`, ask, done, timeoutMs);
  }

  /** Runs an asynchronous function in this process. Errors have the codes of `Cluster.ask`, unless they are Faultline's own. */
  ask<Answer>(
    name: string,
    act: (signal: AbortSignal) => Answer | Promise<Answer>,
    done: Answered<Answer>,
    timeoutMs: number = FUNCTION_TIMEOUT_MS,
  ): void {
    const { boot } = this;
    const { loop } = boot.world;
    const controller = new AbortController();
    const conclude: Answered<Answer> = (error, answer) => {
      if (controller.signal.aborted) return;
      controller.abort('ended');
      loop.cancel(deadline);
      loop.soon(() => done(error, answer));
    };
    const deadline = loop.after(timeoutMs * 1000, () =>
      step(boot, () => conclude(new FaultlineError(tooLate, `${name} did not end within ${timeoutMs} ms.`))),
    );
    const failed = (error: unknown): void => {
      const code = isRefusal(Number(Object(error).status)) ? refusedNow : 'no-answer';
      conclude(error instanceof FaultlineError ? error : new FaultlineError(code, `${name}: ${toError(error).message}`));
    };
    loop.soon(() =>
      step(boot, () =>
        new Promise<Answer>((answered) => answered(act(controller.signal))).then((answer) => conclude(undefined, answer), failed),
      ),
    );
  }

  /** Calls a function in this process, and returns its result or throws its error. */
  #call<Result>(act: () => Result): Result {
    const { boot } = this;
    if (currentBoot() === boot) return act();
    let outcome: { readonly result: Result } | { readonly error: unknown } | undefined;
    step(boot, () => {
      try {
        outcome = { result: act() };
      } catch (error) {
        outcome = { error };
      }
    });
    if (outcome !== undefined && 'result' in outcome) return outcome.result;
    throw outcome?.error ?? new Error('the process of the module has ended');
  }

  /** The router of standard streams is part of the harness, so requests leave this process, and replies enter it. */
  #withRoutedConnections(context: ClientContext): ClientContext {
    const { boot } = this;
    const connect = (node: NodeId): Connection => {
      const connection = context.connect(node);
      let isClosed = false;
      return {
        send(request, done) {
          const sent = copied(request);
          outsideSteps(() => connection.send(sent, (reply) => boot.ready(() => isClosed || done(reply))));
        },
        close() {
          isClosed = true;
          outsideSteps(() => connection.close());
        },
        get open() {
          return !isClosed && connection.open;
        },
      };
    };
    return { ...context, connect };
  }

  #client(definition: System, context: ClientContext): Client {
    const { boot } = this;
    const { clock } = context;
    const own: ClientContext = {
      ...context,
      clock: { ...clock, timer: (delayMs, fire) => clock.timer(delayMs, () => step(boot, fire)) },
    };
    const client = this.#call(() => definition.client(own));
    if (typeof client?.attempt !== 'function') return client;
    const enter = <Result>(act: () => Result): Result | undefined => (boot.alive ? this.#call(act) : undefined);
    let attemptCount = 0;
    return {
      attempt: (node, operation, identity, done) => {
        attemptCount += 1;
        const number = attemptCount;
        return enter(() =>
          client.attempt(node, operation, identity, (result) => {
            // A copy of the error that a result may carry would lose its class, by which the guard knows it.
            const { mistake } = Object(result);
            const copy = mistake === undefined ? copied(result) : result;
            boot.world.loop.soon(() => number === attemptCount && done(copy));
          }),
        );
      },
      abandon() {
        attemptCount += 1;
        enter(() => client.abandon());
      },
      close() {
        attemptCount += 1;
        enter(() => client.close());
      },
    };
  }
}

export function loopbackAddress(port: number): Address {
  return { host: LOOPBACK, port };
}

/** The value with the prototypes of the harness. What cannot be copied is left for the checks of the module's answers. */
function copied<T>(value: T): T {
  return orUndefined(() => structuredClone(value)) ?? value;
}

type DefineServices = (exported: unknown) => (service: string) => Partial<System>;

/** What the process loads if the system is described by a YAML file: a module without imports or effects. */
const noModule = fileURLToPath(packageUrl('dist/src/core/time.js'));
