// Lesson 11: which shards move when a data service joins or leaves. All data services have the same weight and a failure
// domain of their own. The homes are those of v11/apiservice/placement.
"use strict";
figure((t) => {
const shards = [0, 1, 2, 3, 4, 5];
const shown = 6, counted = 1000; // objects
const seed = 12; // with this one, the objects that are shown are typical of all when G joins
const keys = { // XXH3 of each name
	A: 0xd0d496e05c553485n, B: 0x74d3766ca02423f3n, C: 0x616e98f5aa1c80c0n, D: 0xcbcb1bf38c89196en, E: 0x8107baec7f33bebfn,
	F: 0x79bf233aa9bae29fn, G: 0x1830b2548d525eabn, H: 0x370281d31ee57925n, I: 0xc7e5bbf9e7175a57n, J: 0xcbe06edace36aa90n,
};
const services = Object.keys(keys);

// mix is the last step of SplitMix64.
function mix(x) {
	x = BigInt.asUintN(64, (x ^ x >> 30n) * 0xbf58476d1ce4e5b9n);
	return BigInt.asUintN(64, (x ^ x >> 27n) * 0x94d049bb133111ebn);
}

// A blob has the first 8 bytes of a hash, and all data services by score, best first. With equal weights, the higher
// random number has the higher score.
const blobs = Array.from({length: counted}, (_, i) => {
	const hash = mix(BigInt(seed + i)), draw = (service) => mix(keys[service] ^ hash);
	return {hash, ranking: services.toSorted((a, b) => Number(draw(b) - draw(a)))};
});

// The three ways. Each gets the members in alphabetical order, and the homes before the last change. It returns the
// home of each shard.
const ways = {
	modulo: (blob, members) => shards.map((shard) => members[(Number(blob.hash >> 33n) + shard) % members.length]),
	rank: best,
	slots(blob, members, before) {
		if (!before) return shards.map((shard) => members[(shard + 6 - Number(blob.hash % 6n)) % 6]); // rotated, as in Go
		// The best six hold the slots. At most one of them is new, and it takes the slot of the one that drops out.
		const six = best(blob, members), newcomer = six.find((service) => !before.includes(service));
		return before.map((service) => six.includes(service) ? service : newcomer);
	},
};

function best(blob, members) {
	return blob.ranking.filter((service) => members.includes(service)).slice(0, shards.length);
}

let members = services.slice(0, shards.length);
const panels = Object.keys(ways).map(newPanel);
const switches = services.map((name) => button({name, ariaLabel: t("service", name), onclick: () => toggle(name)}, name));
const result = element("p", {role: "status"});

function toggle(changed) {
	const joins = !members.includes(changed), larger = members.length + (joins ? 1 : 0);
	if (!joins && members.length === shards.length) return say(t("too_few"));
	members = services.filter((service) => service === changed ? joins : members.includes(service));
	for (const panel of panels) {
		panel.before = panel.homes;
		panel.homes = blobs.map((blob, i) => ways[panel.way](blob, members, panel.before[i]));
		draw(panel, changed);
	}
	say(t(joins ? "joined" : "left", changed, Math.round(100 / larger), ...panels.map(percentMoved)));
}

function say(text) {
	for (const s of switches) s.ariaPressed = String(members.includes(s.name));
	result.textContent = text;
}

function percentMoved({homes, before}) {
	const old = before.flat();
	return Math.round(100 * homes.flat().filter((home, i) => home !== old[i]).length / old.length);
}

// A panel has a column for each data service and a row for each object. Its shards stay the same elements, so that the
// browser slides them to their new homes.
function newPanel(way) {
	const disks = services.map((name) => element("span", {}, name));
	const rows = blobs.slice(0, shown).map((blob) => {
		const row = element("div", {className: "object"}, ...shards.map((shard) => element("span", {}, shard)));
		row.dataset.hash = blob.hash;
		return row;
	});
	const count = element("span", {});
	const picture = element("div", {className: "homes", role: "img"}, element("div", {className: "disks"}, ...disks), ...rows);
	const root = element("div", {className: way}, element("p", {}, element("b", {}, t(way)), count), picture);
	const homes = blobs.map((blob) => ways[way](blob, members));
	return {way, homes, before: homes, disks, rows, count, picture, root};
}

function draw({homes, before, disks, rows, count, picture}, changed) {
	for (const disk of disks) disk.className = members.includes(disk.textContent) ? "member" : "";
	let moved = 0;
	rows.forEach((row, i) => shards.forEach((shard) => {
		const from = before[i][shard], to = homes[i][shard], chip = row.children[shard];
		chip.style.left = `${100 * services.indexOf(to) / services.length}%`;
		chip.className = from === to ? "" : from === changed || to === changed ? "needed" : "wasted";
		if (from !== to) moved++;
	}));
	count.textContent = picture.ariaLabel = t("moved", moved, shown * shards.length);
}

for (const panel of panels) draw(panel);
say(t("begin"));
return [
	element("div", {className: "switches"}, ...switches),
	result,
	element("div", {className: "panels"}, ...panels.map((panel) => panel.root)),
	element("p", {className: "legend"}, ...["needed", "wasted"].map((kind) =>
		element("span", {}, element("span", {className: kind}), t(kind)))),
];
});
