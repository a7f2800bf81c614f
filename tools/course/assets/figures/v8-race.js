// Lesson 8: a PUT and the collector take turns. v8/maintenance/gc/orphans.go has the rules that this follows.
"use strict";
figure((t) => {
const orphanAge = 60, leaseAge = orphanAge / 2, maxDecisionAge = 60, sleep = 120; // minutes
const leases = element("input", {type: "checkbox", role: "switch", onchange: restart});
let s; // the state

// At first X is an orphan: it is stored, nobody has used it for hours, and no name refers to it.
function restart() {
	s = {now: 12 * 60, stored: true, lastUse: 9 * 60, named: false, put: [], collector: [], turns: 0, last: t("begin")};
	draw();
}

// A step changes the state, and returns what has happened. Each name is the key of a text.
const put = {
	find() {
		s.found = s.stored;
		if (!s.found) return t("missing");
		if (!leases.checked) return t("found");
		s.lastUse = s.now;
		return t("leased", time(s.now + leaseAge));
	},
	store() {
		if (s.found) return t("skipped");
		Object.assign(s, {stored: true, lastUse: s.now});
		return leases.checked ? t("stored_leased", time(s.now + leaseAge)) : t("stored");
	},
	name() {
		if (leases.checked && s.now > s.lastUse + leaseAge) return t("expired");
		s.named = true;
		return t("named");
	},
};

const collector = {
	clock() {
		s.asked = s.now;
		return t("told", time(s.now));
	},
	search() {
		s.orphan = !s.named;
		return t(s.orphan ? "orphan" : "needed");
	},
	remove() {
		if (!s.orphan) return t("skipped");
		if (leases.checked && s.now - s.asked > maxDecisionAge) return t("stale", time(s.asked));
		if (leases.checked && s.asked - s.lastUse <= orphanAge) return t("refused", time(s.asked - orphanAge));
		s.stored = false;
		return t("removed");
	},
};

const actors = {put, collector};
const stepsOf = (actor) => Object.keys(actors[actor]).filter((step) => step !== "clock" || leases.checked);
const isDone = (actor) => s[actor].length === stepsOf(actor).length;
const time = (minutes) => `${Math.floor(minutes / 60)}:${String(minutes % 60).padStart(2, "0")}`;

function advance(actor) {
	if (isDone(actor)) return;
	const result = actors[actor][stepsOf(actor)[s[actor].length]]();
	s[actor].push({turn: ++s.turns, result});
	s.last = t("says", t(actor), result);
	draw();
}

const mayWait = () => s.now === 12 * 60 && !outcome();

function wait() {
	if (!mayWait()) return;
	s.now += sleep;
	s.last = t("waited", time(s.now));
	draw();
}

// outcome returns how the race has ended, or "" if it goes on.
function outcome() {
	if (!isDone("put") || !isDone("collector")) return "";
	if (!s.named) return "retry";
	return s.stored ? "safe" : "lost";
}

// Buttons are never removed or disabled, because the keyboard's focus would be lost.
const columns = Object.keys(actors).map((actor) => ({
	actor,
	next: button({name: actor, className: "next", onclick: () => advance(actor)}, t("next", t(actor))),
	list: element("ol", {}),
}));
const waiting = button({name: "wait", onclick: wait}, t("wait"));
const disk = element("p", {}), index = element("p", {}), result = element("p", {role: "status"});

function draw() {
	for (const {actor, next, list} of columns) {
		next.ariaDisabled = String(isDone(actor));
		list.replaceChildren(...stepsOf(actor).map((step, i) => drawStep(step, s[actor][i], i === s[actor].length)));
	}
	waiting.ariaDisabled = String(!mayWait());
	drawBox(disk, t("disk", time(s.now)), s.stored && "X", leases.checked && s.stored ? t("used", time(s.lastUse)) : "");
	drawBox(index, "Elasticsearch", s.named && t("cats"), "");
	const end = outcome();
	result.dataset.outcome = end;
	result.className = {"": "", lost: "bad"}[end] ?? "good";
	result.textContent = end ? t(end) : s.last;
}

function drawStep(step, done, isNext) {
	return element("li", {className: done ? "done" : "", ariaCurrent: isNext ? "step" : null},
		element("b", {}, done?.turn ?? ""), t(step), element("small", {}, done?.result ?? ""));
}

function drawBox(box, title, content, note) {
	box.replaceChildren(element("small", {}, title),
		element("b", {className: content ? "" : "empty"}, content || t("empty")), " ", element("small", {}, note));
}

restart();
return [
	element("div", {className: "controls"}, element("label", {}, leases, t("leases")), waiting,
		button({name: "restart", onclick: restart}, t("restart"))),
	element("div", {className: "pair boxes"}, disk, index),
	element("div", {className: "pair"}, ...columns.map(({next, list}) => element("div", {}, next, list))),
	result,
];
});
