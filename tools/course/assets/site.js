// What a page gains with scripts: keys, copy buttons, and marks for what has been read.
// This is not a module, because browsers do not load those from file://.
"use strict";
{
const all = (selector) => [...document.querySelectorAll(selector)];
const {page, copy, copied, done} = document.body.dataset;
const headings = all("article :is(h2, h3, .code, pre > code > span, pre > span)[id]:not(details *)");

for (const hint of all(".keys, .scripted, .end label")) hint.hidden = false;

const atEnd = () => scrollY > 0 && scrollY + innerHeight >= document.documentElement.scrollHeight - 2;

// current returns the last of the elements that has reached the top of the window.
function current(elements) {
	const top = parseFloat(getComputedStyle(document.documentElement).scrollPaddingTop) + 20;
	const target = elements.find((e) => e.id === decodeURIComponent(location.hash.slice(1)));
	if (atEnd() && target?.getBoundingClientRect().top >= 0) return target; // it cannot scroll any higher
	return elements.findLast((e) => e.getBoundingClientRect().top <= top);
}

// The link to the other language and the table of contents follow the reader.
function follow() {
	const twin = document.querySelector(".twin"), section = current(all("h2[id]"));
	twin.hash = current(headings)?.id ?? "";
	for (const link of all(".sections a")) link.ariaCurrent = link.getAttribute("href") === `#${section?.id}` ? "location" : null;
}
addEventListener("scroll", follow, {passive: true});
addEventListener("load", follow);
addEventListener("hashchange", follow);

// Older browsers do not unfold the target of a link.
function unfold() {
	const target = document.querySelector("details:not([open]) :target");
	if (!target) return;
	for (const fold of all("details:has(:target)")) fold.open = true;
	target.scrollIntoView();
}
addEventListener("hashchange", unfold);
unfold();

const contents = document.querySelector(".contents");
contents.addEventListener("click", (event) => event.target.closest("a") && contents.togglePopover(false));
contents.scrollTop = (contents.querySelector("[aria-current]")?.offsetTop ?? 0) - innerHeight / 3;

// move goes to the next or the previous part. At the end of the page, and on one without parts, it turns the page.
function move(by) {
	const parts = all(".part > h2"), to = parts.indexOf(current(parts)) + by;
	if (parts[to] && !(by > 0 && atEnd())) {
		location.replace(`#${parts[to].id}`);
		parts[to].scrollIntoView();
		parts[to].focus();
	} else {
		document.querySelector(by > 0 ? "[rel=next]" : "[rel=prev]")?.click();
	}
}

addEventListener("keydown", (event) => {
	document.body.classList.toggle("quiet", event.key === "Escape"); // hides the tip of a name
	if (event.key === "Escape" && event.target.matches("header input")) event.target.blur();
	if (event.ctrlKey || event.metaKey || event.altKey || event.target.matches("input:not([type=checkbox])")) return;
	const action = {n: () => move(1), p: () => move(-1), "/": () => document.querySelector("[type=search]").focus()}[event.key];
	if (!action) return;
	event.preventDefault();
	action();
});
addEventListener("mouseover", () => document.body.classList.remove("quiet"));

// A finger cannot hover. The first tap on a name shows its tip, and the second follows the link.
let finger = false;
addEventListener("pointerdown", (event) => finger = event.pointerType === "touch");
addEventListener("click", (event) => {
	const name = event.target.closest("pre a"), shown = document.querySelector(".tapped");
	shown?.classList.remove("tapped");
	if (finger && name && name !== shown) {
		event.preventDefault();
		name.classList.add("tapped");
	}
	finger = false;
});

for (const command of all(".typed pre")) {
	const button = Object.assign(document.createElement("button"), {type: "button", textContent: copy, ariaLive: "polite"});
	button.addEventListener("click", async () => {
		try {
			await navigator.clipboard.writeText(command.textContent.trimEnd());
			button.textContent = copied;
			setTimeout(() => button.textContent = copy, 1500);
		} catch { // plain HTTP has no clipboard
			getSelection().selectAllChildren(command);
		}
	});
	command.after(button);
}

// What has been read is a set of names, such as lesson5.html or step5.html#rs. Both languages share it.
const key = "go-store read", boxes = all(".end input");
let read = new Set();

function load() {
	try {
		read = new Set(JSON.parse(localStorage.getItem(key)));
	} catch { /* storage is blocked: the marks last as long as the page */ }
}

function mark(name, isRead) {
	load(); // another tab may have added some
	const set = (name, on) => on ? read.add(name) : read.delete(name);
	set(name, isRead);
	set(page, boxes.every((box) => read.has(box.name)));
	try {
		localStorage.setItem(key, JSON.stringify([...read]));
	} catch { /* as in load */ }
	show();
}

function show() {
	for (const box of boxes) box.checked = read.has(box.name);
	for (const tick of all(".tick")) tick.remove();
	const isRead = (link) => link.dataset.read.split(" ").every((name) => read.has(name));
	for (const link of all("[data-read]").filter(isRead)) {
		link.append(Object.assign(document.createElement("span"), {className: "tick", textContent: "✓", role: "img", ariaLabel: done}));
	}
	const begin = document.querySelector(".button"), course = all(".times [data-read]");
	const next = course[course.findLastIndex(isRead) + 1];
	if (next && next !== course[0]) Object.assign(begin, {href: next.href, textContent: begin.dataset.resume});
}

// A lesson or part has been read when the reader has seen its heading and then its end. Jumping past it is not enough.
for (const box of boxes) {
	const heading = box.closest("section, article").querySelector("h1, h2"), end = box.closest(".end");
	let begun = false;
	const observer = new IntersectionObserver((entries) => {
		const sees = (element) => entries.some((entry) => entry.isIntersecting && entry.target === element);
		begun ||= sees(heading);
		if (!begun || !sees(end)) return;
		observer.disconnect();
		mark(box.name, true);
	}, {rootMargin: "-60px 0px 0px"});
	observer.observe(heading);
	observer.observe(end);
	box.addEventListener("change", () => mark(box.name, box.checked));
}
addEventListener("pageshow", () => { load(); show(); });
}
