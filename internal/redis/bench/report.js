"use strict";

const commands = ["SET", "GET"];
const sizes = [...new Set(results.map((r) => r.size))];
const colours = ["#2563eb", "#d97706", "#be185d"];
const number = new Intl.NumberFormat("en", { notation: "compact", maximumSignificantDigits: 3 });

function sizeText(bytes) {
  if (bytes === undefined) return "";
  const [unit, name] = [[2 ** 20, "MiB"], [2 ** 10, "KiB"], [1, "B"]].find(([unit]) => bytes % unit === 0);
  return bytes / unit + name;
}

// line has a gap where a size has no successful request.
function line(label, command, pick) {
  const found = sizes.map((size) => results.find((r) => r.command === command && r.size === size));
  return { label, values: found.map((r) => (r && pick(r)) || null) };
}

function plot(id, scale, lines) {
  const box = document.getElementById(id);
  const area = () => ({ width: box.clientWidth, height: 260 });
  const text = (n) => (n == null ? "" : number.format(n));
  const grid = { stroke: "#eceef2", width: 1 };
  const chart = new uPlot({
    ...area(),
    cursor: { drag: { x: false } },
    scales: { x: { time: false, range: [-0.5, sizes.length - 0.5] }, y: scale },
    axes: [
      { grid, incrs: [1, 2, 4, 8, 16, 32, 64], values: (_, ticks) => ticks.map((i) => sizeText(sizes[i])) },
      { grid, values: (_, ticks) => ticks.map(text) },
    ],
    series: [
      { label: "Value size", value: (_, i) => sizeText(sizes[i]) },
      ...lines.map(({ label }, i) => ({ label, stroke: colours[i], width: 2, points: { show: true }, value: (_, n) => text(n) })),
    ],
  }, [[...sizes.keys()], ...lines.map((l) => l.values)], box);
  addEventListener("resize", () => chart.setSize(area()));
}

const logarithmic = { distr: 3 };
const fromZero = { range: (_, min, max) => [0, 1.1 * (max || 1)] };
plot("rate", logarithmic, commands.map((c) => line(c, c, (r) => r.requestsPerSecond)));
plot("bandwidth", fromZero, commands.map((c) => line(c, c, (r) => r.bytesPerSecond / 2 ** 20)));
for (const command of commands) {
  plot(command, logarithmic, ["p50", "p95", "p99"].map((p) => line(p, command, (r) => r.latencyMs[p])));
}
