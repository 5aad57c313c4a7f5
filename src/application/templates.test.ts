import fc from 'fast-check';
import { expect, it } from 'vitest';
import { mariadb } from '../../nodes/adapters/mariadb/system.ts';
import { postgres } from '../../nodes/adapters/postgres/system.ts';
import { namesIn, quotedNamesIn, withLiteralComments } from './templates.ts';

const standard = ['{free}', "'it''s -- {quoted}'", `"it's {quoted}"`, "-- it's {comment}\n", "/* it's {comment} */"];

it.each([
  ['standard SQL', undefined, []],
  ['PostgreSQL', postgres.driver?.syntax, ["E'\\' {quoted}'", "'\\'", "$a$ it's {quoted} $a$", "/* /* */ it's {comment} */", '# {free}']],
  ['MariaDB', mariadb.driver?.syntax, ["'\\' {quoted}'", "`it's {quoted}`", "# it's {comment}\n", '/*! {free} */', '1--{free}']],
])('tells the quotes and comments of %s apart', (_name, syntax, own) => {
  const property = fc.property(fc.array(fc.constantFrom(...standard, ...own)), (parts) => {
    const statement = withLiteralComments(parts.join(' '), syntax);
    expect(namesIn(statement)).toEqual(namesIn(parts).filter((name) => name !== 'comment'));
    expect(quotedNamesIn(statement, syntax)).toEqual(namesIn(parts).filter((name) => name === 'quoted'));
  });
  fc.assert(property, { seed: 1 });
});
