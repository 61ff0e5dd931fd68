const $ = (selector) => document.querySelector(selector);
const report = (error) => { $("[role=alert]").textContent = error.message; };

async function api(path, options) {
  const response = await fetch("api/v2/" + path, options);
  if (!response.ok) throw new Error(`Buildbot answered ${response.status}: ${await response.text()}`);
  return response.json();
}

async function list() {
  const { builds } = await api("builds?order=-buildid&limit=30&property=repository");
  $("tbody").replaceChildren();
  for (const build of builds) {
    const row = $("tbody").insertRow();
    const log = Object.assign(document.createElement("a"), {
      textContent: "#" + build.number,
      href: `api/v2/builds/${build.buildid}/steps/compile/logs/stdio/raw_inline`,
    });
    for (const content of [log, build.properties.repository?.[0] ?? "", build.state_string]) row.insertCell().append(content);
  }
}

$("form").onsubmit = (event) => {
  event.preventDefault();
  $("[role=alert]").textContent = "";
  const call = { jsonrpc: "2.0", id: 1, method: "force", params: { repository: event.target.repository.value } };
  api("forceschedulers/start", { method: "POST", headers: { "Content-Type": "application/json" }, body: JSON.stringify(call) }).catch(report);
};
$("#user").textContent = window.buildbotFrontendConfig.user.username;
list().catch(report);
setInterval(() => list().catch(report), 3000);
