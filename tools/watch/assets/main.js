// Receives server-sent events and passes them to the modules that show them.
import {mayAct} from "./actions.js";
import {moves} from "./growth.js";
import {journal, metadata} from "./journal.js";
import {labs} from "./labs.js";
import "./lesson.js";
import "./load.js";
import {counters, messages, requests} from "./logs.js";
import {maintenance} from "./maintenance.js";
import {list, refresh, start as startObjects, writes} from "./objects.js";
import {show} from "./picture.js";
import {s3} from "./s3.js";
import {last} from "./story.js";
import {setup, t} from "./text.js";
import {uploads} from "./uploads.js";

const connection = document.getElementById("connection");
let services = [];

document.getElementById("readonly").hidden = mayAct;
startObjects();

const source = new EventSource("events");
const on = (name, handle) => source.addEventListener(name, (event) => handle(JSON.parse(event.data)));
on("state", (state) => {
	services = state.services;
	connection.textContent = `● ${t("connected")}`;
	connection.className = "";
	show(state);
	counters(state.counters);
	refresh();
});
on("objects", list);
on("story", last);
on("labs", labs);
on("uploads", uploads);
on("maintenance", maintenance);
on("maintenance", moves);
on("s3", s3);
if (setup.has.journal) {
	on("maintenance", journal);
	on("state", metadata);
}
on("messages", (batch) => messages(batch, services));
on("requests", (batch) => {
	requests(batch);
	writes(batch);
});
source.addEventListener("error", () => {
	connection.textContent = `✕ ${t("disconnected")}`;
	connection.className = "bad";
	if (setup.has.maintenance) maintenance(null);
	if (setup.has.journal) journal(null);
});
