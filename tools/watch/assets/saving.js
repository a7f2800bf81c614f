// How much space compression saved for the chosen object.
import {element, setup, size, t} from "./text.js";

// saved compares the shard files of an object with their uncompressed size, a quarter of the object each.
export function saved(pieces, objectSize = 0) {
	if (!setup.has.compression) return;
	const held = pieces.filter((p) => p.service);
	const raw = held.length * Math.ceil(objectSize / 4), stored = held.reduce((n, p) => n + p.size, 0);
	const row = document.getElementById("saved-chosen"), share = raw > stored ? 1 - stored / raw : 0;
	if (row.dataset.stored === `${raw} ${stored}`) return;
	row.dataset.stored = `${raw} ${stored}`;
	row.dataset.share = share;
	const percent = `${(100 * share).toFixed(1)} %`;
	const meter = element("meter", {value: share, ariaLabel: t("saved")});
	const cells = raw > 0 ? [size(raw), size(stored), percent] : ["–", "–", "–"];
	row.replaceChildren(row.firstElementChild, ...cells.map((text) => element("td", {className: "number"}, text)), element("td", {}, meter));
}
