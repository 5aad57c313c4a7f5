/** The description of a system with services, as a YAML file or a module gives it. src/application/schema.ts describes each key. */
import type {
  ContainerEnding,
  ContainerNaming,
  Json,
  JsonObject,
  Mount,
  Ms,
  NodeId,
  NodeLaunch,
  ServiceClient,
  ServiceLife,
  ServiceNodes,
  ServiceObservation,
  ServiceProbes,
  ServicePromises,
  SystemCatalog,
} from '../core/index.ts';

export interface ApplicationDefinition
  extends Partial<
    Pick<SystemCatalog, 'workloads' | 'defaultWorkload' | 'operations' | 'checkers' | 'defaultFaults' | 'durable' | 'scenarios' | 'noteOn'>
  > {
  readonly name: string;
  readonly description?: string;
  readonly config?: JsonObject;
  readonly services: Readonly<Record<string, ServiceDefinition>>;
  /** A Compose file or its folder, whose services come before `services`. `overrides` are read after it, as with `-f`, in place of the usual override file. */
  readonly compose?:
    | string
    | {
        readonly file: string;
        readonly overrides?: readonly string[];
        readonly profiles?: readonly string[];
        readonly without?: readonly string[];
      };
  readonly actions?: Readonly<Record<string, ActionDefinition>>;
  /** Without any, only the answers of the actions, crashes and recovery are checked. */
  readonly invariants?: Readonly<Record<string, InvariantDefinition>>;
}

/** A command line, or its words. */
export type Words = string | readonly (string | number)[];
/** In a module, a function may compute the value. Placeholders in its result are filled in too. */
export type Computed<Value, From> = Value | ((from: From) => Value);

type FieldsOfSystems = Partial<ServiceNodes & ServiceClient & ServiceProbes & ServicePromises & ServiceObservation>;
type Shortened = 'setUp' | 'ports' | 'ready' | 'status' | 'converged' | 'logPatterns' | 'whoServes';

/** What Faultline derives from a Compose file and from images. */
interface DerivedFields {
  readonly exposed?: readonly number[];
  readonly healthyWithinMs?: Ms;
  readonly healthTimeoutMs?: Ms;
  /** Those that need it wait only for its port. */
  readonly isAwaitedUnhealthy?: boolean;
  readonly isDiskless?: true;
  readonly hasInit?: boolean;
  readonly isBuilt?: boolean;
  readonly buildContext?: string;
  readonly ending?: ContainerEnding;
  readonly naming?: ContainerNaming;
  readonly life?: ServiceLife;
  readonly variables?: readonly string[];
}

type ShortProbe = string | { readonly command: Words } | { readonly exec: Words };

export interface ServiceDefinition extends Omit<FieldsOfSystems, Shortened>, DerivedFields {
  readonly use?: string;
  readonly speaks?: string;
  readonly config?: JsonObject;
  readonly schema?: string;
  readonly command?: Computed<Words, ServiceLaunch>;
  readonly env?: Readonly<Record<string, Computed<Json, ServiceLaunch>>>;
  /** The text of each configuration file, or the path of a file with that text. */
  readonly files?: Readonly<Record<string, string | { readonly template: string }>>;
  readonly cwd?: string;
  readonly entrypoint?: Words;
  readonly healthCheck?: Words | false;
  readonly data?: readonly string[];
  /** The file or folder of the user's for each path in the container. */
  readonly mounts?: Readonly<Record<string, string>> | readonly Mount[];
  readonly worker?: boolean;
  readonly replicas?: number;
  readonly needs?: readonly string[];
  readonly job?: boolean;
  readonly clients?: boolean;
  /** Each client does this before its first call, and again after a 401, a 403 or a redirect to the login. */
  readonly login?: StepDefinition | readonly StepDefinition[];
  /** For all its requests except those of `login`, whose captured values they may have as placeholders. */
  readonly headers?: Readonly<Record<string, string>>;
  readonly setUp?: Words | ServiceNodes['setUp'];
  readonly ports?: number | ServiceNodes['ports'];
  readonly ready?: ShortProbe | ServiceProbes['ready'];
  readonly status?: ShortProbe | ServiceProbes['status'];
  readonly converged?: readonly string[] | ServiceProbes['converged'];
  readonly logPatterns?: readonly (string | RegExp)[];
  readonly whoServes?: 'any' | 'majority' | 'all' | ServicePromises['whoServes'];
}

/** What `launch` of a service gets. Its `peers` and `addresses` have only the nodes of that service. */
export interface ServiceLaunch extends NodeLaunch {
  /** The value of each placeholder, like `port` or `db.url`. */
  readonly values: Readonly<Record<string, string>>;
}

/** The generated values of one call, by name. */
export type CallValues = Readonly<Record<string, string | number | boolean>>;

/** An action or a query. It has one of `request`, `sql`, `redis`, `command`, `exec` and `call`. */
export interface CallDefinition {
  readonly service: string;
  readonly request?: Computed<string, CallValues>;
  readonly body?: Json;
  readonly form?: JsonObject;
  readonly headers?: Readonly<Record<string, string>>;
  readonly sql?: Computed<string | readonly string[], CallValues>;
  readonly isolation?: string;
  readonly redis?: Computed<Words, CallValues>;
  readonly command?: Computed<Words, CallValues>;
  readonly exec?: Computed<Words, CallValues>;
  call?(values: CallValues, place: CallPlace): unknown;
}

/** Where a function must dial the node. `signal` is aborted when the attempt has timed out. */
export interface CallPlace {
  readonly node: NodeId;
  readonly host: string;
  readonly port: number;
  readonly url: string;
  readonly signal: AbortSignal;
  /**
   * Ends an action, and reports that the answer of the system was wrong, whichever faults were active. Faultline always gives it. It is
   * optional so that code which builds a `CallPlace` itself still compiles.
   */
  violation?(message: string): never;
}

export interface StepDefinition extends Omit<CallDefinition, 'service'> {
  /** Default: that of the action. */
  readonly service?: string;
  /** Values for later steps, by name: a JSONPath, `header NAME`, `cookie NAME`, or `cookie NAME decoded` without its percent-encoding. */
  readonly capture?: Readonly<Record<string, string>>;
  /** What the answer must have at each JSONPath or `header NAME`. `status` names the status that acknowledges a request. */
  readonly expect?: JsonObject;
  /** How often the call is sent again, to any replica, if its outcome is unknown. */
  readonly retry?: number;
  /** The statuses, exit codes or codes of errors that say that it had no effect. */
  readonly refused?: readonly (string | number)[];
}

/** A single call, or `steps`. */
export interface ActionDefinition extends CallDefinition, Omit<StepDefinition, 'service'> {
  readonly steps?: readonly StepDefinition[];
  readonly weight?: number;
  /** A range like `1..9`, or a list to choose from. */
  readonly with?: Readonly<Record<string, string | readonly CallValues[string][]>>;
}

export interface QueryDefinition extends CallDefinition {
  /** A JSONPath that picks the list or the count from the answer. */
  readonly select?: string;
  /** Whether the answer is a list of rows, their count, or whether there is any. Default: what the answers show. */
  readonly returns?: 'rows' | 'count' | 'exists';
  /** Declares that the answer has all rows, for every client. Default: a list that stops growing may be a page. */
  readonly whole?: boolean;
}

export interface InvariantDefinition {
  readonly once?: string;
  readonly query?: QueryDefinition;
  readonly always?: QueryDefinition;
  readonly eventually?: QueryDefinition;
  readonly within?: string | number;
}
