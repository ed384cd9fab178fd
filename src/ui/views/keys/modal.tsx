import type { ComponentChildren } from 'preact';
import { useId, useLayoutEffect, useRef } from 'preact/hooks';
import { mayDiscard } from '../../typed-text.tsx';

interface ModalProps {
  readonly title: ComponentChildren;
  readonly close: () => void;
  readonly children: ComponentChildren;
}

/** A dialog that is open for as long as it is mounted. Escape asks before it discards typed text. */
export function Modal({ title, close, children }: ModalProps) {
  const dialog = useRef<HTMLDialogElement>(null);
  const id = useId();
  useLayoutEffect(() => {
    const element = dialog.current;
    element?.showModal();
    // Unlike its removal, this returns the focus to the button that has opened the dialog.
    return () => element?.close();
  }, []);
  return (
    <dialog
      ref={dialog}
      aria-labelledby={id}
      onCancel={(event) => {
        event.preventDefault();
        if (event.cancelable && mayDiscard(event.currentTarget)) close();
      }}
      // A browser closes the dialog after a repeated Escape, which the page can't cancel.
      onClose={({ currentTarget }) => {
        if (!currentTarget.isConnected) return;
        if (mayDiscard(currentTarget)) close();
        else currentTarget.showModal();
      }}
    >
      <h2 id={id}>{title}</h2>
      {children}
    </dialog>
  );
}
