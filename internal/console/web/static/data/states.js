// The states of all things, which follow from the conditions in the status. A state is { tone, text }.
const tones = ["bad", "warn", "busy", "ok", "idle"];
export const [bad, warn, busy, ok, idle] = tones.map((tone) => (text) => ({ tone, text }));

// Planned work ranks like success, so that a deploy moves no row.
const ranks = { bad: 0, warn: 1, busy: 2, ok: 2, idle: 3 };
export const worstFirst = (items) => items.toSorted((a, b) => ranks[a.state.tone] - ranks[b.state.tone]);

const bySeverity = { down: bad("down"), degraded: warn("degraded"), progress: busy("updating") };

// These codes have a better word than their severity. They also count as notes, which all conditions of an environment are.
const byCode = {
  "service-down": bad("down"),
  "node-missing": bad("missing"),
  "instance-failing": warn("degraded"),
  "task-failed": warn("failed"),
  "task-overdue": warn("overdue"),
  "redis-full": warn("full"),
  "service-starting": busy("starting"),
  "instance-changing": busy("deploying"),
  "service-stopped": idle("stopped"),
  "node-drained": idle("drained"),
};

// severityState returns the state of one condition.
export const severityState = ({ severity }) => (severity === "note" ? idle("note") : (bySeverity[severity] ?? bySeverity.degraded));

// stateOf returns the state of a thing with these conditions. Without any, it has the usual one.
export function stateOf(conditions, usual) {
  const counted = conditions.filter(({ code, severity }) => byCode[code] || severity !== "note");
  const [worst] = worstFirst(counted.map((condition) => ({ state: byCode[condition.code] ?? severityState(condition) })));
  return worst?.state ?? usual;
}

export function alarmState(alarm) {
  if (alarm.silenced) return idle("silenced");
  return (alarm.severity === "critical" ? bad : warn)(alarm.severity);
}

// unitState says what systemd reports. planned is set unless a condition calls it a failure.
export function unitState(unit, planned) {
  if (unit.active === "active") return ok("running");
  if (unit.active === "failed" || unit.sub === "auto-restart") return bad("failed");
  return (planned ? busy : warn)({ activating: "starting", deactivating: "stopping" }[unit.active] ?? (unit.active || "waiting"));
}

export const isTroubled = ({ state }) => ["bad", "warn"].includes(state.tone);
