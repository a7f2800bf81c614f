// Lesson 5: a word, its six shards, and the word again from any four. The bytes are those of package rs.
"use strict";
figure((t) => {
// Row i says how much of each data shard is in shard i. v5/rs/doc.go has the last two.
const code = [
	[1, 0, 0, 0],
	[0, 1, 0, 0],
	[0, 0, 1, 0],
	[0, 0, 0, 1],
	[0x1b, 0x1c, 0x12, 0x14],
	[0x1c, 0x1b, 0x14, 0x12],
];
const dataShards = 4;

// Bytes are numbers of the field GF(2^8): ^ adds and subtracts them, and times multiplies them.
function times(a, b) {
	let product = 0;
	for (; b > 0; b >>= 1) {
		if (b & 1) product ^= a;
		a = a << 1 ^ (a & 0x80 ? 0x11d : 0);
	}
	return product;
}

const inverse = (a) => [...Array(256).keys()].find((b) => times(a, b) === 1);

// split cuts bytes into four data shards. Zeros pad them to the same length.
function split(bytes) {
	const length = Math.ceil(bytes.length / dataShards);
	return code[0].map((_, shard) => Array.from({length}, (_, k) => bytes[shard * length + k] ?? 0));
}

// encode returns all six shards for four data shards.
function encode(data) {
	return code.map((row) => data[0].map((_, k) => row.reduce((sum, factor, i) => sum ^ times(factor, data[i][k]), 0)));
}

// solve returns the data shards, given four equations: each is a row of the code, followed by the bytes of that shard.
// It eliminates one unknown after the other, as the lesson does with b and c.
function solve(equations) {
	for (let i = 0; i < dataShards; i++) {
		const found = equations.findIndex((equation, j) => j >= i && equation[i] !== 0);
		const [pivot] = equations.splice(found, 1), scale = inverse(pivot[i]);
		const unit = pivot.map((x) => times(x, scale));
		equations = equations.map((equation) => equation.map((x, k) => x ^ times(equation[i], unit[k])));
		equations.splice(i, 0, unit);
	}
	return equations.map((equation) => equation.slice(dataShards));
}

const destroyed = new Set();
const input = element("input", {value: t("example"), maxLength: 16, autocomplete: "off", autocapitalize: "off", spellcheck: false});
const rows = code.map((_, shard) => button({className: shard < dataShards ? "shard" : "shard parity", onclick() {
	if (!destroyed.delete(shard)) destroyed.add(shard);
	draw();
}}));
const result = element("p", {role: "status"});

function draw() {
	const bytes = new TextEncoder().encode(input.value), stored = encode(split(bytes));
	const read = [...code.keys()].filter((shard) => !destroyed.has(shard)).slice(0, dataShards);
	const data = read.length === dataShards ? solve(read.map((shard) => [...code[shard], ...stored[shard]])) : null;
	for (const shard of code.keys()) {
		if (!destroyed.has(shard)) drawShard(shard, "intact", stored[shard]);
		else if (data) drawShard(shard, "computed", encode(data)[shard]);
		else drawShard(shard, "lost", stored[shard].map(() => null));
	}
	result.className = data ? "good" : "bad";
	if (data) {
		const word = new TextDecoder("utf-8", {ignoreBOM: true}).decode(Uint8Array.from(data.flat().slice(0, bytes.length)));
		result.replaceChildren(t("read", ...read), " ", element("strong", {}, word));
	} else {
		result.replaceChildren(t("too_few", read.length));
	}
}

// drawShard shows each byte in hex. A byte of the word also shows its letter, and null stands for an unknown one.
function drawShard(shard, state, bytes) {
	const letter = (byte) => shard < dataShards && byte > 0x20 && byte < 0x7f ? String.fromCharCode(byte) : "";
	const cells = bytes.map((byte) => element("span", {className: "byte"},
		element("b", {}, letter(byte)), element("samp", {}, byte?.toString(16).padStart(2, "0") ?? "??")));
	Object.assign(rows[shard], {ariaPressed: String(state !== "intact")}).dataset.state = state;
	rows[shard].replaceChildren(
		element("span", {}, t("shard", shard), element("small", {}, t(shard < dataShards ? "data" : "parity"))),
		element("span", {className: "bytes"}, ...cells),
		element("small", {}, t(state)));
}

input.addEventListener("input", draw);
draw();
return [element("label", {}, t("word"), input), ...rows, result];
});
