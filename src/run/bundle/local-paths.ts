/** Removes the paths of this machine from a text. The path of a request looks the same, so a path counts only if its folder exists here. */
import { existsSync } from 'node:fs';
import { homedir } from 'node:os';
import { basename, resolve } from 'node:path';
import { fileURLToPath, pathToFileURL } from 'node:url';
import { packageUrl } from '../../core/index.ts';

/** In a bundle, the folder for files that the sender has outside the project. */
export const EXTERNAL = 'external';

/** A color code or a short option, as in `-I/opt`, may stand right before a path. */
const pathStart = String.raw`(?:file://|(?<![\w.~*/})-])|(?<=\[[\d;]{0,12}m|\s-[A-Za-z]|\\[nt]|://))`;
const absolutePath = new RegExp(String.raw`${pathStart}((?:/[\p{L}\p{N}_.@%+~-]+){2,})`, 'gu');
/** The run may have been made on another machine, and temporary folders are gone. */
const privateFolder = /^\/(?:home|Users|root|tmp)\//;
/** These mean the same on the receiver's machine, or in a container. */
const systemFolder = /^\/(?:bin|sbin|usr|lib\d*|etc|dev|proc|sys|run|var\/(?:lib|log|run))\//;

/** For what a run has recorded. `runFolders`: where the run is, and where it was made. */
export function recordWithoutPaths(runFolders: readonly string[]): (text: string) => string {
  const folders = new Map([
    [homedir(), '~'],
    [resolve(fileURLToPath(packageUrl('.'))), 'node_modules/faultline'],
    [process.cwd(), '.'],
    ...runFolders.map((folder) => [folder, '.'] as const),
  ]);
  const innerFirst = [...folders].sort(([a], [b]) => b.length - a.length);
  const patterns = innerFirst.map(([folder, short]) => ({ pattern: folderPattern(folder), short }));
  return (text) => {
    if (!text.includes('/')) return text;
    const shortened = patterns.reduce((rest, { pattern, short }) => rest.replace(pattern, short), text);
    return shortened.replace(absolutePath, (whole, path: string) => (isLocal(path) ? `.../${basename(path)}` : whole));
  };
}

/** For a plan or a description, which must still run. `top`: how the text refers to the bundle's folder. `moved` gets the new place of each outside file. */
export function inputWithoutPaths(text: string, top: string, moved: (path: string) => void): string {
  return text.replace(folderPattern(process.cwd()), top).replace(absolutePath, (whole, path: string) => {
    const isScratch = path.startsWith('/tmp/') && !existsSync(topOf(path));
    if (systemFolder.test(path) || isScratch || !isLocal(path)) return whole;
    const place = `${EXTERNAL}/${basename(path)}`;
    moved(place);
    return `${top}/${place}`;
  });
}

/** Matches the folder as a path and as a URL, but not as the beginning of a longer name. */
function folderPattern(folder: string): RegExp {
  if (folder === '/') return /(?!)/g;
  const forms = [folder, pathToFileURL(folder).pathname].map((form) => form.replace(/\W/g, '\\$&'));
  return new RegExp(String.raw`${pathStart}(?:${forms.join('|')})(?![\w-]|\.\w)`, 'g');
}

function isLocal(path: string): boolean {
  return privateFolder.test(path) || existsSync(topOf(path));
}

/** `/data` may exist here, and still begin the path of a request, so two levels are compared. */
function topOf(path: string): string {
  return path.split('/', 3).join('/');
}
