// Shows the values of a chart at the time under the pointer, or at a time that the arrow keys select.

/** @type {{ plot: HTMLElement, fraction: number } | null} */
let selected = null;

/** @type {WeakMap<Element, string>} */
const latest = new WeakMap();

/**
 * @param {HTMLElement} plot
 * @param {number | null} fraction The position from 0 to 1, or null to show the latest values again.
 */
function select(plot, fraction) {
  const chart = plot.parentElement;
  const [crosshair, time] = [plot.querySelector('.crosshair'), plot.querySelector('time')];
  if (!chart || !(crosshair instanceof HTMLElement) || !time) return;
  selected = fraction === null ? null : { plot, fraction: Math.min(Math.max(fraction, 0), 1) };
  crosshair.hidden = !selected;
  for (const entry of chart.querySelectorAll('.legend li')) {
    const [values, label] = [entry.getAttribute('data-values')?.split('|') ?? [], entry.querySelector('b')];
    if (!label) continue;
    if (!latest.has(label)) latest.set(label, label.textContent ?? '');
    if (!selected) {
      label.textContent = latest.get(label) ?? '';
      latest.delete(label);
      continue;
    }
    const index = Math.round(selected.fraction * (values.length - 1));
    label.textContent = values[index] ?? '';
    time.textContent = new Date(Number(chart.dataset.first) + index * Number(chart.dataset.step)).toISOString().slice(5, 19).replace('T', ' ');
    crosshair.style.left = `${(100 * index) / (values.length - 1)}%`;
    crosshair.classList.toggle('late', selected.fraction > 0.5);
  }
}

/**
 * @param {Event} event
 * @returns {HTMLElement | null}
 */
function findPlot({ target }) {
  return target instanceof Element ? target.closest('.plot') : null;
}

document.addEventListener('pointermove', (event) => {
  const plot = findPlot(event);
  if (selected && selected.plot !== plot) select(selected.plot, null);
  if (plot) select(plot, (event.clientX - plot.getBoundingClientRect().left) / plot.clientWidth);
});

document.addEventListener('keydown', (event) => {
  const [plot, step] = [findPlot(event), { ArrowLeft: -0.02, ArrowRight: 0.02 }[event.key]];
  if (!plot || !step) return;
  event.preventDefault();
  select(plot, (selected?.plot === plot ? selected.fraction : 1) + step);
});

document.addEventListener('focusout', () => selected && select(selected.plot, null));

// A refresh has put the latest values into the legend.
document.addEventListener('refreshed', () => {
  if (!selected) return;
  selected.plot.parentElement?.querySelectorAll('.legend b').forEach((label) => latest.delete(label));
  select(selected.plot, selected.fraction);
});
