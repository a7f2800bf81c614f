// The picture: client, API services, broker, Elasticsearch, data services, and the wires between them.
import {act, mayAct} from "./actions.js";
import {element, readable, setup, sign, size, t} from "./text.js";

const byID = (id) => document.getElementById(id);
const svg = byID("picture"), tools = byID("tools");
const row = 64, gap = 8;
const nodes = {}; // by name: the parts that change
const wires = {}; // by "from to"
let selected = null, narrow = false, layer; // layer holds the wires of the current step
let latest = {}, story = null;

function shape(tag, attributes, parent, text) {
	const e = document.createElementNS("http://www.w3.org/2000/svg", tag);
	for (const [name, value] of Object.entries(attributes)) e.setAttribute(name, value);
	if (text !== undefined) e.textContent = text;
	parent.append(e);
	return e;
}

function wire(name, from, to, dashed) {
	const bend = (to.x - from.x) / 2;
	const d = narrow ? `M${from.x} ${from.y} H170 V${to.y} H${to.x}`
		: `M${from.x} ${from.y} C${from.x + bend} ${from.y} ${to.x - bend} ${to.y} ${to.x} ${to.y}`;
	wires[name] = shape("path", {d, class: dashed ? "wire dashed" : "wire"}, svg);
}

function node(name, x, y, w, h, title) {
	const g = shape("g", {class: "node", tabindex: 0, role: "button", "aria-pressed": name === selected, "data-name": name}, svg);
	const box = shape("g", {}, g);
	const [edge, left, lines] = narrow ? [6, 6, [16, 31, 46]] : [14, 34, [23, 43, 58]];
	shape("rect", {class: "box", x, y, width: w, height: h, rx: 8}, box);
	nodes[name] = {
		g, x, y, w, h,
		sign: shape("text", {class: "sign", x: x + edge, y: y + lines[0]}, g),
		word: shape("text", {class: "word", x: x + w - edge, y: y + lines[0]}, g),
		note: shape("text", {class: "muted", x: x + left, y: y + lines[1]}, g),
		more: shape("text", {class: "muted", x: x + left, y: y + lines[2]}, g),
		chips: shape("g", {}, g),
		mark: shape("g", {}, g),
		fill: shape("rect", {class: "fill", x: x + 1, y: y + 1, width: 0, height: h - 2, rx: 7}, box),
	};
	shape("text", {x: x + (narrow ? 19 : 34), y: y + lines[0]}, g, title);
	g.addEventListener("click", () => select(name));
	g.addEventListener("keydown", (event) => {
		if (event.key === "Enter" || event.key === " ") {
			event.preventDefault();
			select(name);
		}
	});
}

function client(x, y, w, h) {
	const g = shape("g", {id: "client"}, svg);
	shape("rect", {class: "box", x, y, width: w, height: h, rx: 8}, g);
	shape("text", {x: x + 18, y: y + h / 2 - 4}, g, t("client"));
	shape("text", {class: "muted", x: x + 18, y: y + h / 2 + 13}, g, t("client_note"));
}

// draw is called with the first state, when a data service has been added, and when the layout has to change.
function draw(state) {
	svg.replaceChildren();
	svg.classList.toggle("narrow", narrow);
	const data = state.services.filter((s) => setup.has.broker && s.disk);
	const api = state.services.filter((s) => !data.includes(s)); // and the maintenance program
	(narrow ? drawNarrow : drawWide)(api, data, state.servers);
	layer = shape("g", {}, svg);
	if (!narrow) byID("client").before(layer); // some wires pass behind boxes
	if (story) highlight(story);
}

// drawNarrow draws two columns. All wires run between them.
function drawNarrow(api, data, servers) {
	const w = 158, ends = {};
	const others = api.filter((s) => !setup.api.includes(s.name));
	const groups = [[[{name: "client"}, ...others], others.length > 0 ? 52 : 40], [api.filter((s) => !others.includes(s)), 52], [servers, 36], [data, 72]];
	let top = 1;
	for (const [group, h] of groups.filter(([members]) => members.length > 0)) {
		for (const [i, {name}] of group.entries()) {
			const x = i % 2 === 0 ? 1 : 181, y = top + Math.floor(i / 2) * (h + 5);
			ends[name] = {x: i % 2 === 0 ? x + w : x, y: y + h / 2 + (i % 2 === 0 ? -4 : 4)};
			if (name === "client") client(x, y, w, h);
			else node(name, x, y, w, h, group === servers ? t(name) : name);
		}
		if (group === data) ends.hub = {x: 170, y: top - 6};
		top += Math.ceil(group.length / 2) * (h + 5) + 7;
	}
	svg.setAttribute("viewBox", `0 0 340 ${top - 10}`);
	const pairs = [
		...api.flatMap(({name}) => [["client", name], [name, "hub"], ["broker", name], [name, "elasticsearch"]]),
		...data.flatMap(({name}) => [["hub", name], [name, "broker"]]),
	];
	for (const [from, to] of pairs) if (ends[from] && ends[to]) wire(`${from} ${to}`, ends[from], ends[to]);
}

function drawWide(api, data) {
	const height = Math.max(data.length * (row + gap) - gap, setup.has.broker ? 330 : 96) + 4;
	svg.setAttribute("viewBox", `0 0 1080 ${height}`);
	const middle = height / 2, apiTop = middle - (api.length * 90 - 22) / 2;
	const apiAt = (i) => apiTop + i * 90 + 34;
	const dataAt = (i) => 2 + i * (row + gap) + row / 2 + (height - 4 - (data.length * (row + gap) - gap)) / 2;
	const apiX = setup.has.broker ? 190 : 400, hub = {x: 640, y: middle};
	const brokerAt = {y: Math.max(40, middle - 150)}, searchAt = {y: Math.min(height - 40, middle + 150)};
	for (const [i, s] of api.entries()) {
		if (setup.api.includes(s.name)) wire(`client ${s.name}`, {x: 142, y: middle}, {x: apiX, y: apiAt(i)});
		if (setup.has.broker) {
			wire(`${s.name} hub`, {x: apiX + 230, y: apiAt(i)}, hub);
			wire(`broker ${s.name}`, {x: apiX + 200, y: apiAt(i) - 34}, {x: 490, y: brokerAt.y}, true);
		}
		if (setup.has.versions) wire(`${s.name} elasticsearch`, {x: apiX + 200, y: apiAt(i) + 34}, {x: 490, y: searchAt.y});
	}
	for (const [i, s] of data.entries()) {
		wire(`hub ${s.name}`, hub, {x: 738, y: dataAt(i) + 8});
		wire(`${s.name} broker`, {x: 674, y: brokerAt.y}, {x: 738, y: dataAt(i) - 8}, true);
	}
	client(2, middle - 32, 140, 64);
	for (const [i, s] of api.entries()) node(s.name, apiX, apiAt(i) - 34, setup.has.broker ? 230 : 420, 68, s.name);
	if (setup.has.broker) node("broker", 490, brokerAt.y - 28, 184, 56, t("broker"));
	if (setup.has.versions) node("elasticsearch", 490, searchAt.y - 28, 184, 56, t("elasticsearch"));
	for (const [i, s] of data.entries()) node(s.name, 738, dataAt(i) - row / 2, 340, row, s.name);
}

// show updates the picture.
export function show(state) {
	const was = narrow;
	narrow = svg.parentElement.clientWidth < 630;
	if (narrow !== was || state.services.some((s) => !nodes[s.name])) draw(state);
	if (setup.has.growth) fill(state.services.filter((s) => s.disk));
	for (const s of state.services) {
		const beat = s.beat ? t("beat", (s.beat.silent ? "> " : "") + s.beat.age.toFixed(1)) : "";
		const port = s.address.slice(s.address.lastIndexOf(":"));
		update(s, [narrow && beat ? "" : port, s.note ?? beat].filter(Boolean).join(" · "), s.disk ? diskText(s.disk) : `pid ${s.pid}`);
	}
	for (const s of state.servers) update(s, setup.ours ? "" : t("given"), "");
	const all = [...state.services, ...state.servers];
	const changed = all.filter((s) => latest[s.name] && latest[s.name].state !== s.state);
	if (changed.length > 0) byID("said").textContent = changed.map((s) => `${s.name}: ${t(s.state)}`).join(", ");
	latest = Object.fromEntries(all.map((s) => [s.name, s]));
	if (selected) offer();
}

// fill shades each data service by its number of shards. A full box stands for the most that any has had.
let full = 1;
function fill(data) {
	full = Math.max(full, ...data.map((s) => s.disk.files));
	for (const s of data) nodes[s.name].fill.style.width = `${(nodes[s.name].w - 2) * s.disk.files / full}px`;
}

function diskText(disk) {
	const others = Object.entries(disk.others ?? {}).map(([dir, n]) => `${dir}/ ${n}`);
	return [`${disk.more ? "≥ " : ""}${size(disk.bytes)}`, t("files", disk.files), ...others].join(" · ");
}

function update(s, note, more) {
	const n = nodes[s.name];
	n.g.setAttribute("class", `node ${s.state}${s.name === selected ? " selected" : ""}`);
	n.g.setAttribute("data-state", s.state);
	n.g.setAttribute("aria-label", `${s.name}: ${t(s.state)}. ${note}. ${more}`);
	n.sign.textContent = sign[s.state];
	n.word.textContent = t(s.state);
	n.note.textContent = cut(note, narrow ? 27 : Math.floor((n.w - 40) / 6));
	n.more.textContent = cut(more, narrow ? 19 : 33);
}

// cut shortens a text so that it fits. The node's label has the whole text.
const cut = (text, length) => text.length > length ? `${text.slice(0, length - 1)}…` : text;

// alive reports whether a service can serve requests.
export const alive = (name) => latest[name]?.state === "alive";

// select shows the actions for a node.
function select(name) {
	selected = name;
	for (const [other, n] of Object.entries(nodes)) {
		n.g.classList.toggle("selected", other === name);
		n.g.setAttribute("aria-pressed", other === name);
	}
	tools.replaceChildren(element("b", {}, nodes[name].g.dataset.name));
	const isServer = !("pid" in latest[name]);
	for (const action of isServer ? ["restart", "stop", "start"] : ["kill", "freeze", "thaw", "stop", "start"]) {
		const button = element("button", {type: "button", textContent: t(action)});
		button.dataset.action = action;
		button.addEventListener("click", () =>
			act(`/${isServer ? "servers" : "services"}/${name}/${action}`, byID("tools-result"), t("action_done", name, t(action))));
		tools.append(button);
	}
	offer();
	tools.scrollIntoView({block: "nearest"});
}

// offer enables the actions that are possible now.
function offer() {
	const {state, pid} = latest[selected];
	for (const button of tools.querySelectorAll("button")) {
		const action = button.dataset.action;
		const possible = {start: state === "dead", thaw: state === "frozen", freeze: state !== "frozen" && state !== "dead"}[action] ?? state !== "dead";
		button.disabled = !mayAct || !possible || pid === undefined && !setup.ours;
	}
}

// chips shows the pieces of the chosen object on the data services that have them. They give way to the labels of
// a request for another object.
export function chips(pieces, name) {
	for (const n of Object.values(nodes)) n.chips.replaceChildren();
	if (story?.path && story.path !== readable(`/objects/${encodeURIComponent(name)}`) && svg.querySelector(".mark")) return;
	const held = Object.groupBy(pieces.filter((p) => p.service), (p) => p.service);
	for (const [service, list] of Object.entries(held)) {
		const n = nodes[service];
		if (!n) continue;
		const long = list.length === 1 && !narrow, w = long ? 86 : narrow ? 28 : 34, h = narrow ? 16 : 22;
		for (const [i, p] of list.entries()) {
			const x = n.x + n.w - (narrow ? 0 : 8) - (i + 1) * (w + 4), y = n.y + 34;
			const chip = shape("g", {class: `chip ${p.state}`}, n.chips);
			const label = p.shard < 0 ? (long ? t("file") : "") : long ? `${t("shard")} ${p.shard}` : p.shard;
			shape("rect", {x, y, width: w, height: h, rx: h / 2}, chip);
			const text = shape("text", {x: x + w / 2, y: y + h / 2 + 4}, chip, `${label} `);
			shape("tspan", {}, text, sign[p.state]);
			shape("title", {}, chip, `${label}: ${t(p.state)}, ${size(p.size)}`);
		}
	}
}

// highlight shows a step of a request: the API service talks to the client, to a server, or to data services. marks
// has labels for data services. An empty step clears the picture.
export function highlight(step) {
	story = step;
	if (!layer) return; // draw calls it again
	const {api, to, bad, moving = false, marks = {}} = step;
	const data = to === "broker" ? Object.keys(nodes).filter((name) => wires[`${name} broker`]) : step.data ?? [];
	const route = {
		client: [`client ${api}`], elasticsearch: [`${api} elasticsearch`], broker: [`broker ${api}`, ...data.map((name) => `${name} broker`)],
	}[to] ?? data.flatMap((name) => [`${api} hub`, `hub ${name}`]);
	svg.dataset.step = bad ? "bad" : "good";
	svg.classList.toggle("moving", moving);
	layer.replaceChildren();
	for (const name of new Set(route)) if (wires[name]) shape("path", {d: wires[name].getAttribute("d"), class: "route"}, layer);
	byID("client").toggleAttribute("data-active", to === "client");
	for (const [name, n] of Object.entries(nodes)) {
		n.g.toggleAttribute("data-active", [api, to, ...data].includes(name));
		n.mark.replaceChildren();
		if (!marks[name]) continue;
		const [x, y] = narrow ? [n.x + 5, n.y + 52] : [n.x + 134, n.y + 9], w = narrow ? n.w - 10 : 138;
		const mark = shape("g", {class: marks[name].bad ? "mark bad" : "mark", "data-kind": marks[name].kind}, n.mark);
		shape("rect", {x, y, width: w, height: narrow ? 16 : 19, rx: 4}, mark);
		shape("text", {x: x + w / 2, y: y + (narrow ? 12 : 14)}, mark, marks[name].text);
	}
}

// flash highlights a wire for a moment, because a heartbeat passes over it.
export function flash(name) {
	wires[name]?.classList.add("busy");
	setTimeout(() => wires[name]?.classList.remove("busy"), 350);
}
