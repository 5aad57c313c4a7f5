import { writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { generate } from 'selfsigned';

/** For tests: an authority, and the certificates for 127.0.0.1 that it signs. All files are in one folder. */
export interface TestAuthority {
  /** File with the authority's own certificate. */
  readonly ca: string;
  sign(
    name: string,
    how?: { readonly days?: number; readonly uses?: object; readonly hostName?: string },
  ): Promise<{ readonly cert: string; readonly key: string }>;
}

const dayMs = 24 * 60 * 60 * 1000;
const kind = { keyType: 'ec', algorithm: 'sha256' } as const;

export async function createTestAuthority(folder: string, name: string): Promise<TestAuthority> {
  const save = (file: string, text: string): string => {
    writeFileSync(join(folder, file), text);
    return join(folder, file);
  };
  const own = await generate([{ name: 'commonName', value: name }], {
    ...kind,
    extensions: [
      { name: 'basicConstraints', cA: true, critical: true },
      { name: 'keyUsage', keyCertSign: true, critical: true },
    ],
  });
  return {
    ca: save(`${name}.crt`, own.cert),
    /** `days`: how long it is valid from two days ago, so one day makes an expired certificate. `hostName` replaces 127.0.0.1. */
    async sign(member, { days = 10, uses = { serverAuth: true, clientAuth: true }, hostName } = {}) {
      const from = Date.now() - 2 * dayMs;
      const made = await generate([{ name: 'commonName', value: member }], {
        ...kind,
        ca: { key: own.private, cert: own.cert },
        notBeforeDate: new Date(from),
        notAfterDate: new Date(from + days * dayMs),
        extensions: [
          { name: 'basicConstraints', cA: false },
          { name: 'extKeyUsage', ...uses },
          { name: 'subjectAltName', altNames: [hostName === undefined ? { type: 7, ip: '127.0.0.1' } : { type: 2, value: hostName }] },
        ],
      });
      return { cert: save(`${member}.crt`, made.cert), key: save(`${member}.key`, made.private) };
    },
  };
}
