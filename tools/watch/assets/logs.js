// Shows requests and messages slowly enough to follow, and the counters.
import {flash} from "./picture.js";
import {element, readable, setup, t} from "./text.js";

const pause = document.getElementById("pause");
const beats = document.getElementById("beats");
let paused = false;

pause.addEventListener("click", () => {
	paused = !paused;
	pause.setAttribute("aria-pressed", paused);
	pause.textContent = t(paused ? "resume" : "pause");
});

// slow returns a function that adds lines to a list, one every 120 ms, with the newest on top. If too many are
// waiting, it skips the oldest and shows how many.
function slow(list) {
	const waiting = [];
	let skipped = 0;
	setInterval(() => {
		if (paused || waiting.length === 0) return;
		if (skipped > 0) list.prepend(element("li", {className: "who"}, t("skipped", skipped)));
		skipped = 0;
		list.prepend(waiting.shift());
		while (list.children.length > 200) list.lastChild.remove();
	}, 120);
	return (line, left = 0) => {
		waiting.push(line);
		skipped += left;
		while (waiting.length > 40) {
			waiting.shift();
			skipped++;
		}
	};
}

const addRequest = slow(document.getElementById("requests"));
const addMessage = setup.has.broker ? slow(document.getElementById("messages")) : null;

export function requests({items, skipped}) {
	for (const r of items) {
		const line = element("li", {title: r.path ?? r.note}, element("span", {className: "who"}, `${r.time.slice(11, 19)} ${r.service.padEnd(14)} `));
		if (r.method) {
			const bad = r.status >= 400 ? "bad" : "";
			line.append(`${r.method} ${readable(r.path)} `, element("span", {className: bad}, `${r.status}`), ` ${r.ms.toFixed(1)} ms`);
		}
		if (r.note) line.append(element("span", {className: "note"}, ` ${readable(r.note)}`));
		addRequest(line, skipped);
		skipped = 0;
	}
}

// messages shows messages. It finds the sender of a heartbeat by its address in services, the latest state.
export function messages({items}, services) {
	for (const m of items ?? []) {
		const isBeat = m.exchange === "apiServers";
		const sender = services.find((s) => s.address === m.body)?.name ?? m.body;
		if (isBeat && !paused) flash(`${sender} broker`);
		if (isBeat && !beats.checked) continue;
		const text = isBeat ? t("messages_beat", sender) : t("messages_locate", readable(m.body));
		const now = new Date().toTimeString().slice(0, 8);
		addMessage(element("li", {title: m.body}, element("span", {className: "who"}, `${now} ${m.exchange.padEnd(12)} `), text));
	}
}

export function counters(c) {
	const set = (id, text) => {
		const e = document.getElementById(id);
		if (e) e.textContent = text;
	};
	const ms = (n) => c.puts + c.gets > 0 ? n.toFixed(n < 10 ? 1 : 0) : "–";
	set("puts", c.puts.toFixed(1));
	set("gets", c.gets.toFixed(1));
	set("p50", ms(c.p50));
	set("p99", ms(c.p99));
	set("repairs", c.repairs);
}
