/**
 * What modules written for earlier releases rely on: `leads`, `tell`, and contexts and launches that their own tests build without the
 * newer fields. The harness uses none of it. docs/formats.md lists all deprecated spellings.
 */
import type * as Core from '../core/index.ts';
import { named } from './module-failure.ts';
import { expectThat, that } from './schemas.ts';

interface Tells {
  /** @deprecated Use `warn`. */
  tell?(message: string): void;
}

interface Leads {
  /**
   * The epoch in which this event declares its node the leader; undefined for any other event.
   * @deprecated Use `observe`, which also shows roles in the report.
   */
  leads(event: Core.TraceEvent): number | undefined;
}

/** What a client gets from the harness. */
// biome-ignore lint/suspicious/noExplicitAny: no other optional field of an interface can be read without a check
export interface ClientContext<Config = any> extends Omit<Core.ClientContext, 'config'>, Tells {
  /** The settings of the run, a `JsonObject`. The harness always sets them; a context that a test builds may lack them. */
  readonly config?: Config;
}

/** Everything that a node's process needs at its start. The harness always sets `host`, `hosts`, `addresses`, `sidecars` and `state`. */
export type NodeLaunch =
  | Core.NodeLaunch
  | Lacking<Core.NodeLaunch, 'host' | 'hosts'>
  | Lacking<Core.NodeLaunch, 'host' | 'hosts' | 'state'>
  | Lacking<Core.NodeLaunch, 'host' | 'hosts' | 'addresses' | 'sidecars' | 'state'>;

/** `T` with index signatures in place of these fields: code that builds it may omit them, and code that reads them gets their exact types. */
type Lacking<T, Field extends keyof T & string> = Omit<T, Field> & { readonly [Name in Field as `${Name}${string}`]: T[Name] };

/** The system under test. */
export interface System extends Core.System, Partial<Leads> {
  client(context: ClientContext): Core.Client;
  launch(launch: NodeLaunch): Core.LaunchCommand;
}

/** The fields of a `SystemDefinition` that have a deprecated part. */
export interface DeprecatedDefinition extends Partial<Leads> {
  client(context: Core.ClientContext & Tells): Core.Client;
}

const anEpoch = that('a number or nothing', (epoch) => epoch === undefined || Number.isFinite(epoch));

/** The defaults of a module with `leads`. */
export function fromLeads({ leads, framed }: Partial<Leads & Pick<Core.System, 'framed'>>): Partial<Core.System> {
  if (leads === undefined) return {};
  return {
    // Modules with `leads` are older than `notesDurable`: their nodes could lose power if they used our runtime.
    ...(framed === true && { notesDurable: true }),
    // No role is reported, because `leads` never says when a leader steps down.
    observe(this: Partial<Leads>, event) {
      const epoch = named('leads', () => expectThat((this.leads ?? leads).call(this, event), anEpoch));
      return epoch === undefined ? undefined : { leads: true, epoch };
    },
  };
}

export function completeLaunch(launch: NodeLaunch): Core.NodeLaunch {
  return { host: '127.0.0.1', hosts: {}, addresses: {}, sidecars: {}, state: {}, ...launch };
}

/** The context with `config`, and with both names of `warn` if it has either. */
export function completeContext(context: ClientContext): Core.ClientContext & Tells {
  const { clock, nodes, config = {}, address } = context;
  const warn = (context.warn ?? context.tell)?.bind(context);
  return {
    ...context,
    clock,
    nodes,
    config,
    connect: (node) => context.connect(node),
    ...(address === undefined ? {} : { address: address.bind(context) }),
    ...(warn === undefined ? {} : { warn, tell: warn }),
  };
}
