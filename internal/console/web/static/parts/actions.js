// Buttons that change the stack. Each one asks first.
import { may } from "../data/api.js";
import { refresh, Store, useStore } from "../data/store.js";
import { html, useEffect, useLayoutEffect, useRef, useState } from "../html.js";
import { route } from "../route.js";
import { Failure } from "./basics.js";

const toastTime = 8000;
const question = new Store(null);
const toast = new Store(null);
route.listen(() => question.set(null)); // a question is about the page that has asked it

// Action is a button for the users with a role. Its dialog keeps the children and the function run from the time of the click, so a live
// update cannot change what the user confirms. run gets the values of the fields and an ID for them, and returns a message.
// If its error has a question, that replaces the children and run. Without run, the dialog only explains.
export function Action(props) {
  const { role, label, title, look = "" } = props;
  const open = () => question.set({ ...props, id: crypto.randomUUID() });
  return may(role) && html`<button class=${look} aria-label=${title} aria-haspopup="dialog" onClick=${open}>${label}</button>`;
}

export function Field({ label, help, ...input }) {
  return html`
    <label class="field"><span>${label}</span><input autocomplete="off" ...${input} />${help && html`<small>${help}</small>`}</label>`;
}

export function Choice({ label, help, name, values }) {
  return html`
    <label class="field">
      <span>${label}</span>
      <select name=${name}>${values.map((value) => html`<option>${value}</option>`)}</select>
      <small>${help}</small>
    </label>`;
}

export function Dialog() {
  const asked = useStore(question);
  return asked && html`<${Question} key=${asked.id} ...${asked} />`;
}

function Question({ id, label, title, look, run, children }) {
  const dialog = useRef();
  const [{ busy, error }, setProgress] = useState({});
  const requests = useRef({}).current; // a request that is sent again keeps its ID, unless the user has changed it
  useLayoutEffect(() => dialog.current.showModal(), []);
  async function submit(event) {
    event.preventDefault();
    if (busy) return;
    setProgress({ busy: true });
    const fields = Object.fromEntries(new FormData(event.target));
    const request = (requests[JSON.stringify(fields)] ??= crypto.randomUUID());
    try {
      toast.set({ text: await run(fields, request) });
      dialog.current?.close();
    } catch (error) {
      if (dialog.current && error.question) question.set({ ...question.value, ...error.question });
      if (dialog.current) setProgress({ error });
      else toast.set({ text: `${title}: ${error.message}` });
    }
    refresh();
  }
  return html`
    <dialog ref=${dialog} aria-labelledby="question" onClose=${() => question.value?.id === id && question.set(null)}>
      <form onSubmit=${submit}>
        <h2 id="question">${title}</h2>
        ${children}
        ${error && html`<${Failure} error=${error} />`}
        <div class="tools">
          <button type="button" onClick=${() => dialog.current.close()}>${busy || !run ? "Close" : "Cancel"}</button>
          ${run && html`<button type="submit" class="primary ${look ?? ""}" aria-disabled=${busy}>${busy ? "Working…" : label}</button>`}
        </div>
      </form>
    </dialog>`;
}

export function Toast() {
  const message = useStore(toast);
  useEffect(() => {
    const timer = setTimeout(() => toast.set(null), toastTime);
    return () => clearTimeout(timer);
  }, [message]);
  return html`<div class="toast" role="status">${message && html`<p>${message.text}</p>`}</div>`;
}
