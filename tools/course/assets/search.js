// The search page. The scripts in search/ define sections and names; search.go describes them.
"use strict";
{
const input = document.querySelector("[type=search]"), none = document.getElementById("none");
const shownFirst = 10;

function element(tag, properties, ...children) {
	const e = Object.assign(document.createElement(tag), properties);
	e.append(...children);
	return e;
}

// find returns the entries that have all words, the best first: a word counts most in the title, and more in a short one.
function find(entries, words, titleOf, textOf) {
	const scored = entries.map((entry) => {
		const title = titleOf(entry).toLowerCase(), text = textOf(entry).toLowerCase();
		const scores = words.map((word) =>
			(title.includes(word) ? 10 + 10 * word.length / title.length : 0) +
			(title.endsWith(`.${word}`) ? 20 : 0) +
			Math.log2(text.split(word).length));
		const phrase = words.length > 1 && `${title} ${text}`.includes(words.join(" ")) ? 10 : 0;
		return {entry, score: scores.includes(0) ? 0 : scores.reduce((a, b) => a + b, phrase)};
	});
	return scored.filter((s) => s.score > 0).sort((a, b) => b.score - a.score).map((s) => s.entry);
}

// excerpt returns the text around the first word, with all words marked.
function excerpt(text, words) {
	const pattern = new RegExp(`(${words.map((word) => word.replace(/[\\^$.*+?()[\]{}|]/g, "\\$&")).join("|")})`, "i");
	const from = Math.max(0, text.search(pattern) - 50), to = from + 170;
	const shown = (from > 0 ? "…" : "") + text.slice(from, to) + (to < text.length ? "…" : "");
	return element("p", {}, ...shown.split(pattern).map((piece, i) => i % 2 ? element("mark", {}, piece) : piece));
}

function sectionItem(section, words) {
	return element("li", {}, element("a", {href: section.to}, section.heading),
		section.page === section.heading ? "" : element("p", {className: "where"}, section.page), excerpt(section.text, words));
}

// A name leads to the first chapter that has it. The other chapters follow its file.
function nameItem(name, words) {
	const href = (chapter) => `code/${chapter ? `v${chapter}/` : ""}${name.file}.html#${name.decl}`;
	const chapters = (name.chapters ?? []).map((chapter) => element("a", {href: href(chapter)}, `v${chapter}`));
	return element("li", {}, element("a", {href: href(name.chapters?.[0])}, name.name),
		element("p", {className: "where"}, name.file, " ", ...chapters), excerpt(name.text, words));
}

function list(id, found, item) {
	const section = document.getElementById(id), ol = section.querySelector("ol");
	section.hidden = found.length === 0;
	ol.replaceChildren(...found.slice(0, shownFirst).map(item));
	if (found.length <= shownFirst) return;
	const more = element("button", {type: "button"}, section.parentElement.dataset.more.replace("{0}", found.length));
	more.addEventListener("click", () => {
		ol.replaceChildren(...found.map(item));
		ol.children[shownFirst].querySelector("a").focus();
	});
	ol.append(element("li", {}, more));
}

const findPages = (words) => find(sections, words, (s) => s.heading, (s) => `${s.text} ${s.page}`);

// splitChinese returns the words in what was typed without spaces.
function splitChinese(typed) {
	if (!/\p{Script=Han}/u.test(typed)) return [typed];
	const segments = new Intl.Segmenter("zh", {granularity: "word"}).segment(typed);
	return [...segments].filter((s) => s.isWordLike).map((s) => s.segment);
}

function search() {
	const words = input.value.toLowerCase().split(/\s+/).filter(Boolean);
	const parts = words.flatMap(splitChinese);
	const asTyped = new Set(findPages(words));
	const pages = [...new Set([...asTyped, ...findPages(parts)])];
	const code = find(names, words, (n) => n.name, (n) => `${n.text} ${n.file}`);
	list("sections", pages, (section) => sectionItem(section, asTyped.has(section) ? words : parts));
	list("names", code, (name) => nameItem(name, words));
	none.textContent = words.length > 0 && pages.length + code.length === 0 ? none.dataset.text : "";
	// The back button and the other language keep the words.
	const query = words.length > 0 ? `?${new URLSearchParams({q: input.value})}` : "";
	history.replaceState(null, "", location.pathname + query);
	document.querySelector(".twin").search = query;
}

input.value = new URLSearchParams(location.search).get("q") ?? "";
input.addEventListener("input", search);
input.form.addEventListener("submit", (event) => {
	event.preventDefault();
	document.querySelector(".results a")?.focus();
});
addEventListener("keydown", (event) => {
	const by = {ArrowDown: 1, ArrowUp: -1}[event.key], stops = [input, ...document.querySelectorAll(".results li > :is(a, button)")];
	if (!by || event.isComposing || !stops.includes(event.target)) return;
	event.preventDefault();
	stops[stops.indexOf(event.target) + by]?.focus();
});
input.focus();
search();
}
