// Shows the result of an action directly below its button, and announces it to screen readers.
import {element, t} from "./text.js";

const signs = {running: "", done: "✓ ", failed: "✕ "};
const rows = new Map(); // the results below rows of tables, by key

// report runs an action, and shows in place what it returns or throws. more stays beside the result.
export async function report(place, action, ...more) {
	const show = (result, text, ...after) => reveal(place, () => {
		place.dataset.result = result;
		place.replaceChildren(signs[result] + text, ...after);
		announce(text);
	});
	show("running", t("running"));
	try {
		show("done", await action(), ...more);
	} catch (error) {
		show("failed", error.message, ...more);
	}
}

export function announce(text) {
	document.getElementById("told").replaceChildren(element("p", {}, text));
}

// reveal calls change, which makes a place grow. If the reader is looking at what stands before it, the page scrolls
// just enough to show the place too.
export function reveal(place, change) {
	const whole = place.closest("tr") ?? place, box = whole.previousElementSibling?.getBoundingClientRect();
	change();
	if (box?.bottom > 0 && box.top < innerHeight) whole.scrollIntoView({block: "nearest"});
}

// below returns the place for the results of a table's row.
export function below(row) {
	const key = row.dataset.row;
	if (!rows.has(key)) {
		const cell = element("td", {colSpan: row.cells.length}, element("p", {className: "result"}));
		rows.set(key, element("tr", {className: "below"}, cell));
	}
	row.after(rows.get(key));
	return rows.get(key).querySelector("p");
}

// forget removes the outdated result of a row. That of a running action stays, because it is still to come.
export function forget(key) {
	if (rows.get(key)?.querySelector("p").dataset.result === "running") return;
	rows.get(key)?.remove();
	rows.delete(key);
}

// fillTable replaces the rows of a table. Their results and the focus stay.
export function fillTable(body, list) {
	const focused = document.activeElement?.dataset?.key;
	body.replaceChildren(...list.flatMap((row) => [row, rows.get(row.dataset.row) ?? []].flat()));
	if (focused) body.querySelector(`[data-key="${CSS.escape(focused)}"]`)?.focus({preventScroll: true});
}
