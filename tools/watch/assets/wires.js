// The wires of the picture. They lie behind the boxes, and follow them to wherever style.css puts them.
const svg = document.createElementNS("http://www.w3.org/2000/svg", "svg");
const wires = new Map(); // by "from to"

svg.ariaHidden = true;
document.getElementById("picture").append(svg);

// connect adds a wire between two boxes, unless it exists. "hub" is the point where the wires from the API services
// to the data services meet.
export function connect(from, to) {
	const name = `${from} ${to}`;
	if (wires.has(name)) return;

	const path = document.createElementNS(svg.namespaceURI, "path");
	path.classList.add("wire");
	path.classList.toggle("dashed", from === "broker" || to === "broker");
	path.dataset.wire = name;
	svg.prepend(path);
	wires.set(name, {from, to, path});
}

// follow moves the wires to the boxes, which are elements by name.
export function follow(boxes, narrow) {
	const frame = svg.getBoundingClientRect(), places = {};
	for (const [name, box] of Object.entries(boxes)) {
		const {x, y, width, height} = box.getBoundingClientRect();
		places[name] = new DOMRect(x - frame.x, y - frame.y, width, height);
	}
	places.hub = narrow ? new DOMRect(frame.width / 2, frame.height / 2) : new DOMRect(places.broker?.right, frame.height / 2);

	for (const {from, to, path} of wires.values()) {
		path.setAttribute("d", narrow ? between(places[from], places[to], places.hub.x) : across(from, to, places));
	}
}

const middle = (place) => place.y + place.height / 2;

// between returns a path that runs along x, between the two columns of the narrow picture.
function between(from, to, x) {
	const end = (place) => place.x < x ? {x: place.right, y: middle(place) - 4} : {x: place.x, y: middle(place) + 4};
	const a = end(from), b = end(to);
	return `M${a.x} ${a.y} H${x} V${b.y} H${b.x}`;
}

// across returns a path of the wide picture, which reads from left to right.
function across(from, to, places) {
	const a = places[from], b = places[to];
	if (from === "broker") return turn(b, -10, a, a.bottom);
	if (to === "elasticsearch") return turn(a, 10, b, b.top);
	if (to === "broker") return curve(b, a, -8);
	return curve(a, b, from === "hub" ? 8 : 0);
}

// curve returns a path from the right side of one box to the left side of another, shift below its middle.
function curve(left, right, shift) {
	const x = (left.right + right.x) / 2, y = middle(right) + shift;
	return `M${left.right} ${middle(left)} C${x} ${middle(left)} ${x} ${y} ${right.x} ${y}`;
}

// turn returns a path that leaves a service on the right, and turns up or down to the edge of a server.
function turn(service, shift, server, edge) {
	const x = (service.right + server.right) / 2, y = middle(service) + shift;
	return `M${service.right} ${y} C${x} ${y} ${x} ${y} ${x} ${edge}`;
}

// route highlights the wires with these names, and no others.
export function route(names) {
	for (const [name, {path}] of wires) {
		path.classList.toggle("route", names.includes(name));
		if (names.includes(name)) svg.append(path); // in front of the others
	}
}

// flash highlights a wire for a moment, because a heartbeat passes over it.
export function flash(name) {
	const path = wires.get(name)?.path;
	path?.classList.add("busy");
	setTimeout(() => path?.classList.remove("busy"), 350);
}
