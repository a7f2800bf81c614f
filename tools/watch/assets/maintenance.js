// The report of the maintenance program, as terms, a table of whose shards are needed, and a list of problems.
import {element, size, t} from "./text.js";

const byID = (id) => document.getElementById(id);

// when returns the time without the date: the store was started recently.
export const when = (time) => time.startsWith("0001") ? "–" : new Date(time).toLocaleTimeString(document.documentElement.lang);

const scanning = (report) => report.cursor ? t("upkeep_scanning", report.cursor.slice(0, 8)) : when(report.scanEnded);

// terms lists the keys of texts, each with a function that returns its value from a report.
const terms = [
	["upkeep_passes", (r) => r.passes], ["upkeep_last", (r) => when(r.lastPass)], ["upkeep_blobs", (r) => r.contents],
	["upkeep_versions", (r) => r.versionsRemoved], ["upkeep_orphans", (r) => r.orphansRemoved], ["upkeep_freed", (r) => size(r.bytesFreed)],
	["upkeep_scans", (r) => r.scans], ["upkeep_scanned", scanning], ["upkeep_checked", (r) => r.shards],
	["upkeep_missing", (r) => r.missing], ["upkeep_corrupt", (r) => r.corrupt], ["upkeep_repaired", (r) => r.repaired],
	["upkeep_surplus", (r) => r.surplus], ["upkeep_lost", (r) => r.lost?.length ?? 0],
];

const duration = (s) => s < 120 ? t("upkeep_seconds", s) : t("upkeep_minutes", Math.ceil(s / 60));

const redundancy = [
	["upkeep_five", (r) => r.onFive], ["upkeep_four", (r) => r.onFour], ["upkeep_fewer", (r) => r.onFewer],
	["upkeep_estimate", (r) => duration(r.repairSeconds)],
];

const countedAt = ["upkeep_counted", (r) => when(r.counted)];

// hasPlan is true from chapter 11 on. Earlier reports say only whether the store is redundant.
const hasPlan = (report) => "mayFail" in report;

const answers = {yes: t("replace_yes"), no: t("replace_no"), unknown: t("replace_unknown")};

// mayReplace says whether a disk may be replaced.
function mayReplace(answer) {
	const line = byID("replace");
	if (line.dataset.answer === answer) return; // announced already
	line.dataset.answer = answer;
	line.textContent = answers[answer];
}

// showTerms fills a list of terms with their values.
export function showTerms(id, list, report) {
	byID(id).replaceChildren(...list.map(([name, value]) => {
		const term = element("div", {}, element("dt", {}, t(name)), element("dd", {}, `${value(report)}`));
		term.dataset.term = name.slice(name.indexOf("_") + 1);
		return term;
	}));
}

// mayFail says which faults the store survives, or nothing without a report.
function mayFail(report) {
	const parts = [], line = byID("may-fail");
	if (report) parts.push(report.mayFail < 0 ? t("fail_unreadable") : t("fail_services", report.mayFail));
	if (report?.domainMayFail) parts.push(t("fail_domain_yes"));
	else if (report?.domainMayFail === false && Object.keys(report.domains ?? {}).length) parts.push(t("fail_domain_no"));
	if (line.textContent !== parts.join(" ")) line.textContent = parts.join(" "); // announce it once
}

const states = {up: t("switch_up"), down: t("switch_down"), retiring: t("switch_retiring"), empty: t("switch_empty")};

// switches says for each data service and failure domain whether the blobs need its shards.
function switches(report) {
	const answer = (yes) => yes ? t("switch_yes") : t("switch_no");
	const row = (name, s) => element("tr", {},
		...[name, states[s.state] ?? "", answer(s.canStop), answer(s.canRemove)].map((text) => element("td", {}, text)));
	const rows = [
		...Object.entries(report?.dataServices ?? {}).map(([at, s]) => row(s.domain ? `${at} (${s.domain})` : at, s)),
		...Object.entries(report?.domains ?? {}).map(([name, s]) => row(t("switch_domain", name), s)),
	];
	byID("switches").hidden = rows.length === 0;
	replaceChanged("switch-list", rows);
}

// replaceChanged replaces the children of an element only if their text differs, so that it is announced once.
function replaceChanged(id, children) {
	if (byID(id).textContent !== children.map((c) => c.textContent).join("")) byID(id).replaceChildren(...children);
}

// maintenance shows a report. Without one the numbers stay, but an old "yes" must not.
export function maintenance(report) {
	const counted = report && hasPlan(report) && !report.counted.startsWith("0001") ? report : null;
	mayFail(counted);
	switches(counted);
	if (!report) return mayReplace("unknown");
	mayReplace(report.redundant ? "yes" : "no");
	showTerms("redundancy", hasPlan(report) ? [...redundancy, countedAt] : [countedAt], report);
	showTerms("upkeep", terms.filter(([, value]) => value(report) !== undefined), report);
	replaceChanged("upkeep-problems", problems(report).map((text) => element("li", {}, text)));
}

// reasons has the key of a text for each known sentence of the maintenance program.
const reasons = new Map([
	["the last attempt has failed: see the log", "reason_failed"],
	["a shard has to be rebuilt", "reason_rebuild"],
	["a surplus file has to be removed", "reason_surplus"],
	["too few shards are intact", "reason_lost"],
	["a data service is down", "reason_down"],
	["too few data services have space", "reason_space"],
	["a data service cannot delete a surplus file now", "reason_delete"],
	["a shard has to move", "reason_move"],
	["a shard has no home: six shards need six homes", "reason_no_home"],
	["a home is full or read-only", "reason_home_full"],
	["a home is retiring", "reason_home_retiring"],
	["a shard is safer away from its home", "reason_safer"],
	["a retiring data service is still needed", "reason_needed"],
	["too few data services in other failure domains have space", "reason_domains"],
]);

// reason translates a sentence of the report. An unknown one stays in English.
export const reason = (sentence) => reasons.has(sentence) ? t(reasons.get(sentence)) : sentence;

// problems returns what has stopped, which blobs are not as they should be, and which are lost. The texts contain
// names of objects, so never treat them as HTML.
function problems(report) {
	const stopped = [
		["upkeep_rolled_back", report.rolledBack], ["upkeep_stopped", report.stopped],
		["upkeep_count_stopped", report.countStopped], ["upkeep_scan_stopped", report.scanStopped],
	].filter(([, why]) => why).map(([key, why]) => t(key, why));
	const waiting = (report.problems ?? []).map((p) => {
		const why = reason(p.reason) + (p.address ? ` (${p.address})` : "");
		return t("upkeep_problem", why, p.blobs, p.objects?.join(", ") || "–");
	});
	const lost = (report.lost ?? []).map(({hash, versions}) => {
		const names = (versions ?? []).map((v) => `${v.name} (${t("version")} ${v.version})`);
		return t("upkeep_lost_one", hash.slice(0, 8), names.join(", ") || "–");
	});
	return [...stopped, ...waiting, ...lost];
}
