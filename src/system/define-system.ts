import {
  badInput,
  defined,
  type JsonObject,
  majority,
  type NodeLaunch,
  type Probe,
  type ProbeFunction,
  type Program,
  type ServiceFault,
  type System,
  type Variant,
} from '../core/index.ts';
import type { ApplicationDefinition, ServiceDefinition } from './application.ts';
import { type Field, fields } from './fields.ts';
import { fromProtocol, type Protocol } from './protocol.ts';
import * as is from './schemas.ts';
import type { ReadsSettings, ShortCommand } from './settings.ts';
import { isPlainObject, shown } from './values.ts';

type Required = 'name' | 'client';

/** A `System` in which only the fields without a default are required: its name, how a node is launched, and how a client talks to it. */
export interface SystemDefinition
  extends Pick<System, Required>,
    Partial<Omit<System, Required | 'launch' | 'status' | 'ready' | 'variants' | 'faults'>> {
  /** How a node is started. Not needed for a system with a `protocol`, or with `--attach`. */
  readonly launch?: System['launch'];
  /** The nodes themselves, as a class over `Env`: they run as processes and in the simulated world. Replaces `launch` and `simulate`. */
  readonly protocol?: Protocol;
  /** How to get the status that `converged` compares: a path (for GET), a request, a command or a function. Default: `/status`. */
  readonly status?: string | Probe;
  /** How to ask a node whether it can serve, in the same forms as `status`. Default: a node is ready when it answers `status`. */
  readonly ready?: string | Probe;
  /** Whether the status bodies show the same data on all nodes. Default: they are equal; `sameStatus('index')` compares one field. */
  converged?(bodies: Parameters<System['converged']>[0]): boolean;
  /** Kinds of faults that only this system has, by name. `begin` and `end` have the same forms as `status`. */
  readonly faults?: Readonly<
    Record<
      string,
      Omit<ServiceFault, 'begin' | 'end'> & {
        readonly begin: string | ServiceFault['begin'];
        readonly end?: string | NonNullable<ServiceFault['end']>;
      }
    >
  >;
  /** Variants of a node for `--bug`: each is a control, a bug that a suite expects the checkers to find. */
  readonly variants?: readonly (Pick<Variant, 'name'> & Partial<Variant>)[];
}

type ComposeDefinition = Omit<ApplicationDefinition, 'services'> &
  Partial<Pick<ApplicationDefinition, 'services'>> & { readonly compose: NonNullable<ApplicationDefinition['compose']> };

type WithServices = ApplicationDefinition | ComposeDefinition;

type ShortService = Omit<ServiceDefinition, 'launch'> & { launch?(launch: NodeLaunch): ShortCommand };

/** A description in which the `launch` of a service may leave out `args`. */
type WithShortCommands<Definition> = {
  [Name in keyof Definition]: Name extends 'services' ? Readonly<Record<string, ShortService>> : Definition[Name];
};

/** A `SystemDefinition` whose functions get settings of the type of its `config`. */
type TypedDefinition<Config> = Omit<SystemDefinition, 'config' | keyof ReadsSettings<Config>> &
  ReadsSettings<NoInfer<Config>> & { readonly config?: Config };

/**
 * Describes your own system, for `export default`. Throws `FaultlineError` if the description cannot be used. `module`: the URL of the file
 * with the description. A built-in system with a `protocol` passes `import.meta.url`; for a user's module the URL is known.
 */
export function defineSystem<Config extends object = JsonObject>(definition: TypedDefinition<Config>, module?: string): System;
/** A system with services is checked when it is loaded, because it may `use` the systems that Faultline ships. */
export function defineSystem(definition: WithShortCommands<ApplicationDefinition>): ApplicationDefinition;
export function defineSystem(definition: WithShortCommands<ComposeDefinition>): ComposeDefinition;
export function defineSystem(definition: SystemDefinition, module?: string): System;
export function defineSystem(given: object, module?: string): System | WithServices {
  const definition = given as SystemDefinition | WithServices;
  if (hasServices(definition)) return definition;
  const problems = checkSystem(definition);
  if (problems.length > 0) throw badInput('bad-system', problems.join('\n  '));
  return completeSystem(definition, module);
}

function hasServices(definition: unknown): definition is WithServices {
  return (Object(definition).services ?? Object(definition).compose) !== undefined;
}

/** A system in which these fields are required. */
function schemaWith(required: Readonly<Record<string, is.Schema>>): is.Schema {
  const optional = [...fields].flatMap(([name, { schema }]) => (Object.hasOwn(required, name) ? [] : [[name, schema]]));
  const shape = is.shape('a system', required, { ...Object.fromEntries(optional), protocol: is.protocol });
  return is.checked<SystemDefinition>(shape, ({ name, sidecars, test, commands, checkers = [], workloads = [] }) => {
    // A run stores the results of checkers by name, so two checkers with one name would overwrite each other.
    const defined = new Set([...checkers, ...workloads.flatMap((workload) => workload.checkers)]);
    const names = [...defined].flatMap((checker) => (typeof checker === 'string' ? [] : checker.name));
    const twice = names.find((each, i) => names.indexOf(each) !== i);
    return [
      test !== undefined && commands !== undefined && [['test'], 'either test or commands, got both'],
      sidecars?.includes(name) === true && [['sidecars'], "other names than the system's own", name],
      twice !== undefined && [['checkers'], `one checker of each name, got two that are named ${shown(twice)}`],
    ];
  });
}

const definitionSchema = schemaWith({ name: is.aName, client: is.aFunction });

/** Like `checkSystem`, for the fields of one service of an application or for those of its run. */
export function checkFields(value: object): string[] {
  return is.problemsIn(schemaWith({ name: is.aName }), value);
}

/** Adds the defaults to fields that `checkFields` accepts. */
export function completeFields(value: object): System {
  return completeSystem(value as SystemDefinition);
}

/**
 * Returns the mistakes in a description, each with the field, the expected value and the actual one. Without any, it can become a `System`.
 * `launch` is optional, because a system may be tested only with `--attach`.
 */
export function checkSystem(value: unknown): string[] {
  if (!isPlainObject(value)) return [`expected an object that describes a system (name, launch, client, ...), got ${shown(value)}`];
  return is.problemsIn(definitionSchema, value);
}

/** Adds the defaults to a description that `checkSystem` accepts. `module`: the URL that it was loaded from. */
export function completeSystem(definition: SystemDefinition, module?: string): System {
  const { name, protocol, converged, client, faults, sidecars, config = {} } = definition;
  // A field with the value undefined counts as absent, because JavaScript code may set one.
  const given = defined({ ...definition });
  const system: Record<string, unknown> = {
    description: `${name}, a system of your own.`,
    ...(converged === undefined && { comparesAll: true }),
    ...given,
    ...defined({ transport: Object(client).transport }),
    ...(protocol && fromProtocol(protocol, module)),
    ...(sidecars && { faults: { ...faultsOfPrograms(definition), ...faults } }),
  };
  for (const [name, field] of fields) {
    const value = system[name] ?? field.default;
    if (value !== undefined) system[name] = withSettings(field.complete?.(value as never) ?? value, field, config);
  }
  return system as unknown as System;
}

/** The same function, but settings that its caller leaves out get their defaults. */
function withSettings(act: unknown, { settings }: Field, defaults: JsonObject): unknown {
  if (settings === undefined || typeof act !== 'function' || act === majority) return act;
  return function (this: unknown, ...args: (object | undefined)[]): unknown {
    if (typeof settings === 'number') args[settings] = { ...defaults, ...args[settings] };
    else {
      const first = args[0] as { readonly config: JsonObject };
      args[0] = { ...first, config: { ...defaults, ...first.config } };
    }
    return act.apply(this, args);
  };
}

/** If a node consists of several programs, a fault can affect each alone: `kill-redis`, `pause-sentinel`. */
function faultsOfPrograms({ name, sidecars = [] }: SystemDefinition): Record<string, ServiceFault> {
  const programs = sidecars.length === 0 ? [] : [name, ...sidecars];
  const act =
    (program: string, how: keyof Program): ProbeFunction =>
    async (node) => {
      await node.programs[program]?.[how]();
      return how;
    };
  return Object.fromEntries(
    programs.flatMap((program): [string, ServiceFault][] => [
      [
        `kill-${program}`,
        {
          description: `kills only the ${program} of a node, which starts again after a second`,
          begin: act(program, 'kill'),
          isInstant: true,
          isolates: true,
        },
      ],
      [
        `pause-${program}`,
        {
          description: `stops only the ${program} of a node, and resumes it`,
          begin: act(program, 'pause'),
          end: act(program, 'resume'),
          isolates: true,
        },
      ],
    ]),
  );
}
