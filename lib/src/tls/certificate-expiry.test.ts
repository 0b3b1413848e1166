// Tests when the end of a certificate is warned about.
import test from 'ava';
import { DAY, describeExpiry } from './certificate-expiry.ts';

const END = Date.parse('2030-06-01T00:00:00Z');
const leaf = {
  subject: 'CN=a',
  validFromDate: new Date(END - 730 * DAY),
  validToDate: new Date(END),
  ca: false,
};
const authority = { ...leaf, subject: 'CN=koi CA of shop', ca: true };

test("there is no warning for most of a certificate's life", (t) => {
  t.is(describeExpiry(leaf, END - 91 * DAY), undefined);
});

for (const [left, said] of [
  [
    30 * DAY,
    /this host's certificate \(CN=a\) expires in 30 days, on 2030-06-01T00:00:00Z: renew it/,
  ],
  [7 * DAY, /expires in 7 days/],
  [DAY, /expires in 24 hours/],
  [90 * 60_000, /expires in 90 minutes/],
  [0, /expired on 2030-06-01T00:00:00Z, so new connections will be refused: renew it/],
] as const) {
  test(`${left / DAY} days before its end`, (t) => {
    t.regex(describeExpiry(leaf, END - left) ?? '', said);
  });
}

test('a warning about a CA names the CA', (t) => {
  t.regex(
    describeExpiry(authority, END - DAY) ?? '',
    /the CA certificate \(CN=koi CA of shop\) .*renew-certificates/,
  );
});

test('a certificate that is not valid yet causes a warning that names its effect', (t) => {
  const early = leaf.validFromDate.getTime() - DAY;
  t.regex(
    describeExpiry(leaf, early) ?? '',
    /is not valid before .*, so other hosts will refuse it: check this host's clock/,
  );
});
