// Lists, puts, gets and deletes objects, and shows where the pieces of the chosen one are.
import {act, ask, digest, mayAct, quote, tell, via} from "./actions.js";
import {alive, chips} from "./picture.js";
import {below, fillTable, forget, report} from "./results.js";
import {saved} from "./saving.js";
import {last, watchButton} from "./story.js";
import {element, setup, size, t, tag} from "./text.js";

const byID = (id) => document.getElementById(id);
const maxFile = 256 << 20;
let objects = [], chosen = null; // chosen: {name, version, isNew}; version 0 is the newest
const written = new Map(); // the requests that have begun uploads that are still open, by the name of the file

const newest = (object) => object.versions.at(-1);
const isDeleted = (version) => setup.has.versions && version.hash === "";
const objectKey = (object) => `object ${object.name}`, pieceKey = (piece) => `file ${piece.file}`; // of their rows
const path = (name) => `/objects/${encodeURIComponent(name)}`;

function versionOf(object) {
	return chosen?.name === object.name && chosen.version ? object.versions.find((v) => v.version === chosen.version) ?? newest(object) : newest(object);
}

export function list(listing) {
	for (const o of listing.objects.filter(hasNewContent)) forget(objectKey(o));
	objects = listing.objects;

	const note = noteOn(listing);
	byID("objects-note").hidden = note === "";
	byID("objects-note").textContent = note;
	choose(chosen ?? (objects[0] && {name: objects[0].name, version: 0}));
}

// hasNewContent reports whether a PUT has changed an object since the last list.
function hasNewContent(object) {
	const before = objects.find((o) => o.name === object.name), now = newest(object);
	return !isDeleted(now) && (!before || newest(before).version !== now.version || newest(before).size !== now.size);
}

// noteOn says what the rows of a list do not tell.
function noteOn({objects: {length}, more, lost, failed}) {
	if (lost) return t("objects_lost");
	if (failed) return t(length === 0 ? "objects_unknown" : "objects_outdated");
	if (more) return t("objects_more", length);
	return length === 0 ? t("objects_none") : "";
}

// choose lists the objects, and shows the pieces of one.
function choose(next) {
	chosen = next;
	fillTable(byID("object-list"), objects.map(objectRow));
	const row = byID("object-list").querySelector(".chosen"), box = byID("object-scroll");
	if (row && chosen.isNew) box.scrollTop = row.offsetTop - box.clientHeight / 2;
	if (row) chosen.isNew = false;
	refresh();
}

function objectRow(o) {
	const v = versionOf(o);
	const first = v.hash ? objects.find((other) => versionOf(other).hash === v.hash) : o; // the first row with this blob
	const name = button(o.name, `choose ${o.name}`, () => choose({name: o.name, version: 0}), false, `${t("choose")} ${o.name}`);
	name.className = "name";
	const cells = [element("td", {}, name)];
	if (first !== o) cells[0].append(element("small", {}, t("same", first.name)));
	if (o.older > 0) cells[0].append(element("small", {}, t("versions_more", o.versions.length, o.versions.length + o.older)));
	if (setup.has.versions) cells.push(element("td", {}, versionSelect(o, v)));
	cells.push(element("td", {className: "number"}, isDeleted(v) ? t("deleted") : size(v.size)));
	cells.push(element("td", {},
		button(t("get"), `get ${o.name}`, () => get(o, v, below(row)), !mayAct, `${t("get")} ${o.name}`),
		...(setup.has.versions ? [button(t("delete"), `delete ${o.name}`, () => remove(o.name, below(row)), !mayAct || isDeleted(newest(o)), `${t("delete")} ${o.name}`)] : [])));
	const row = element("tr", {}, ...cells);
	row.dataset.row = objectKey(o);
	row.classList.toggle("chosen", chosen?.name === o.name);
	return row;
}

function button(text, key, click, disabled, label) {
	const b = element("button", {type: "button", textContent: text, disabled, ariaLabel: label});
	b.dataset.key = key;
	b.addEventListener("click", click);
	return b;
}

function versionSelect(o, v) {
	const select = element("select", {ariaLabel: `${t("version")}, ${o.name}`},
		...o.versions.map((each) => element("option", {value: each.version, selected: each === v}, `${each.version}`)));
	select.dataset.key = `version ${o.name}`;
	select.addEventListener("change", () => choose({name: o.name, version: Number(select.value)}));
	return select;
}

// The pieces.

let shown = []; // the pieces in the table
const pending = new Set(); // queries without a response yet

// refresh shows the pieces of the chosen version.
export async function refresh() {
	const {object, v, title} = current();
	if (!object) return showNoPieces(title, t("chosen_none"));
	if (isDeleted(v)) return showNoPieces(title, t("chosen_deleted"));

	const stored = {hash: v.hash, size: v.size, ...(v.pieces > 1 && {first: v.version})};
	const query = `${new URLSearchParams({name: object.name, ...stored})}`;
	if (pending.has(query)) return; // large files take longer to verify than the page takes to ask again
	pending.add(query);
	const pieces = await fetchPieces(query).catch(() => null);
	pending.delete(query);

	if (current().title !== title) return; // the reader has chosen another one meanwhile
	if (!pieces) return showNoPieces(title, t("chosen_unknown"));
	byID("chosen").textContent = title;
	byID("pieces").hidden = false;
	byID("pieces-note").hidden = !stored.first;
	if (stored.first) byID("pieces-note").textContent = t("chosen_first", v.pieces);
	chips(pieces, object.name);
	saved(stored.first ? [] : pieces, v.size); // the first piece holds only a part of the object's bytes
	fillPieces(pieces);
}

async function fetchPieces(query) {
	const answer = await fetch(`pieces?${query}`, {signal: AbortSignal.timeout(60_000)});
	if (!answer.ok) throw new Error(await answer.text());
	return (await answer.json()).map(repairing);
}

function showNoPieces(title, why) {
	byID("chosen").textContent = title;
	byID("pieces").hidden = true;
	byID("pieces-note").hidden = false;
	byID("pieces-note").textContent = why;
	chips([]);
	saved([]);
	fillPieces([]);
}

// fillPieces fills the table. Once a file is whole again, its row no longer says that it was damaged or deleted.
function fillPieces(pieces) {
	if (JSON.stringify(pieces) === JSON.stringify(shown)) return;
	const wholeFiles = (list) => new Set(list.filter((p) => ["intact", "unverified"].includes(p.state)).map(pieceKey));
	for (const key of wholeFiles(pieces).difference(wholeFiles(shown))) forget(key);

	shown = pieces;
	fillTable(byID("piece-list"), pieces.map(pieceRow));
}

function current() {
	const object = objects.find((o) => o.name === chosen?.name);
	const v = object && versionOf(object);
	return {object, v, title: object ? object.name + (v.version ? ` · ${t("version")} ${v.version}` : "") : ""};
}

// repairing changes the state of a damaged piece while an API service rebuilds it.
function repairing(p) {
	const upload = written.get(p.file);
	const busy = (p.state === "missing" || p.state === "corrupt") && upload && Date.now() - Date.parse(upload.time) < 5000;
	return busy ? {...p, state: "repairing"} : p;
}

// writes follows the uploads to data services. POST /temp/FILE begins one, and PUT or DELETE /temp/ID ends it.
export function writes({items}) {
	for (const r of items.filter((each) => each.path?.startsWith("/temp/"))) {
		if (r.method === "POST" && r.status === 200) written.set(r.path.slice("/temp/".length), r);
		if (r.method !== "PUT" && r.method !== "DELETE") continue;
		for (const [file, upload] of written) if (upload.id === r.id && upload.service === r.service) written.delete(file);
	}
	if (written.size > 1000) written.clear();
}

function pieceRow(p) {
	const what = p.shard < 0 ? p.file : t(p.shard < 4 ? "shard_data" : "shard_parity", p.shard);
	const label = p.shard < 0 ? "" : `${t("shard")} ${p.shard}`;
	const actions = p.service ? [
		button(t("delete"), `rm ${p.file} ${p.service}`, () => change(p, "delete", below(row)), !mayAct, `${t("delete")} ${label}`),
		button(t("damage"), `dd ${p.file} ${p.service}`, () => change(p, "corrupt", below(row)), !mayAct, `${t("damage")}, ${label}`),
	] : [];
	const row = element("tr", {},
		element("td", {title: p.file}, what.length > 30 ? `${what.slice(0, 12)}…` : what), element("td", {}, p.service ?? ""),
		element("td", {className: "number"}, p.service ? size(p.size) : ""), element("td", {}, tag(p.state)), element("td", {}, ...actions));
	row.dataset.row = pieceKey(p);
	row.dataset.shard = p.shard;
	row.dataset.state = p.state;
	return row;
}

async function change(piece, action, place) {
	const done = t(action === "delete" ? "file_deleted" : "file_damaged", piece.service);
	await act(`/services/${piece.service}/files/${encodeURIComponent(piece.file)}/${action}`, place, done);
	refresh();
}

// Requests to the store.

// request sends the request of a button, lists its command, and shows the result in place. command gets the URL. run
// gets a function that sends the request, and returns the result.
function request(place, target, command, run) {
	const api = via(alive), id = `button-${crypto.randomUUID()}`; // ../last.go knows the prefix
	const send = (method, headers, body) => ask(method, `/store/${api}${target}`, {...headers, "X-Request-Id": id}, body).catch((error) => {
		// A response without the ID comes from startup.sh, so no log has the request.
		if (error.cause?.headers.has("X-Request-Id") === false) last({request: {id, service: api, method, path: target}, steps: [{kind: "unreached"}]});
		throw error;
	});
	return report(place, async () => {
		tell(await command(quote(setup.urls[api] + target)), id);
		return run(send);
	}, " ", watchButton(id));
}

function get(object, v, place) {
	const target = path(object.name) + (setup.has.versions ? `?version=${v.version}` : "");
	if (chosen?.name !== object.name) choose({name: object.name, version: 0});
	request(place, target, (url) => `curl -fsS ${url} -o /tmp/${quote(encodeURIComponent(object.name))}`, async (send) => {
		const begun = performance.now();
		const bytes = await (await send("GET")).arrayBuffer().catch(() => Promise.reject(new Error(t("got_part"))));
		const result = t("got", object.name, size(bytes.byteLength), Math.round(performance.now() - begun));
		if (v.hash && await digest(bytes) !== v.hash) throw new Error(result + t("got_wrong"));
		return v.hash ? result + t("got_right") : result;
	});
}

function remove(name, place) {
	request(place, path(name), (url) => `curl -fsS -X DELETE ${url}`, async (send) => {
		await send("DELETE");
		return t("delete_done", name);
	});
}

// put stores bytes under a name and returns the response.
export async function put(name, bytes, send = (method, ...rest) => ask(method, `/store/${via(alive)}${path(name)}`, ...rest)) {
	const headers = setup.has.versions ? {Digest: `SHA-256=${await digest(bytes)}`} : {};
	return send("PUT", headers, new Blob([bytes]));
}

// putCommand returns the curl command for a PUT. data is an option of curl, and sum the SHA-256 in base64.
function putCommand(data, sum, url) {
	const header = setup.has.versions ? ` -H "Digest: SHA-256=${sum}"` : "";
	return `curl -fsS -X PUT ${data}${header} ${url}`;
}

// putMade returns a command that puts random bytes. They differ from those that the page has sent.
export function putMade(length, file, url) {
	const sum = `$(openssl dgst -sha256 -binary ${file} | base64)`;
	return `head -c ${length} /dev/urandom > ${file}; ${putCommand(`--data-binary @${file}`, sum, url)}`;
}

// putAndTell puts an object and shows the command for it, which command returns for a URL.
function putAndTell(name, bytes, command) {
	return request(byID("put-result"), path(name), command, async (send) => {
		await put(name, bytes, send);
		choose({name, version: 0, isNew: true});
		return t("put_done", name, size(bytes.length));
	});
}

export function random(length) {
	const bytes = new Uint8Array(length);
	for (let at = 0; at < length; at += 65536) crypto.getRandomValues(bytes.subarray(at, Math.min(at + 65536, length)));
	return bytes;
}

const refuse = (why) => report(byID("put-result"), () => Promise.reject(new Error(why)));

async function putFile(name, file) {
	if (file.size > maxFile) return refuse(t("put_large"));
	const bytes = new Uint8Array(await file.arrayBuffer());
	await putAndTell(name, bytes, async (url) => putCommand(`--data-binary ${quote(`@${file.name}`)}`, await digest(bytes), url));
}

// start sets up the form, and drag and drop.
export function start() {
	for (const name of setup.api) byID("via").append(element("option", {value: name}, name));
	byID("put-kind").addEventListener("change", () => {
		for (const kind of ["random", "text", "file"]) byID(`put-${kind}`).hidden = byID("put-kind").value !== kind;
	});
	byID("put").querySelector("button").disabled = !mayAct;
	byID("put").addEventListener("submit", (event) => {
		event.preventDefault();
		const name = byID("put-name").value;
		switch (byID("put-kind").value) {
		case "random": {
			const length = Number(byID("put-random").value);
			return putAndTell(name, random(length), (url) => putMade(length, "/tmp/random", url));
		}
		case "text": {
			const text = byID("put-text").value, bytes = new TextEncoder().encode(text);
			return putAndTell(name, bytes, async (url) => putCommand(`--data-raw ${quote(text)}`, await digest(bytes), url));
		}
		default:
			return byID("put-file").files.length > 0 ? putFile(name, byID("put-file").files[0]) : refuse(t("put_none"));
		}
	});
	document.addEventListener("dragover", (event) => {
		event.preventDefault();
		document.body.classList.add("dropping");
	});
	document.addEventListener("dragleave", () => document.body.classList.remove("dropping"));
	document.addEventListener("drop", (event) => {
		event.preventDefault();
		document.body.classList.remove("dropping");
		if (!mayAct) return;
		byID("put").scrollIntoView({block: "nearest"}); // where the result appears
		for (const file of event.dataTransfer.files) putFile(file.name, file);
	});
}
