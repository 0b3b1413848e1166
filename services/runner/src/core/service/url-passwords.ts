// Hides passwords in a program's message, before it goes into verdicts and notifications.

/** Returns a text with `***` in place of the password of each URL in it. */
export function withoutUrlPasswords(text: string): string {
  return text.replace(/(:\/\/[^\s/:@]*):[^\s/]*@/g, '$1:***@');
}
