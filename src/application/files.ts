/** The configuration files of a service. Their languages have braces too, so only the names that we know are placeholders in them. */

import { statSync } from 'node:fs';
import { posix, resolve } from 'node:path';
import { type Mount, messageOf, type NodeCommand, orUndefined } from '../core/index.ts';
import { type Path, placeProblems, readInputFile, throwProblems } from '../suite/index.ts';
import type { ApplicationDefinition, ServiceDefinition, ServiceLaunch } from '../system/index.ts';
import { nodePlaceholders } from './addresses.ts';
import { type ApplicationSource, placeOfText } from './source.ts';
import { fill, withPlaceholders } from './templates.ts';

const TEMPLATE_MIB_MAX = 1;
const FOLDER_IN_CONTAINER = '/etc/faultline';

type Refuse = ApplicationSource['refuse'];

/** The description in which each file is a text like those of `env`: read from its template, and with the foreign braces escaped. */
export function withFiles(definition: ApplicationDefinition, folder: string, refuse: Refuse): ApplicationDefinition {
  const owners = ['files', ...Object.keys(definition.services)];
  const isPlaceholder = (name: string): boolean => nodePlaceholders.includes(name) || owners.some((owner) => name.startsWith(`${owner}.`));
  const services = Object.entries(definition.services).map(([name, service]) => {
    const files = Object.entries(service.files ?? {}).map(([file, given]) => {
      const text = readServiceFile(given, folder, (message, ...more) =>
        refuse([{ code: 'bad-value', path: ['services', name, 'files', file, ...more], message }]),
      );
      return [file, withPlaceholders(text, isPlaceholder)];
    });
    return [name, service.files === undefined ? service : { ...service, files: Object.fromEntries(files) }];
  });
  return { ...definition, services: Object.fromEntries(services) };
}

function readServiceFile(
  file: NonNullable<ServiceDefinition['files']>[string],
  folder: string,
  fail: (message: string, ...path: Path) => void,
): string {
  if (typeof file === 'string') {
    const isPath = orUndefined(() => statSync(resolve(folder, file)).isFile()) === true;
    if (isPath) fail(`expected the text of the file, got a path; write { template: ${file} }`);
    return file;
  }
  try {
    return readInputFile(resolve(folder, file.template), TEMPLATE_MIB_MAX);
  } catch (error) {
    fail(`expected a text file, got: ${messageOf(error)}`, 'template');
    return '';
  }
}

/** Like `refuse`, but a mistake in a template gets its place there. `definition`: before `withFiles`. */
export function refusingInTemplates(definition: ApplicationDefinition, folder: string, refuse: Refuse): Refuse {
  return (problems) => {
    const inTemplates = problems.flatMap((problem) => {
      const [section, service = '', field, name = ''] = problem.path;
      const file = section === 'services' && field === 'files' ? definition.services[service]?.files?.[name] : undefined;
      const { text } = problem;
      if (typeof file !== 'object' || text === undefined) return [];
      const path = resolve(folder, file.template);
      return placeProblems([problem], 'system', () => placeOfText(text, readInputFile(path), { file: path }));
    });
    throwProblems(inTemplates);
    refuse(problems);
  };
}

/** The value of each `{files.NAME}`. The files are not on the node's disk, so its faults spare them, and its data folder begins empty. */
export function filePathsOf({ files = {}, image }: ServiceDefinition, dataFolder: string): Record<string, string> {
  const folder = image === undefined ? posix.join(dataFolder, '..', 'files') : FOLDER_IN_CONTAINER;
  return Object.fromEntries(Object.keys(files).map((name) => [`files.${name}`, `${folder}/${name}`]));
}

/** The command with the files of its service, which `withFiles` has read. */
export function withFilled(command: NodeCommand, { files, image }: ServiceDefinition, { values }: ServiceLaunch): NodeCommand {
  if (files === undefined) return command;
  const filled = Object.entries(files).map(([name, text]) => [values[`files.${name}`] ?? '', fill(String(text), values)] as const);
  if (image === undefined) return { ...command, files: Object.fromEntries(filled) };
  return { ...command, mounts: [...(command.mounts ?? []), ...filled.map(([target, text]): Mount => ({ type: 'text', target, text }))] };
}
