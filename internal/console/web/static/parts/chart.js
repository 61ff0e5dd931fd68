// One line over time, drawn by uPlot.
import { Store, useStore } from "../data/store.js";
import { bytes, dateAndTime, none, percent, timeOfDay } from "../format.js";
import { html, useEffect, useRef, useState } from "../html.js";

const height = 150;
const minSeconds = 30;
const powersOfTwo = Array.from({ length: 50 }, (_, power) => 2 ** power);

const darkScheme = matchMedia("(prefers-color-scheme: dark)");
const dark = new Store(darkScheme.matches);
darkScheme.addEventListener("change", () => dark.set(darkScheme.matches));

function timeLabels(_plot, ticks, _axis, _space, step) {
  return ticks.map((tick) => (step < 86400 ? timeOfDay(tick * 1000).slice(0, step < 60 ? 8 : 5) : dateAndTime(tick * 1000).slice(5, 10)));
}

function options(box, format, onCursor) {
  const style = getComputedStyle(box);
  const [accent, muted, line] = ["--accent", "--muted", "--line"].map((name) => style.getPropertyValue(name));
  const axis = { stroke: muted, font: `11px ${style.fontFamily}`, ticks: { show: false }, grid: { stroke: line, width: 1 } };
  return {
    width: box.clientWidth,
    height,
    legend: { show: false },
    cursor: { y: false, drag: { x: false } },
    scales: {
      x: { range: ({ data: [times] }) => (times.length > 0 ? [Math.min(times[0], times.at(-1) - minSeconds), times.at(-1)] : [null, null]) },
      y: { range: (_, _min, max) => [0, Math.max(1.15 * max, format === percent ? 0.01 : 1)] },
    },
    axes: [
      { ...axis, grid: { show: false }, size: 26, space: 80, values: timeLabels },
      { ...axis, size: 62, values: (_, ticks) => ticks.map(format), ...(format === bytes && { incrs: powersOfTwo }) },
    ],
    series: [{}, { stroke: accent, fill: `${accent}22`, width: 2, points: { show: false } }],
    hooks: { setCursor: [(plot) => onCursor(plot.cursor.idx)] },
  };
}

// Chart takes points as [seconds, value]. The value null is a gap.
export function Chart({ title, points, format }) {
  const box = useRef();
  const [plot, setPlot] = useState();
  const [cursor, setCursor] = useState(null);
  const scheme = useStore(dark);
  useEffect(() => {
    const created = new uPlot(options(box.current, format, setCursor), [[], []], box.current);
    const sizes = new ResizeObserver(([{ contentRect }]) => created.setSize({ width: contentRect.width, height }));
    sizes.observe(box.current);
    setPlot(created);
    return () => {
      sizes.disconnect();
      created.destroy();
    };
  }, [scheme, format]);
  useEffect(() => plot?.setData([points.map(([time]) => time), points.map(([, value]) => value)]), [plot, points]);
  const [time, value] = points[cursor] ?? points.at(-1) ?? [];
  return html`
    <figure class="chart">
      <figcaption>
        ${title}<strong>${value == null ? none : format(value)}</strong>
        ${format === percent && html`<small>of one processor</small>`}
        ${points[cursor] && html`<small>${dateAndTime(time * 1000)}</small>`}
      </figcaption>
      <div ref=${box} style=${{ height: `${height}px` }} role="img" aria-label="${title} over time"></div>
    </figure>`;
}
