// The texts of the page in its language, and the setup of the chapter.
const texts = JSON.parse(document.getElementById("texts").textContent);
export const setup = JSON.parse(document.getElementById("setup").textContent);

// t returns a text, with {0}, {1} … replaced.
export function t(key, ...values) {
	return texts[key].replace(/\{(\d)\}/g, (_, i) => values[i]);
}

// size formats a number of bytes.
export function size(bytes) {
	const units = ["B", "KiB", "MiB", "GiB", "TiB"];
	let unit = 0;
	for (; bytes >= 1024 && unit < units.length - 1; unit++) bytes /= 1024;
	return `${unit === 0 ? bytes : bytes.toFixed(bytes < 100 ? 1 : 0)} ${units[unit]}`;
}

// readable decodes a path if it can, and shortens the hashes in a text.
export function readable(text) {
	try {
		text = decodeURIComponent(text);
	} catch {
		// it is not a path
	}
	return text.replace(/[0-9a-f]{40,64}|[\w+/]{43}=/g, (hash) => `${hash.slice(0, 8)}…`);
}

// element returns an HTML element with properties and children.
export function element(tag, properties = {}, ...children) {
	const e = Object.assign(document.createElement(tag), properties);
	e.append(...children);
	return e;
}

// sign has a symbol for each state, so that nobody depends on colours.
export const sign = {
	alive: "●", frozen: "‖", dead: "✕", starting: "◔", unready: "◌",
	intact: "✓", corrupt: "✕", missing: "–", padding: "○", unverified: "●", repairing: "↻",
};

// tag shows a state as a symbol, a word and a colour.
export function tag(state) {
	return element("span", {className: `tag ${state}`}, `${sign[state]} ${t(state)}`);
}
