// The picture: client, API services, broker, Elasticsearch, data services, and the wires between them. The boxes are
// HTML, so their text keeps its size and wraps. style.css arranges them.
import {act, mayAct} from "./actions.js";
import {element, readable, setup, sign, size, t} from "./text.js";
import {connect, follow, route} from "./wires.js";

export {flash} from "./wires.js";

const byID = (id) => document.getElementById(id);
const part = (className, ...children) => element("div", {className}, ...children);
const picture = byID("picture"), tools = byID("tools");
const wideFrom = 630; // pixels that the picture needs to read from left to right
const client = part("", part("box", part("head", t("client")), part("facts", t("client_note"))));
const groups = Object.fromEntries(["others", "api", "servers", "data"].map((name) => [name, part(`group ${name}`)]));
const nodes = {}; // by name: the parts that change
let selected = null, latest = {}, story = null;
let arrangedWidth = 0;

client.id = "client";
picture.classList.toggle("single", !setup.has.broker);
picture.append(client, ...Object.values(groups));
// arrange changes the height, which an observer must not do before the next frame.
new ResizeObserver(() => requestAnimationFrame(arrange)).observe(picture);

// add adds the box of a service or server to a group.
function add(name, group, title = name) {
	const n = {
		sign: part("sign"), word: part("word"), note: part("facts"), chips: part("chips"), more: part("facts more"),
		mark: part("marks"), fill: part("fill"),
	};
	const head = part("head", part("title", n.sign, title), n.word);
	const box = part("box", n.fill, head, part("status", n.note, n.chips), n.more, n.mark);
	n.node = element("div", {tabIndex: 0}, box);
	n.node.setAttribute("role", "button");
	n.node.setAttribute("aria-pressed", false);
	n.node.dataset.name = name;

	n.node.addEventListener("click", () => select(name));
	n.node.addEventListener("keydown", (event) => {
		if (event.key === "Enter" || event.key === " ") {
			event.preventDefault();
			select(name);
		}
	});
	nodes[name] = n;
	group.append(n.node);
}

// addService adds the box of a process, and its wires.
function addService({name, disk}) {
	if (setup.has.broker && disk) {
		add(name, groups.data);
		connect("hub", name);
		connect(name, "broker");
		return;
	}

	const isAPI = setup.api.includes(name); // the maintenance program is not
	add(name, isAPI ? groups.api : groups.others);
	if (isAPI) connect("client", name);
	if (setup.has.versions) connect(name, "elasticsearch");
	if (setup.has.broker) {
		connect(name, "hub");
		connect("broker", name);
	}
}

// addMissing adds the boxes that the picture lacks: all at first, and later those of new data services.
function addMissing({services, servers}) {
	const isNew = ({name}) => !nodes[name];
	if (!services.some(isNew)) return;

	for (const {name} of servers.filter(isNew)) add(name, groups.servers, t(name));
	for (const service of services.filter(isNew)) addService(service);
	if (story) highlight(story);
}

// arrange chooses the layout for the picture's width, and moves the wires. While the width stays the same, the picture
// never shrinks. Otherwise each file that passes through temp/ could move the buttons below it.
function arrange() {
	const width = picture.clientWidth, narrow = setup.has.broker && width < wideFrom;
	if (width !== arrangedWidth) picture.style.minHeight = "";
	arrangedWidth = width;
	picture.classList.toggle("narrow", narrow);
	picture.style.minHeight = `${picture.getBoundingClientRect().height}px`;

	const boxes = Object.fromEntries(Object.entries(nodes).map(([name, n]) => [name, n.node]));
	follow({client, ...boxes}, narrow);
}

// show updates the picture.
export function show(state) {
	addMissing(state);
	if (setup.has.growth) fill(state.services.filter((s) => s.disk));
	for (const s of state.services) update(s, noteOf(s), s.disk ? countsOf(s.disk) : [fact(`pid ${s.pid}`)]);
	for (const s of state.servers) update(s, setup.ours ? [] : [fact(t("given"))], []);
	arrange();
	explain(state.services);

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
	for (const s of data) nodes[s.name].fill.style.width = `${100 * s.disk.files / full}%`;
}

const fact = (text, className = "") => element("span", {className}, text);

// explain says below the picture why services are not ready. An error can be too long for a box. It is shown once two
// checks in a row have failed, so that the page does not jump each time a service starts.
function explain(services) {
	const failing = services.filter((s) => s.note && latest[s.name]?.note);
	const lines = [...Map.groupBy(failing, (s) => s.note)].map(([note, same]) =>
		`${sign.unready} ${same.map((s) => s.name).join(t("comma"))}: ${note}`);
	const text = lines.join("\n"), reasons = byID("reasons");
	if (reasons.textContent !== text) reasons.textContent = text; // keep the reader's selection
}

// noteOf returns a service's port and its last heartbeat.
function noteOf({address, beat}) {
	const port = fact(address.slice(address.lastIndexOf(":")), "port");
	if (beat) return [port, fact(t("beat", (beat.silent ? "> " : "") + beat.age.toFixed(1)))];
	return [port];
}

function countsOf(disk) {
	const others = Object.entries(disk.others ?? {}).map(([dir, n]) => `${dir}/ ${n}`);
	return [`${disk.more ? "≥ " : ""}${size(disk.bytes)}`, t("files", disk.files), ...others].map((text) => fact(text));
}

// update shows the state of a service or server, and two lists of facts.
function update(s, note, more) {
	const n = nodes[s.name];
	const spoken = (facts) => facts.map((f) => f.textContent).join(" · ");
	n.node.className = `node ${s.state}${s.name === selected ? " selected" : ""}`;
	n.node.dataset.state = s.state;
	n.node.setAttribute("aria-label", `${s.name}: ${t(s.state)}. ${spoken(note)}. ${spoken(more)}`);

	n.sign.textContent = sign[s.state];
	n.word.textContent = t(s.state);
	n.note.replaceChildren(...note);
	n.more.replaceChildren(...more);
}

// alive reports whether a service can serve requests.
export const alive = (name) => latest[name]?.state === "alive";

// select shows the actions for a node.
function select(name) {
	selected = name;
	for (const [other, n] of Object.entries(nodes)) {
		n.node.classList.toggle("selected", other === name);
		n.node.setAttribute("aria-pressed", other === name);
	}
	tools.replaceChildren(element("b", {}, name));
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
	const isOther = story?.path && story.path !== readable(`/objects/${encodeURIComponent(name)}`);
	const shown = isOther && picture.querySelector(".mark") ? [] : pieces;
	for (const [service, n] of Object.entries(nodes)) {
		n.chips.replaceChildren(...shown.filter((p) => p.service === service).map(chip));
	}
	arrange();
}

function chip(p) {
	const name = p.shard < 0 ? [t("file")] : [fact(`${t("shard")} `, "noun"), p.shard];
	const label = part(`chip ${p.state}`, ...name);
	label.title = `${label.textContent}: ${t(p.state)}, ${size(p.size)}`;
	label.append(fact(` ${sign[p.state]}`, "check"));
	return label;
}

// highlight shows a step of a request: the API service talks to the client, to a server, or to data services. marks
// has labels for data services. An empty step clears the picture.
export function highlight(step) {
	story = step;
	const {api, to, bad, moving = false, marks = {}} = step;
	const data = to === "broker" ? [...groups.data.children].map((node) => node.dataset.name) : step.data ?? [];
	route({
		client: [`client ${api}`], elasticsearch: [`${api} elasticsearch`], broker: [`broker ${api}`, ...data.map((name) => `${name} broker`)],
	}[to] ?? data.flatMap((name) => [`${api} hub`, `hub ${name}`]));

	picture.dataset.step = bad ? "bad" : "good";
	picture.classList.toggle("moving", moving);
	client.toggleAttribute("data-active", to === "client");
	for (const [name, n] of Object.entries(nodes)) {
		n.node.toggleAttribute("data-active", [api, to, ...data].includes(name));
		n.mark.replaceChildren(marks[name] ? mark(marks[name]) : "");
	}
	arrange();
}

function mark({kind, bad, text}) {
	const label = part(bad ? "mark bad" : "mark", text);
	label.dataset.kind = kind;
	return label;
}
