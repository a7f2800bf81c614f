// Shows the state of the journal, deletes the metadata, and recovers it.
import {ask, mayAct, tell} from "./actions.js";
import {showTerms, when} from "./maintenance.js";
import {report} from "./results.js";
import {setup, size, t} from "./text.js";

const byID = (id) => document.getElementById(id);
let reported, lost = false, busy = false;

const terms = [
	["journal_complete", (j) => when(j.complete)], ["journal_segment", (j) => j.segment],
	["journal_segments", (j) => j.segments], ["journal_bytes", (j) => size(j.bytes)],
];

// status returns the name of the state, and a sentence about it.
function status() {
	if (lost) return ["lost", t("journal_lost")];
	if (!reported) return ["unknown", t("journal_unknown")];
	if (reported.stopped) return ["stopped", t("journal_stopped", reported.stopped)];
	if (reported.complete.startsWith("0001")) return ["starting", t("journal_starting")];
	return ["running", reported.checkpointing ? t("journal_checkpointing") : t("journal_running")];
}

function show() {
	const line = byID("journal-state"), [state, text] = status();
	line.dataset.state = state;
	if (line.textContent !== text) line.textContent = text; // announce it once
	byID("accident").disabled = !mayAct || busy || !setup.ours || lost || state === "starting";
	byID("recover").disabled = !mayAct || busy;
	byID("recover").classList.toggle("main", lost);
}

// journal shows what a report of maintenance says about the journal. Without a report the numbers stay.
export function journal(latest) {
	reported = latest?.journal;
	if (reported) {
		showTerms("journal", terms, reported);
		byID("journal").dataset.complete = reported.complete;
	}
	show();
}

// metadata shows whether the services wait for a recovery.
export function metadata(state) {
	lost = state.lost;
	show();
}

// run sends an action. read turns the response into the command, its output and its error.
async function run(path, read) {
	busy = true;
	show();
	await report(byID("journal-result"), async () => {
		const {typed, printed, error} = await read(await ask("POST", path));
		tell(typed);
		if (error) throw new Error(`$ ${typed}\n${printed || error}`);
		return `$ ${typed}\n${printed}`;
	});
	busy = false;
	show();
}

if (setup.has.journal) {
	byID("accident").addEventListener("click",
		() => run("/metadata/delete", async (answer) => ({typed: await answer.text(), printed: t("journal_deleted")})));
	byID("recover").addEventListener("click", () => run("/metadata/recover", (answer) => answer.json()));
}
