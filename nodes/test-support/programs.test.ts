import { afterEach, expect, it, vi } from 'vitest';
import { hasProgram } from './programs.ts';

afterEach(() => {
  vi.unstubAllEnvs();
  vi.restoreAllMocks();
});

it('a missing program skips its tests with a warning', () => {
  vi.stubEnv('FAULTLINE_REQUIRE_PROGRAMS', undefined);
  const warn = vi.spyOn(console, 'warn').mockImplementation(() => undefined);
  expect(hasProgram('no-such-program')).toBe(false);
  expect(warn).toHaveBeenCalledWith(expect.stringContaining('no-such-program'));
});

it('a missing program is an error if programs are required', () => {
  vi.stubEnv('FAULTLINE_REQUIRE_PROGRAMS', '1');
  expect(hasProgram(process.execPath)).toBe(true);
  expect(() => hasProgram('no-such-program')).toThrow('no-such-program');
});
