// Adds data services, and says whether shards are moving.
import {act, mayAct, quote, tell, via} from "./actions.js";
import {reason} from "./maintenance.js";
import {put, putMade, random} from "./objects.js";
import {alive} from "./picture.js";
import {setup, t} from "./text.js";

const byID = (id) => document.getElementById(id);
const count = 60, length = 100_000;

// putMany stores enough objects to show that each data service gets its share.
async function putMany() {
	const url = `${quote(setup.urls[via(alive)])}/objects/sample-$i`;
	const command = `for i in $(seq ${count}); do ${putMade(length, "/tmp/sample", url)}; done`;
	try {
		for (let i = 1; i <= count; i++) await put(`sample-${i}`, random(length));
		tell(command);
	} catch (error) {
		tell(command, error.message, true);
	}
}

// moves shows what a report of maintenance says about homes.
export function moves(report) {
	const line = byID("moves");
	if (!line) return;
	let text = "";
	if (report?.atHome) text = t("moves_done", report.moved);
	else if (report?.blocked) text = t("moves_blocked", reason(report.blocked));
	else if (report?.moving) text = t("moves_on", report.moving);
	if (line.textContent !== text) line.textContent = text; // announce it once
}

if (setup.has.growth) {
	byID("add").disabled = byID("many").disabled = !mayAct;
	byID("add").addEventListener("click", () => act("/services"));
	byID("many").addEventListener("click", putMany);
}
