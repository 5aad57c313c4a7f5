/**
 * Chooses the port for which the first start of a service with an address of its own waits, if any. No run can observe that a port will
 * never open, so this follows from the description. `NodeContainers` then observes which ports are really opened and dialled.
 */
import { type DeclaredPorts, type ServiceLife, withNetworks } from '../core/index.ts';
import type { Image } from '../images/index.ts';
import type { CallDefinition, ServiceDefinition } from '../system/index.ts';
import { namesIn, splitCommandWords } from './templates.ts';

/** The value of {port} if the image exposes none. Each node has its own address, so no other program uses this port. */
const FREE_PORT = 8000;
/** Each port needs a proxy for each pair of nodes. */
const PORTS_MAX = 8;

export interface Member {
  readonly name: string;
  readonly service: ServiceDefinition;
  readonly image: Image | undefined;
  /** The actions and queries that go to it. */
  readonly calls: readonly CallDefinition[];
}

export function isDialled({ calls }: Member): boolean {
  return calls.some(({ exec }) => exec === undefined);
}

export function inferContainerPorts(member: Member, all: readonly Member[]): { ports: DeclaredPorts; worker: boolean; life: ServiceLife } {
  const { name, service, image, calls } = member;
  const { ports: given, exposed = [], command, entrypoint, ready, speaks, replicas = 1 } = service;
  const twins = all.filter((other) => other !== member && haveOneImage(member, other));
  const dependents = all.filter((other) => other.service.needs?.includes(name));
  const declared = [...new Set([...exposed, ...(image?.tcpPorts ?? [])])];
  // Peers also name ports that only their leader opens.
  const users = dependents.filter((other) => !twins.includes(other)).map((other) => launchSettings(other.service));
  const named = isDialled(member) ? [] : portsNamedIn([calls.map(({ exec }) => exec), users], declared, member);
  const known = [...new Set([...named, ...declared])].slice(0, PORTS_MAX);

  const used = namesIn(launchSettings(service));
  const client = typeof given === 'object' ? given.client : (given ?? known[0] ?? FREE_PORT);
  const peer = used.includes('peerPort') ? (known.find((port) => port !== client) ?? FREE_PORT + 1) : client;
  const status = used.includes('statusPort') && { status: FREE_PORT + 2 };
  const others = Object.fromEntries(known.map((port) => [`port${port}`, port]));

  const hasOwnPort = given !== undefined || used.includes('port');
  const isServer = isDialled(member) || exposed.length > 0 || typeof ready === 'string' || speaks !== undefined;
  const mayServe =
    (command ?? entrypoint) === undefined || (dependents.length + named.length > 0 && !isWorkerBeside(member, twins, dependents));
  const worker = service.worker ?? !(hasOwnPort || (known.length > 0 && (isServer || mayServe)));
  const life = {
    ...service.ending,
    mayFinish: !hasOwnPort && !isServer && calls.length === 0 && replicas === 1 && service.job === undefined,
    assumesPort: service.worker !== true && !hasOwnPort && (!isServer || known.length > 1),
    publishedPorts: replicas > 1 ? [] : exposed.filter((port) => !twins.some((twin) => twin.service.exposed?.includes(port))),
  };
  return { ports: { client, peer, ...status, ...(typeof given === 'object' && given), ...others }, worker, life };
}

/** Compose labels what it builds with the name of the service, so two builds of one folder have different digests. */
function haveOneImage(a: Member, b: Member): boolean {
  const originOf = ({ service, image }: Member) => service.buildContext ?? image?.digest;
  return a.image !== undefined && (a.image.digest === b.image?.digest || originOf(a) === originOf(b));
}

function launchSettings({ command, entrypoint, env, files }: ServiceDefinition): unknown[] {
  return [command, entrypoint, env, files];
}

/** Those of `ports` that stand alone, or behind a name of this service. */
function portsNamedIn(settings: readonly unknown[], ports: readonly number[], member: Member): number[] {
  const hosts = [undefined, 'localhost', '127.0.0.1', '0.0.0.0', ...memberHostNames(member)];
  const own = addressesIn(settings).filter(({ host }) => hosts.includes(host));
  return ports.filter((port) => own.some((address) => address.port === port));
}

function addressesIn(settings: readonly unknown[]): { readonly host: string | undefined; readonly port: number }[] {
  const found = JSON.stringify(settings).matchAll(/(?<![\w.-])(?:([\w.-]+):)?(\d+)(?![\w.])/g);
  return [...found].map(([, host, port]) => ({ host, port: Number(port) }));
}

function memberHostNames({ name, service }: Member): readonly string[] {
  const { aliases = [name], naming } = service;
  return withNetworks([...aliases, ...(naming?.containers ?? [])], naming);
}

/** Whether the port of the image belongs to another service, which runs another command. Options alone make no other command. */
function isWorkerBeside(member: Member, twins: readonly Member[], dependents: readonly Member[]): boolean {
  const { service, image } = member;
  if (portsNamedIn([service.entrypoint, service.command], image?.tcpPorts ?? [], member).length > 0) return false;
  const addressed = addressesIn(dependents.map((other) => launchSettings(other.service)));
  if (addressed.some(({ host = '' }) => memberHostNames(member).includes(host))) return false;
  const serves = (twin: Member): boolean =>
    isDialled(twin) || (twin.service.exposed ?? []).length > 0 || (twin.service.command ?? twin.service.entrypoint) === undefined;
  return twins.some((twin) => serves(twin) && commandBeforeOptions(twin) !== commandBeforeOptions(member));
}

/** The words before the first long option. */
function commandBeforeOptions({ service: { entrypoint = [], command = [] }, image }: Member): string {
  const own = [...splitCommandWords(entrypoint), ...(typeof command === 'function' ? [] : splitCommandWords(command))].join(' ');
  const line = own === '' || own.startsWith('-') ? (image?.command ?? []).join(' ') : own;
  return line.replace(/ --.*/s, '');
}
