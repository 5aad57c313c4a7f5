/** The small system of `writeSmallSystem`, with a client that is a program. */
import { writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { packageUrl } from '../../../../src/core/index.ts';
import { writeSmallSystem } from '../../support/small-system.ts';

export interface ProgramSystem {
  /** JavaScript that the program runs before its ready line. */
  readonly atStart?: string;
  /** JavaScript that it runs for each line, which may `return`. It sees `request`, `count`, `run` and `answer(fields)`. */
  readonly atRequest?: string;
  /** JavaScript for the options of `programClient`, and for further fields of the module. */
  readonly options?: string;
  readonly fields?: string;
  readonly server?: Omit<Parameters<typeof writeSmallSystem>[2], 'fields'>;
}

/** Writes `NAME.mjs`, `NAME.yaml` and `NAME-client.mjs`. */
export function writeProgramSystem(folder: string, name: string, system: ProgramSystem = {}, suite: object = {}): void {
  const { atStart = '', atRequest = '', options = '', fields = '', server } = system;
  const program = `
    import fs from 'node:fs';
    import { createInterface } from 'node:readline';
    const run = JSON.parse(process.env.FAULTLINE_CLIENT);
    let count = 0;
    ${atStart};
    console.log('{"ready":true}');
    createInterface(process.stdin).on('line', async (line) => {
      const request = JSON.parse(line);
      const answer = (fields) => console.log(JSON.stringify({ id: request.id, ...fields }));
      count += 1;
      ${atRequest};
      if (request.abandon) return;
      try {
        const response = await fetch('http://' + request.address + '/' + encodeURIComponent(line), { method: 'POST' });
        answer({ type: 'ok', value: (await response.json()).value });
      } catch {
        answer({ type: 'error', error: 'internal' });
      }
    });`;
  writeFileSync(join(folder, `${name}-client.mjs`), program);
  const command = JSON.stringify([process.execPath, `${name}-client.mjs`]);
  const client = `(await import('${packageUrl('dist/src/system/index.js')}')).programClient({ command: ${command}, ${options} })`;
  writeSmallSystem(folder, name, { ...server, fields: `operations: ['read', 'write'], client: ${client}, ${fields}` }, suite);
}
