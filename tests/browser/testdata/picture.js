// Measures the picture of the lesson page as the browser has rendered it, for picture_test.go.
{
	const picture = document.getElementById("picture");
	const all = (selector, parent = picture) => [...parent.querySelectorAll(selector)];
	const slack = 1; // pixels, for rounding

	const overlap = (a, b) => Math.min(a.right, b.right) - Math.max(a.left, b.left) > slack &&
		Math.min(a.bottom, b.bottom) - Math.max(a.top, b.top) > slack;
	const within = (a, b) => a.left >= b.left - slack && a.right <= b.right + slack &&
		a.top >= b.top - slack && a.bottom <= b.bottom + slack;
	const rectOf = (element) => element.getBoundingClientRect();
	const ownerOf = (element) => element.closest(".node, #client");

	// linesOf returns the rectangles of a text, as high as its letters.
	function linesOf(text, size) {
		const range = new Range();
		range.selectNodeContents(text);
		return [...range.getClientRects()].map(({x, y, width, height}) => new DOMRect(x, y + (height - size) / 2, width, size));
	}

	// texts returns the visible texts, with their font size on the screen.
	function texts() {
		const found = [], walker = document.createTreeWalker(picture, NodeFilter.SHOW_TEXT);
		while (walker.nextNode()) {
			const text = walker.currentNode, element = text.parentElement;
			if (text.data.trim() === "" || !element.checkVisibility()) continue;

			const scale = element.getScreenCTM?.().a ?? Math.round(rectOf(picture).width) / picture.offsetWidth;
			const size = parseFloat(getComputedStyle(element).fontSize) * scale;
			found.push({words: text.data, element, size, lines: linesOf(text, size)});
		}
		return found;
	}

	// framesOf returns what a text has to stay in: its box, its chip or mark, and each element that would clip it.
	function framesOf(element) {
		const frames = [ownerOf(element).querySelector(".box")];
		for (let e = element; e !== picture; e = e.parentElement) {
			if (e.matches(".chip, .mark") || getComputedStyle(e).overflowX !== "visible") frames.push(e);
		}
		return frames;
	}

	function* textFaults(shown) {
		for (const [i, {words, element, size, lines}] of shown.entries()) {
			if (size < 11) yield `"${words}" has ${size.toFixed(1)} px`;
			for (const frame of framesOf(element)) {
				if (!lines.every((line) => within(line, rectOf(frame)))) yield `"${words}" leaves .${frame.classList}`;
			}
			for (const label of all(".chip, .mark").filter((label) => !label.contains(element))) {
				if (lines.some((line) => overlap(line, rectOf(label)))) yield `"${words}" is under "${label.textContent}"`;
			}
			for (const other of shown.slice(i + 1)) {
				if (lines.some((a) => other.lines.some((b) => overlap(a, b)))) yield `"${words}" overlaps "${other.words}"`;
			}
		}
	}

	// countFaults compares each box with its label for screen readers, which has all counts.
	function* countFaults(shown) {
		const counts = /\w+\/ \d+|files: \d+|\d+ 个文件|[\d.]+ (?:B|[KMG]iB)|heartbeat [>\d. ]+ s ago|心跳 [>\d. ]+ 秒前/g;
		for (const node of all(".node")) {
			const visible = shown.filter(({element}) => node.contains(element));
			for (const count of node.ariaLabel.match(counts) ?? []) {
				if (!visible.some(({words}) => words.includes(count))) yield `${node.dataset.name} does not show "${count}"`;
			}
		}
	}

	function* boxFaults() {
		const boxes = all(".box"), name = (box) => ownerOf(box).dataset.name ?? "client";
		for (const [i, box] of boxes.entries()) {
			if (!within(rectOf(box), rectOf(picture))) yield `${name(box)} leaves the picture`;
			for (const other of boxes.slice(i + 1)) {
				if (overlap(rectOf(box), rectOf(other))) yield `${name(box)} overlaps ${name(other)}`;
			}
		}
		if (document.documentElement.scrollWidth > innerWidth) yield "the page is wider than the window";
	}

	function* wireFaults() {
		for (const wire of all("[data-wire]")) {
			const ends = [0, wire.getTotalLength()].map((at) => {
				const {x, y} = wire.getPointAtLength(at).matrixTransform(wire.getScreenCTM());
				return new DOMRect(x, y);
			});
			for (const name of wire.dataset.wire.split(" ").filter((name) => name !== "hub")) {
				const box = rectOf(picture.querySelector(`#${name}, [data-name="${name}"]`));
				if (!ends.some((end) => within(end, box))) yield `the wire "${wire.dataset.wire}" misses ${name}`;
			}
		}
	}

	// layout returns a text that differs on the two sides of a breakpoint.
	function layout(shown) {
		const styles = [...all(".box"), document.querySelector(".columns")].map((e) => getComputedStyle(e).display);
		const sizes = new Set(shown.map(({element}) => getComputedStyle(element).fontSize));
		return JSON.stringify([picture.classList.contains("narrow"), styles, [...sizes], shown.length]);
	}

	// measure sets window.measured once the page has had three frames to follow a resize.
	window.measure = async () => {
		window.measured = null;
		for (let frame = 0; frame < 3; frame++) await new Promise(requestAnimationFrame);

		const shown = texts();
		const faults = [...textFaults(shown), ...countFaults(shown), ...boxFaults(), ...wireFaults()];
		window.measured = {layout: layout(shown), faults};
	};
}
