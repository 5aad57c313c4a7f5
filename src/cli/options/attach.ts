/** `--attach`: reads its file, and refuses the options that need nodes of our own. */
import { resolve } from 'node:path';
import { type Attachment, attachedWorld, badInput, kebabCase, type WorldName } from '../../core/index.ts';
import { surveyTarget } from '../../run/index.ts';
import { readAttachFile } from '../../suite/index.ts';
import type { RunFlags } from './options.ts';

const startsNodes = 'Faultline starts no node of an attached cluster';

const refusedOptions: Readonly<Partial<Record<keyof RunFlags, string>>> = {
  world: 'an attached cluster is a world of its own',
  nodes: 'the file names the nodes',
  binary: startsNodes,
  upgradeTo: startsNodes,
  bug: startsNodes,
  plan: startsNodes,
  nodeArg: startsNodes,
  keepRunning: 'the cluster keeps running anyway',
  env: `${startsNodes}. The file's commands get your own environment`,
  explore: 'it varies the nodes and their settings',
  jobs: 'one run at a time holds the cluster',
};

type AttachFlags = Partial<Pick<RunFlags, 'attach' | 'world'>>;

/** The file is read once, because it may be a pipe. */
const read = new Map<string, Attachment>();

/** Undefined without `--attach`. */
export function attachmentOf(flags: AttachFlags): Attachment | undefined {
  const { attach: file } = flags;
  if (file === undefined) return undefined;
  for (const [name, why] of Object.entries(refusedOptions)) {
    const value: unknown = Reflect.get(flags, name);
    const isDefault = value === undefined || (Array.isArray(value) && value.length === 0) || (name === 'jobs' && value === 1);
    if (!isDefault) throw badInput('attach-conflict', `--${kebabCase(name)}: expected no such option with --attach, because ${why}`);
  }
  const attachment = read.get(resolve(file)) ?? readAttachFile(file);
  read.set(resolve(file), attachment);
  return attachment;
}

/** With the faults that its hosts allow. */
export async function surveyedAttachmentOf(flags: AttachFlags): Promise<Attachment | undefined> {
  const attachment = attachmentOf(flags);
  return attachment && (await surveyTarget(attachment));
}

/** The world that the options choose; undefined if they leave it open. */
export function chosenWorld(flags: AttachFlags): WorldName | undefined {
  return attachmentOf(flags) === undefined ? flags.world : attachedWorld;
}
