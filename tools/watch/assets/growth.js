// Adds data services, and says whether shards are moving.
import {act, mayAct, quote, tell, via} from "./actions.js";
import {reason} from "./maintenance.js";
import {put, putMade, random} from "./objects.js";
import {alive} from "./picture.js";
import {report} from "./results.js";
import {setup, t} from "./text.js";

const byID = (id) => document.getElementById(id);
const count = 60, length = 100_000;

// putMany stores enough objects to show that each data service gets its share.
async function putMany() {
	const url = `${quote(setup.urls[via(alive)])}/objects/sample-$i`;
	tell(`for i in $(seq ${count}); do ${putMade(length, "/tmp/sample", url)}; done`);
	for (let i = 1; i <= count; i++) await put(`sample-${i}`, random(length));
	return t("many_done", count);
}

// moves shows what a report of maintenance says about homes.
export function moves(latest) {
	const line = byID("moves");
	if (!line) return;
	let text = "";
	if (latest?.atHome) text = t("moves_done", latest.moved);
	else if (latest?.blocked) text = t("moves_blocked", reason(latest.blocked));
	else if (latest?.moving) text = t("moves_on", latest.moving);
	if (line.textContent !== text) line.textContent = text; // announce it once
}

if (setup.has.growth) {
	byID("add").disabled = byID("many").disabled = !mayAct;
	byID("add").addEventListener("click", () => act("/services", byID("grow-result"), t("add_done")));
	byID("many").addEventListener("click", () => report(byID("grow-result"), putMany));
}
