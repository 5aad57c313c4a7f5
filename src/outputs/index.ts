/**
 * Which existing files a command may replace. A file that an option names as an output may hold anything, unless the command also reads it.
 * Any other file must be of the kind that the command writes, also in a folder that an option names. The folder of a run is wholly ours.
 */
export { type FileKind, requireReplaceable, requireReplaceableFolder } from './kinds.ts';
export { isAnOutputAnInput, noteInput, requireInputsKept, setNamedOutputs } from './named-outputs.ts';
