// The text of the event `unprotected`. The charter stores only that text, so the notification reads its impact back.
import { IMPACTS, type Impact, MEANINGS } from '@koi/lib/protocol/verdict-impact';
import type { MainReason } from '../../core/facts/view.ts';

const startOf = (impact: Impact) => `no longer protected: ${MEANINGS[impact]}. `;

export function describeLoss(impact: Impact, { text, remedy }: MainReason): string {
  return `${startOf(impact)}Cause: ${text}${remedy === undefined ? '' : `. Remedy: ${remedy}`}`;
}

/** Returns the impact that an event's text names. Undefined for other events, and for those stored before 0.3.0. */
export function impactIn(text: string): Impact | undefined {
  return IMPACTS.find((impact) => text.startsWith(startOf(impact)));
}
