// A gentle load on five small objects: one PUT and two GETs a second. The page sends the requests, so the load ends
// when the page is closed or loses its connection.
import {ask, mayAct, tell, via} from "./actions.js";
import {put, putMade, random} from "./objects.js";
import {alive} from "./picture.js";
import {announce, reveal} from "./results.js";
import {setup, t} from "./text.js";

const button = document.getElementById("load");
const count = document.getElementById("load-count");
const pause = 333; // milliseconds between requests
const length = 20_000;
let load = null; // an AbortController while the load runs
let sent = 0, failed = 0, problem = "";

// run puts an object and gets it twice, then the next one, until the load is stopped.
async function run(signal) {
	for (let at = 0; !signal.aborted; at++) {
		const name = `load-${Math.floor(at / 3) % 5 + 1}`;
		sent++;
		try {
			if (at % 3 === 0) await put(name, random(length));
			else await (await ask("GET", `/store/${via(alive)}/objects/${name}`)).arrayBuffer();
		} catch (error) {
			problem = error.message;
			if (++failed === 1) announce(problem);
		}
		show();
		await new Promise((done) => setTimeout(done, pause));
	}
}

function show() {
	count.dataset.result = failed > 0 ? "failed" : "done";
	count.textContent = t("load_on", sent, failed) + (failed > 0 ? `\n${problem}` : "");
}

// command returns a shell command that makes the same load.
function command() {
	const url = `${setup.urls[via(alive)]}/objects/load-$i`, pauses = (pause / 1000).toFixed(2);
	const gets = `for n in 1 2; do sleep ${pauses}; curl -fsS -o /dev/null ${url}; done`;
	return `i=0; while sleep ${pauses}; do i=$((i % 5 + 1)); ${putMade(length, "/tmp/load", url)}; ${gets}; done`;
}

function start() {
	load = new AbortController();
	sent = failed = 0;
	showButton();
	tell(command());
	run(load.signal);
}

// stop ends the load, if one is running.
export function stop() {
	if (!load) return;
	load.abort();
	load = null;
	showButton();
	tell("^C");
}

function showButton() {
	button.setAttribute("aria-pressed", load !== null);
	button.textContent = t(load ? "load_stop" : "load_start");
}

button.disabled = !mayAct;
button.addEventListener("click", () => {
	if (load) stop();
	else start();
	reveal(count, show);
	announce(count.textContent);
});
