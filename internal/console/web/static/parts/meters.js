// Bars for what a node or a server uses.
import { bytes, percent } from "../format.js";
import { html } from "../html.js";

const nearlyFull = 0.9;

function meter(label, text, share, size) {
  return html`
    <div class="meter" title=${size && `${text} of ${size}`}>
      <p><small>${label}</small><span>${text}${size && html`<span class="size"> of ${size}</span>`}</span></p>
      <div><i class=${share > nearlyFull ? "full" : ""} style=${{ width: percent(share || 0) }}></i></div>
    </div>`;
}

export const cpuMeter = ({ cpu, processors }) => meter("CPU", percent(cpu), cpu / processors, processors && percent(processors));
export const memoryMeter = ({ memory, memorySize }) => meter("Memory", bytes(memory), memory / memorySize, memorySize && bytes(memorySize));

// diskMeter shows the fullest disk.
export function diskMeter({ disks = [] }) {
  const { used, size } = disks.toSorted((a, b) => b.used / b.size - a.used / a.size)[0] ?? {};
  return meter("Disk", bytes(used), used / size, size && bytes(size));
}

export const shareMeter = (used, size) => meter(`${bytes(used)} of ${bytes(size)}`, percent(used / size), used / size);
