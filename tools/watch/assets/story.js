// Plays the last request on the picture, step by step. ../steps.go derives the steps from the logs.
import {highlight} from "./picture.js";
import {element, readable, t} from "./text.js";

const byID = (id) => document.getElementById(id);
const caption = byID("caption"), still = matchMedia("(prefers-reduced-motion: reduce)");
const buttons = []; // of watchButton
let story = null, at = 0, playing = false, timer;
let held = false; // the reader has chosen a step
let away = false; // the reader has done something else since, so the picture shows only the present

// kinds has for each kind of step: its caption, whom the API service talks to, the label of the data services, and
// whether something is wrong.
const kinds = {
	request: {text: "step_request", to: "client"},
	response: {text: "step_response", to: "client"},
	failure: {text: "step_failure", to: "client", bad: true},
	cut: {text: "step_cut", to: "client", bad: true},
	unreached: {text: "step_unreached", to: "client", bad: true},
	load: {text: "step_load"},
	save: {text: "step_save"},
	lookup: {text: "step_lookup", to: "elasticsearch"},
	record: {text: "step_record", to: "elasticsearch"},
	broadcast: {text: "step_broadcast", to: "broker"},
	homes: {text: "step_homes"},
	read: {text: "step_read", mark: "mark_read"},
	direct: {text: "step_direct", mark: "mark_read"},
	corrupt: {text: "step_corrupt", mark: "mark_corrupt", bad: true},
	silent: {text: "step_silent", mark: "mark_silent", bad: true},
	gone: {text: "step_gone", mark: "mark_gone", bad: true},
	spare: {text: "step_spare", mark: "mark_spare"},
	extra: {text: "step_extra", mark: "mark_read"},
	decode: {text: "step_decode"},
	harmless: {text: "step_harmless"},
	few: {text: "step_few", bad: true},
	repair: {text: "step_repair", mark: "mark_repair"},
	unrepaired: {text: "step_unrepaired", bad: true},
	store: {text: "step_store", mark: "mark_store"},
	upload: {text: "step_upload", mark: "mark_upload"},
	commit: {text: "step_commit", mark: "mark_store"},
	same: {text: "step_same", mark: "mark_same"},
	refuse: {text: "step_refuse", mark: "mark_refuse", bad: true},
	drop: {text: "step_drop", mark: "mark_drop", bad: true},
};

// shardsOf returns "shards 0, 1", "shard 0" or "the file".
function shardsOf(places) {
	const numbers = [...new Set(places.map((p) => p.shard))];
	if (numbers[0] < 0) return t("step_file");
	return t(numbers.length === 1 ? "step_shard" : "step_shards", numbers.join(t("comma")));
}

const servicesOf = (places) => [...new Set(places.map((p) => p.service).filter(Boolean))];

// sentence returns the caption of a step. Its text can use {0} the API service, {1} shards, {2} data services, {3} the
// request, {4} its status, {5} an error, and {6} the data shards that could not be used.
function sentence({kind, places = [], detail = ""}) {
	const {service, method, path, status} = story.request;
	const services = servicesOf(places).map((name, i) => i === 0 ? name : name.replace("dataservice-", "‑")).join(t("comma"));
	const lost = story.steps.filter((s) => kinds[s.kind].bad && kinds[s.kind].mark).flatMap((s) => s.places ?? []).filter((p) => p.shard < 4);
	const text = t(kinds[kind].text, service, shardsOf(places), services, `${method} ${readable(path)}`, status,
		readable(detail), shardsOf(lost.toSorted((a, b) => a.shard - b.shard)));
	return text.replace(/ (?=[，。：])/g, ""); // in Chinese, the numbers of shards end with a space
}

// draw shows the current step. The labels of earlier steps stay on the data services.
function draw() {
	const step = story.steps[at], kind = kinds[step.kind], marks = {};
	for (const {kind: name, places = []} of story.steps.slice(0, at + 1)) {
		for (const service of kinds[name].mark ? servicesOf(places) : []) {
			const here = places.filter((p) => p.service === service);
			marks[service] = {kind: name, bad: kinds[name].bad, text: t(kinds[name].mark, here[0].shard < 0 ? t("file") : shardsOf(here))};
		}
	}
	highlight(away ? {} : {path: readable(story.request.path.split("?")[0]), api: story.request.service, to: kind.to, data: servicesOf(step.places ?? []), bad: kind.bad, moving: playing, marks});
	const text = `${at + 1}. ${sentence(step)}`;
	if (caption.textContent !== text) caption.textContent = text; // announce it once
	caption.dataset.kind = step.kind;
	caption.classList.toggle("bad", Boolean(kind.bad));
	for (const [i, button] of [...byID("steps").children].entries()) button.ariaCurrent = i === at && !away ? "step" : null;
}

// go shows a step. If play is true, the next one follows when there has been time to read the caption.
function go(number, play) {
	clearTimeout(timer);
	at = number;
	playing = play;
	draw();
	const pause = Math.min(1200 + caption.textContent.length * (document.documentElement.lang === "zh" ? 35 : 20), 4000);
	if (play) timer = setTimeout(() => at + 1 < story.steps.length ? go(at + 1, true) : go(at, false), pause);
}

function stepButton(step, i) {
	const button = element("button", {type: "button", title: sentence(step), className: kinds[step.kind].bad ? "bad" : ""}, `${i + 1}`);
	button.dataset.kind = step.kind;
	button.addEventListener("click", () => {
		caption.ariaLive = "polite";
		held = true;
		away = false;
		go(i, false);
	});
	return button;
}

// last shows a new request, or more steps of the same one. If the reader prefers less motion, it shows the last step.
export function last(next) {
	if (JSON.stringify(next) === JSON.stringify(story)) return;
	const isNew = next.request.id !== story?.request.id, hasEnded = !playing && !held;
	const focused = [...byID("steps").children].indexOf(document.activeElement), end = next.steps.length - 1;
	story = next;
	byID("story").dataset.request = story.request.id;
	byID("story-request").textContent = `${story.request.method} ${readable(story.request.path)}`;
	byID("steps").replaceChildren(...story.steps.map(stepButton));
	byID("steps").children[Math.min(focused, end)]?.focus({preventScroll: true});
	byID("replay").disabled = false;
	for (const button of buttons) button.disabled = button.dataset.key !== story.request.id;
	if (isNew) {
		caption.ariaLive = "off"; // the result of the button is being announced
		held = away = false;
	}
	if (still.matches && (isNew || hasEnded)) go(end, false);
	else if (isNew) go(0, true);
	else if (hasEnded && at < end) go(at + 1, true);
	else go(Math.min(at, end), playing);
}

function replay() {
	caption.ariaLive = "polite";
	held = away = false;
	go(0, true);
}
byID("replay").addEventListener("click", replay);
document.addEventListener("click", (event) => {
	if (!story || !event.target.closest?.("button:not(#story *, .watch)")) return;
	held = away = true;
	go(at, false);
});

// watchButton returns a button that goes to the picture and replays a request. It works while that is the last one.
export function watchButton(id) {
	const button = element("button", {type: "button", className: "watch"}, t("watch"));
	button.dataset.key = id;
	button.disabled = true;
	buttons.push(button);
	button.addEventListener("click", () => {
		byID("story").scrollIntoView({block: "nearest"});
		byID("picture").scrollIntoView({block: "nearest"});
		byID("replay").focus({preventScroll: true});
		replay();
	});
	return button;
}
