/** What a world can do. Other code asks for these properties, and never compares the names of worlds. */
export interface World {
  /** Nodes are processes, with an environment, a working folder and the faults that this machine allows. Otherwise they are simulated. */
  readonly realProcesses: boolean;
  /** The harness starts the nodes. Otherwise they run already, and only `--attach` leads to them. */
  readonly startsNodes: boolean;
  /** Each node has its own network, mount and PID namespaces, and the harness runs in private ones, where it may mount. */
  readonly privateNamespaces: boolean;
  /** A new connection across a cut gets no answer, so a connect timeout can fire. Otherwise a proxy accepts it, and it stalls. */
  readonly connectsTimeOut: boolean;
  /** Waiting costs nothing, and the load of the machine delays nothing. */
  readonly virtualTime: boolean;
  /** The times in the traces of different nodes can be compared. */
  readonly oneClock: boolean;
  /** The same plan gives the same run and the same verdict, on every machine. */
  readonly deterministic: boolean;
  /** The largest cluster of a random plan. More processes would only take the machine's time from each other. */
  readonly randomNodesMax: number;
}

export type WorldName = 'local' | 'namespaces' | 'simulated' | 'attached';

const local: World = {
  realProcesses: true,
  startsNodes: true,
  privateNamespaces: false,
  connectsTimeOut: false,
  virtualTime: false,
  oneClock: false,
  deterministic: false,
  randomNodesMax: 5,
};

const worlds: Readonly<Record<WorldName, World>> = {
  local,
  namespaces: { ...local, privateNamespaces: true, connectsTimeOut: true },
  simulated: {
    realProcesses: false,
    startsNodes: true,
    privateNamespaces: false,
    connectsTimeOut: true,
    virtualTime: true,
    oneClock: true,
    deterministic: true,
    randomNodesMax: 7,
  },
  attached: { ...local, startsNodes: false, connectsTimeOut: true },
};

export const worldNames = Object.keys(worlds) as readonly WorldName[];

/** The worlds that `--world` may choose. */
export const startedWorldNames: readonly WorldName[] = worldNames.filter((name) => worlds[name].startsNodes);

/** The world of `--attach`. */
export const attachedWorld: WorldName = 'attached';

/** The name may come from a stored file. An unknown world counts as the default one, which promises the least. */
export function worldNamed(name: string | undefined): World {
  return worlds[worldNames.find((known) => known === name) ?? 'local'];
}

/** The world in which real processes of this system run. Nodes that all have the same ports cannot share an address, and images need mounts. */
export function worldFor(system: WithNodes, wanted: WorldName): WorldName {
  return needsNamespaces(system) && worlds[wanted].realProcesses ? 'namespaces' : wanted;
}

export function needsNamespaces({ services }: WithNodes): boolean {
  return services.some(({ nodes }) => (nodes.ports ?? nodes.image) !== undefined);
}

interface WithNodes {
  readonly services: readonly { readonly nodes: { readonly ports?: unknown; readonly image?: unknown } }[];
}
