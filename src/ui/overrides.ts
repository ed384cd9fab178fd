// Keeps the second half of a double click from pressing a button that has appeared meanwhile.

/** How far a pointer or a finger strays between two clicks that are meant for the same place. */
const SAME_PLACE_PX = 12;

/**
 * A button that overrides a refusal, or undoes another button, has a place of its own and the attribute `data-overrides`.
 * A narrow window or a longer text can still move it under the pointer, so it then asks before it acts.
 */
export function guardOverrides(): void {
  let last: { readonly x: number; readonly y: number; readonly label: string | undefined } | undefined;
  const onClick = (event: MouseEvent) => {
    const { clientX: x, clientY: y, target, detail: clickCount } = event;
    const button = target instanceof Element ? target.closest('button') : null;
    const label = button?.textContent;
    const wasForOther =
      last !== undefined && last.label !== label && Math.hypot(x - last.x, y - last.y) < SAME_PLACE_PX;
    // A click by the keyboard has no place.
    last = clickCount === 0 ? undefined : { x, y, label };
    if (wasForOther && button?.hasAttribute('data-overrides') && !confirm(`${label}?`))
      event.stopPropagation();
  };
  addEventListener('click', onClick, { capture: true });
}
