/** The type of a system's settings follows from the defaults in its `config`. */
import type * as Core from '../core/index.ts';

/** The settings of a run: every field of `Config` is present. Other names can be read too, as JSON. */
export type Settings<Config> = Core.JsonObject & Known<Config>;

type Known<Config> = { readonly [Name in keyof Config]: Setting<Config[Name]> };

/** A run may change a setting. So a single literal stands for its whole type, and `null` or an empty list for any JSON. */
type Setting<Default, Member = Default> = [Default] extends [null | undefined | readonly never[]]
  ? Core.Json
  : Member extends unknown
    ? [Default] extends [Member]
      ? Widened<Member>
      : Member
    : never;

type Widened<T> = T extends string ? string : T extends number ? number : T extends boolean ? boolean : T;

/** `T` with typed settings in its `config`: `Configured<NodeLaunch, MyConfig>`. */
export type Configured<T, Config> = T & { readonly config: Settings<Config> };

/** What `launch` may return: a command that names at least its program or its image. */
export type ShortCommand = Partial<Core.LaunchCommand> & ({ readonly file: string } | { readonly image: string });

/** The functions of a system that get its settings. */
export interface ReadsSettings<Config> {
  client(context: Configured<Core.ClientContext, Config>): Core.Client;
  launch?(launch: Configured<Core.NodeLaunch, Config>): ShortCommand;
  setUp?(launch: Configured<Core.NodeLaunch, Config>, cluster: Configured<Core.RunningCluster, Config>): unknown;
  bootstrap?(cluster: Configured<Core.RunningCluster, Config>): unknown;
  prepare?(cluster: Configured<Core.RunningCluster, Config>): unknown;
  cleanUp?(cluster: Configured<Core.ClusterAfterRun, Config>, node: Core.NodeId): unknown;
  simulate?(launch: Configured<Core.SimulatedLaunch, Config>): Core.Host;
  access?(settings: Settings<Config>): Core.Access | undefined;
  version?(settings: Settings<Config>): Core.ProgramCommand;
  consistency?(settings: Settings<Config>): Core.ConsistencyLevel;
  keyConsistency?(settings: Settings<Config>): Core.KeyLevel;
  queue?(settings: Settings<Config>): Core.QueuePromises;
  timing?(settings: Settings<Config>): Core.Timing;
  tolerates?(kind: string, settings: Settings<Config>): boolean;
  durableIf?(settings: Settings<Config>, nodeCount: number, args: readonly string[]): boolean;
  whoServes?(view: Core.ClusterView, settings: Settings<Config>): ReturnType<Core.WhoServes>;
}
