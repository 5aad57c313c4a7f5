import fc from 'fast-check';

/** Any character of Unicode. fast-check's own unit 'binary' lists all million of them first, which takes more than a second. */
export const anyCharacter = fc
  .oneof(fc.nat({ max: 0xff }), fc.nat({ max: 0xd7ff }), fc.integer({ min: 0xe000, max: 0x10ffff }))
  .map((code) => String.fromCodePoint(code));
