/**
 * Integration tests need third-party programs. A test whose program is missing is skipped with a warning. With FAULTLINE_REQUIRE_PROGRAMS=1,
 * which `.ci/run` sets, it fails instead.
 */
import { spawnSync } from 'node:child_process';

/** Debian's packages install Python libraries for this interpreter, which need not be the first `python3` on PATH. */
export const debianPython = '/usr/bin/python3';

/** Whether the program runs with these arguments and succeeds. */
export function hasProgram(name: string, args: readonly string[] = ['--version']): boolean {
  const { status } = spawnSync(name, args, { stdio: 'ignore' });
  if (status !== 0) reportMissing(`\`${name} ${args.join(' ')}\``);
  return status === 0;
}

/** Throws if programs are required, and warns otherwise. The caller then skips the tests that need the program. */
export function reportMissing(program: string): void {
  if (process.env['FAULTLINE_REQUIRE_PROGRAMS'] === '1')
    throw new Error(`FAULTLINE_REQUIRE_PROGRAMS is set, but ${program} does not work here`);
  console.warn(`skipped: the tests that need ${program}, which does not work here`);
}
