// Small components that all pages use.
import { ownerOf } from "../data/stack.js";
import { clock, useStore } from "../data/store.js";
import { dateAndTime, duration, none } from "../format.js";
import { html } from "../html.js";
import { href } from "../route.js";

export const Badge = ({ state }) => html`<span class="badge dot ${state.tone}">${state.text}</span>`;

export const link = (page, name) => (name ? html`<a href=${href(page, name)}>${name}</a>` : none);
export const serviceLink = (service) => link(ownerOf(service).page, ownerOf(service).name);
export const several = (items) => (items?.length > 0 ? html`<span class="several">${items}</span>` : none);
export const code = (text) => (text ? html`<code>${text}</code>` : none);
export const ago = (time) => (time ? html`<${Ago} time=${time} />` : none);

// prose shows the `commands` in a message as code.
export const prose = (text) => text.split(/`([^`]+)`/).map((part, i) => (i % 2 ? code(part) : part));

// nodeChip links to a node that has a copy of some data.
export function nodeChip(node, state) {
  return html`<a class="chip dot ${state.tone}" href=${href("nodes", node)}>${node} <small>${state.text}</small></a>`;
}

function Ago({ time }) {
  return html`<time title=${dateAndTime(time)}>${duration(useStore(clock) - new Date(time))} ago</time>`;
}

export function Until({ time }) {
  return html`<time title=${dateAndTime(time)}>in ${duration(new Date(time) - useStore(clock))}</time>`;
}

export function Heading({ title, state, children }) {
  return html`
    <div class="heading">
      <h1>${title}</h1>
      ${state && html`<${Badge} state=${state} />`}
      <div class="tools">${children}</div>
    </div>`;
}

export function Card({ title, tools, tone = "", look = "", children }) {
  return html`
    <section class="card ${tone} ${look}">
      ${title && html`<header><h2>${title}</h2><div class="tools">${tools}</div></header>`}
      ${children}
    </section>`;
}

// Facts shows values by their names, and leaves out those that are missing.
export function Facts({ of }) {
  const known = Object.entries(of).filter(([, value]) => value === 0 || (value && value !== none));
  return html`<dl class="facts">${known.map(([name, value]) => html`<div key=${name}><dt>${name}</dt><dd>${value}</dd></div>`)}</dl>`;
}

export function Filter({ label, value, onChange }) {
  return html`<input type="search" placeholder=${label} aria-label=${label} value=${value} onInput=${(e) => onChange(e.target.value)} />`;
}

export function Empty({ title, hint }) {
  return html`<div class="empty"><strong>${title}</strong>${hint && html`<p>${prose(hint)}</p>`}</div>`;
}

export function NotFound({ name }) {
  return html`<${Heading} title="Not found" /><${Card}><${Empty} title="${name ?? "This page"} does not exist." /><//>`;
}

export function Failure({ title, error }) {
  return html`
    <div class="notice warn" role="alert">
      ${title && html`<strong>${title}</strong>`}
      <span>${prose(error.message)}</span>
      ${error.hint && html`<span>${prose(error.hint)}</span>`}
    </div>`;
}

export const Problem = ({ title, text }) => text && html`<${Failure} title=${title} error=${{ message: text }} />`;

export const isLog = (text) => text?.includes("\n") ?? false;

// Log shows its lines when the user asks for them.
export const Log = ({ text }) => html`<details class="log"><summary>Log</summary><pre>${text}</pre></details>`;

// Loaded calls its child with the data of a feed, and says if that data is missing or old.
export function Loaded({ feed, children }) {
  const { data, time, error } = useStore(feed);
  return html`
    ${error && html`<${Failure} title=${time && `Not updated since ${dateAndTime(time)}.`} error=${error} />`}
    ${data ? children(data) : !error && html`<${Empty} title="Loading…" />`}`;
}
