/**
 * Reads the files of a Compose project and resolves them as `docker compose config` does, without Docker. What Faultline cannot read or run as Compose would
 * is refused with its key and line. `keys.ts` lists which keys are used, ignored and refused.
 */

export { composeFilesAt } from './files.ts';
export { type ComposeOptions, type ComposeProject, readCompose } from './project.ts';
export type { ComposeService } from './service.ts';
