import { inventory, volumeSizes } from "../data/feeds.js";
import { about, lostWith } from "../data/stack.js";
import { bad, idle, ok, stateOf, warn, worstFirst } from "../data/states.js";
import { useStore } from "../data/store.js";
import { bytes, count } from "../format.js";
import { html } from "../html.js";
import { Card, Heading, link, Loaded, nodeChip, serviceLink, several } from "../parts/basics.js";
import { stateCell, Table } from "../parts/table.js";

const nodesOf = (volume) => volume.copies ?? [volume.node];

function volumeState(stack, volume) {
  const lost = lostWith(stack, nodesOf(volume));
  if (lost.length === nodesOf(volume).length) return bad("node missing");
  return stateOf([...about(stack, "volume", volume.name), ...lost], volume.services?.length > 0 ? ok("in use") : idle("unused"));
}

function copyState({ responds, complete, inSync, lag }) {
  if (!responds) return bad("no answer");
  if (!complete) return warn("copying");
  return inSync ? ok("in sync") : warn(`${count(lag.changes, "change")} behind`);
}

const volumeColumns = {
  Name: (volume) => volume.name,
  State: stateCell,
  Size: ({ size }) => (size && !size.measured ? "measuring" : bytes(size?.bytes)),
  Node: (volume) => several(nodesOf(volume).map((node) => link("nodes", node))),
  "Used by": (volume) => several(volume.services?.map(serviceLink)),
};

const folderColumns = {
  Name: (folder) => folder.name,
  Size: (folder) => `${bytes(folder.bytes)} in ${count(folder.files, "file")}`,
  Conflicts: (folder) => html`${folder.conflicts} <small>${folder.conflict}</small>`,
  Copies: (folder) => several(folder.copies?.map((copy) => nodeChip(copy.node, copyState(copy)))),
};

export function Volumes({ stack }) {
  const sizes = useStore(volumeSizes).data;
  const row = (volume) => ({ ...volume, state: volumeState(stack, volume), size: sizes?.[volume.node]?.[volume.name] });
  const table = ({ volumes }) => html`
    <${Table} rows=${worstFirst((volumes ?? []).map(row))}
      columns=${volumeColumns} empty="No volumes" hint="Services get the volumes that their Compose file names." />`;
  return html`
    <${Heading} title="Volumes" />
    <${Card}><${Loaded} feed=${inventory}>${table}<//><//>
    ${stack.folders && html`<${Card} title="Replicated folders"><${Table} rows=${stack.folders} columns=${folderColumns} /><//>`}`;
}
