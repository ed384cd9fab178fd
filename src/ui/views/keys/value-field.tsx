import { type Signal, useSignal } from '@preact/signals';
import { useEffect, useRef } from 'preact/hooks';
import { type LineEnding, lineEndingOf, withLineEnding } from '../../model/line-endings.ts';
import { isSaving } from '../../saving.ts';

interface ValueFieldProps {
  /** Exactly what will be saved, including its line endings. */
  readonly text: Signal<string>;
  /** In a dialog, the field has a visible label, and leaves the focus to the field before it. */
  readonly isInDialog: boolean;
}

/** A textarea that keeps the line endings of a stored or pasted text. */
export function ValueField({ text, isInDialog }: ValueFieldProps) {
  const ending = useSignal<LineEnding>(lineEndingOf(text.value) === '\r\n' ? '\r\n' : '\n');
  // "Format JSON" replaces the text with one that has LF.
  useEffect(() => {
    text.value = withLineEnding(text.value, ending.value);
  }, [text.value]);
  const hasHadCrlf = useRef(false);
  hasHadCrlf.current ||= ending.value === '\r\n';
  const textarea = useRef<HTMLTextAreaElement>(null);
  useEffect(() => {
    if (!isInDialog) textarea.current?.focus();
  }, []);
  /** `kept` is the part of the field's text that the inserted one doesn't replace. */
  const onInsert = (event: Event, data: DataTransfer | null, kept: string) => {
    const inserted = lineEndingOf(data?.getData('text/plain') ?? '');
    if (inserted === undefined || inserted === ending.value || isSaving.value) return;
    if (inserted !== 'mixed' && !kept.includes('\n')) ending.value = inserted;
    else if (!confirm(`The new text has other line endings. Change them to ${NAMES[ending.value]}?`))
      event.preventDefault();
  };
  return (
    <>
      <label class="field value">
        {isInDialog && <span aria-hidden="true">Value</span>}
        <textarea
          rows={Math.min(20, text.value.split('\n').length + 1)}
          aria-label="Value"
          spellcheck={false}
          readOnly={isSaving.value}
          value={withLineEnding(text.value, '\n')}
          ref={textarea}
          onInput={(event) => {
            text.value = withLineEnding(event.currentTarget.value, ending.value);
          }}
          onPaste={(event) => {
            const { value, selectionStart, selectionEnd } = event.currentTarget;
            onInsert(event, event.clipboardData, value.slice(0, selectionStart) + value.slice(selectionEnd));
          }}
          onDrop={(event) => onInsert(event, event.dataTransfer, event.currentTarget.value)}
        />
      </label>
      {hasHadCrlf.current && (
        <label class="row value">
          <input
            type="checkbox"
            checked={ending.value === '\r\n'}
            disabled={isSaving.value}
            onChange={(event) => {
              ending.value = event.currentTarget.checked ? '\r\n' : '\n';
              text.value = withLineEnding(text.value, ending.value);
            }}
          />
          Lines end with CRLF, as on Windows
        </label>
      )}
    </>
  );
}

const NAMES = { '\n': 'LF', '\r\n': 'CRLF' } as const;
