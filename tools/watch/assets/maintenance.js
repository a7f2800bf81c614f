// The report of the maintenance program, as a list of terms.
import {element, size, t} from "./text.js";

const byID = (id) => document.getElementById(id);

// when returns the time without the date: the store was started recently.
const when = (time) => time.startsWith("0001") ? "–" : new Date(time).toLocaleTimeString(document.documentElement.lang);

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
	["upkeep_estimate", (r) => duration(r.repairSeconds)], ["upkeep_counted", (r) => when(r.counted)],
];

const answers = {yes: t("replace_yes"), no: t("replace_no"), unknown: t("replace_unknown")};

// mayReplace says whether a disk may be replaced.
function mayReplace(answer) {
	const line = byID("replace");
	if (line.dataset.answer === answer) return; // announced already
	line.dataset.answer = answer;
	line.textContent = answers[answer];
}

function showTerms(id, list, report) {
	byID(id).replaceChildren(...list.map(([name, value]) => {
		const term = element("div", {}, element("dt", {}, t(name)), element("dd", {}, `${value(report)}`));
		term.dataset.term = name.slice("upkeep_".length);
		return term;
	}));
}

// maintenance shows a report. Without one the numbers stay, but an old "yes" must not.
export function maintenance(report) {
	if (!report) return mayReplace("unknown");
	mayReplace(report.redundant ? "yes" : "no");
	showTerms("redundancy", redundancy, report);
	showTerms("upkeep", terms, report);
	const texts = problems(report), list = byID("upkeep-problems");
	if ([...list.children].map((li) => li.textContent).join() === texts.join()) return; // announced already
	list.replaceChildren(...texts.map((text) => element("li", {}, text)));
}

// problems returns why the last pass stopped, and which blobs are lost.
function problems(report) {
	const lost = (report.lost ?? []).map(({hash, versions}) => {
		const names = (versions ?? []).map((v) => `${v.name} (${t("version")} ${v.version})`);
		return t("upkeep_lost_one", hash.slice(0, 8), names.join(", ") || "–");
	});
	return report.stopped ? [t("upkeep_stopped", report.stopped), ...lost] : lost;
}
