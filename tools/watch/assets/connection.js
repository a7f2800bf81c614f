// The connection to startup.sh. The page is live only while it gets events from the run that has served it. Otherwise
// style.css hides all that claims to be the present state, so no other module has to know about the connection.
import {setup, t} from "./text.js";
import {currentRun, pause} from "./token.js";

const maxSilence = 5000; // milliseconds. After Ctrl-Z the socket stays open, but no events arrive.
const root = document.documentElement;
const events = new EventTarget();
let silence; // a timer

// on adds a handler for an event of ../stream.go, or for "closed", which means that the socket was closed.
export function on(name, handle) {
	events.addEventListener(name, (event) => handle(event.detail));
}

export function connect() {
	const socket = new WebSocket(`ws://${location.host}/events/${setup.run}`);
	socket.addEventListener("message", (message) => receive(JSON.parse(message.data)));
	socket.addEventListener("close", () => {
		lose();
		emit("closed");
		reconnect();
	});
}

function receive({name, value}) {
	clearTimeout(silence);
	silence = setTimeout(lose, maxSilence);

	if (name === "state") show("live", `● ${t("connected")}`); // first, because the handlers measure the panels
	emit(name, value);
}

function emit(name, detail) {
	events.dispatchEvent(new CustomEvent(name, {detail}));
}

function lose() {
	show("lost", `✕ ${t("disconnected")}`);
}

function show(state, text) {
	if (root.dataset.connection === state) return; // announce it once
	root.dataset.connection = state;
	document.getElementById("connection").textContent = text;
}

// reconnect waits until a run responds. If that is another run, it loads that run's page.
async function reconnect() {
	await pause();
	const run = await currentRun();
	if (run.id === setup.run) connect();
	else if (run.chapter === setup.chapter) location.reload();
	else openLesson();
}

// openLesson loads the lesson of the running chapter, in place of any page that the reader had open.
function openLesson() {
	const address = new URL(location);
	address.searchParams.delete("page");
	address.hash = "";
	location.replace(address);
}
